package cli

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net"
	"os"
	"strconv"
	"strings"
	"syscall"

	"troupe/cmd/troupe/terminal"
	"troupe/gateway/client"
	"troupe/gateway/protocol"
	"troupe/gateway/tools/schemaclient"
	"troupe/partitions"
	"troupe/partitions/catalog"
)

// Explain rewrites an error for the user. If the cause is that brokers are down, the message starts
// with that.
func Explain(err error, broker string) error {
	explained := nextStep(err, broker)
	if cause, rest := partitions.CutBrokersDown(explained.Error()); cause != "" {
		return errors.New(cause + ": " + rest)
	}
	return explained
}

// nextStep adds advice that the error's own package cannot give.
func nextStep(err error, broker string) error {
	var unresolved *net.DNSError
	var brokerErr *protocol.Error
	last := err
	if timeout, ok := errors.AsType[*client.DeliveryTimeoutError](err); ok {
		last = timeout.Last
	}
	switch {
	case errors.Is(err, client.ErrDeliveryTimeout) && !errors.Is(last, client.ErrUnreachable):
		return errors.New(OneLine(err)) // it already names the last attempt's error
	case errors.Is(err, client.ErrDeliveryTimeout):
		return fmt.Errorf("%w; check the broker at %s with `troupe cluster status`", err, broker)
	case errors.Is(err, client.ErrTLS):
		return explainTLS(err)
	case errors.As(err, &brokerErr):
		return explainBrokerError(err, brokerErr)
	case errors.Is(err, client.ErrUnreachable) && strings.Contains(broker, ","):
		return explainAllDown(err, broker)
	case errors.Is(err, syscall.ECONNREFUSED):
		return fmt.Errorf("no broker is listening at %s; start one with `troupe serve`, "+
			"or set another address with --broker or TROUPE_BROKER", broker)
	case errors.As(err, &unresolved):
		return fmt.Errorf("cannot resolve broker address %s (%v); check --broker and TROUPE_BROKER", broker, unresolved)
	case errors.Is(err, client.ErrUnreachable) && errors.Is(err, context.DeadlineExceeded):
		return fmt.Errorf("the server at %s accepts connections but does not respond: "+
			"it is either hung or not a Troupe broker; check its log, "+
			"or set another address with --broker or TROUPE_BROKER", broker)
	case errors.Is(err, client.ErrUnreachable):
		return fmt.Errorf("cannot reach a Troupe broker at %s (%s); check --broker and TROUPE_BROKER", broker,
			OneLine(err))
	case errors.Is(err, context.DeadlineExceeded), errors.Is(err, os.ErrDeadlineExceeded):
		return fmt.Errorf("%w; run `troupe cluster status` to check that a Troupe broker is running at %s", err, broker)
	case errors.Is(err, context.Canceled):
		return errors.New("interrupted")
	}
	return err
}

// explainAllDown lists every broker of a comma-separated list with the reason why it is unreachable.
func explainAllDown(err error, brokers string) error {
	unreachable, ok := errors.AsType[*client.UnreachableError](err)
	var listed []string
	for address := range strings.SplitSeq(strings.ReplaceAll(brokers, " ", ""), ",") {
		if ok && unreachable.Attempts[address] != nil {
			address += " (" + rootCause(unreachable.Attempts[address]) + ")"
		}
		listed = append(listed, address)
	}
	return fmt.Errorf("cannot reach any of the brokers: %s; check that they are running, or set other addresses "+
		"with --broker or TROUPE_BROKER", strings.Join(listed, ", "))
}

// rootCause shortens the text of a failed attempt to connect.
func rootCause(attempt error) string {
	for _, cause := range []error{syscall.ECONNREFUSED, syscall.EHOSTUNREACH, syscall.ENETUNREACH} {
		if errors.Is(attempt, cause) {
			return cause.Error()
		}
	}
	if lookup, ok := errors.AsType[*net.DNSError](attempt); ok && lookup.IsNotFound {
		return "no such host"
	}
	if failure, ok := errors.AsType[net.Error](attempt); ok && failure.Timeout() {
		return "timeout"
	}
	return OneLine(attempt)
}

// explainTLS adds the next step to a TLS error.
func explainTLS(err error) error {
	next := ""
	switch {
	case errors.Is(err, protocol.CodeTLSRequired), errors.As(err, new(*protocol.LengthError)), errors.As(err, new(x509.UnknownAuthorityError)):
		next = "; pass the cluster's CA certificate with --authority (to print it, run `troupe cert authority` on a " +
			"broker host), or connect with --login or --secret-file"
	case errors.As(err, new(x509.HostnameError)):
		next = "; set --broker to a host name that the certificate lists, or install a broker certificate that " +
			"includes the name you used"
	case errors.As(err, new(x509.CertificateInvalidError)):
		next = "; check this machine's clock, and if it is correct, replace the broker's certificate"
	case errors.As(err, new(tls.RecordHeaderError)):
		next = "; check that the address is the broker's native listener"
	}
	return fmt.Errorf("%w%s", err, next)
}

// AsUsageError turns a catalog validation error, found before contacting a broker, into a usage
// error without the sentinel's text.
func AsUsageError(err error) error {
	for _, rule := range []error{catalog.ErrInvalidName, catalog.ErrInvalidPartitions, catalog.ErrInvalidSetting, catalog.ErrInvalidRule, catalog.ErrInvalidUser} {
		if errors.Is(err, rule) {
			return terminal.Usagef("%s", partitions.Reason(err, rule))
		}
	}
	return err
}

// OneLine returns an error's text on one line. errors.Join separates errors with line feeds.
func OneLine(err error) string { return strings.ReplaceAll(err.Error(), "\n", "; ") }

// explainBrokerError adds the next step to an error from the broker.
func explainBrokerError(err error, brokerErr *protocol.Error) error {
	if brokerErr.Code == protocol.CodeOffsetMismatch {
		return fmt.Errorf("%w; another producer may have written to the partition. Check the new records; to append "+
			"after them, retry with --expect-end %d", err, brokerErr.Details.LogEnd)
	}
	if brokerErr.Code == protocol.CodeLoginFailed &&
		(!errors.Is(err, client.ErrLogin) || errors.Is(err, client.ErrTokenLogin)) {
		return err // a revoked certificate or a token: no password is involved, and the message has the next step
	}
	if deleted, ok := errors.AsType[deletedTopicError](err); ok {
		return fmt.Errorf("%w; it was deleted, and `troupe topic undelete %s` brings it back", err, deleted.topic)
	}
	if brokerErr.Code == protocol.CodeBatchTooLarge && strings.Contains(brokerErr.Message, " headers, ") {
		return fmt.Errorf("%w; send fewer headers, or move their data into the value", err)
	}
	if brokerErr.Details.ObjectStore {
		return fmt.Errorf("%w; test the store with `troupe tier check`", err)
	}
	if brokerErr.Code == protocol.CodeQueueInUse {
		return fmt.Errorf("%w; see what is in flight with `troupe queue describe %s`", err, queueIn(brokerErr.Message))
	}
	if step, ok := nextSteps[brokerErr.Code]; ok {
		return fmt.Errorf("%w; %s", err, step)
	}
	return err
}

// queueIn returns the queue that a broker's message is about as a shell word, or else a placeholder.
func queueIn(message string) string {
	_, rest, _ := strings.Cut(message, "queue ")
	quoted, _ := strconv.QuotedPrefix(rest)
	if name, err := strconv.Unquote(quoted); err == nil && !strings.ContainsFunc(name, func(r rune) bool { return !strconv.IsPrint(r) }) {
		return ShellWord(name)
	}
	return "QUEUE"
}

const olderRelease = "the broker runs an older release; upgrade it, or use that release's troupe"

// nextSteps maps the broker's error codes to advice.
var nextSteps = map[protocol.Code]string{
	protocol.CodeUnknownAPI:         olderRelease,
	protocol.CodeUnsupportedVersion: olderRelease,
	protocol.CodeUnknownTopic:       "list topics with `troupe topic list`, or create one with `troupe topic create`",
	protocol.CodeTopicExists:        "use --if-not-exists to ignore this error",
	protocol.CodeBatchTooLarge: "raise the limit (max 64MiB) with " +
		"`troupe topic alter TOPIC --set max.message.bytes=SIZE`, or try --compression",
	protocol.CodeTooFewBrokers:     "list the brokers with `troupe cluster status`",
	protocol.CodeAssignmentChanged: "see the current assignment with `troupe cluster partitions`",
	protocol.CodeMoveUnderWay:      "follow the reassignment with `troupe cluster partitions`",
	protocol.CodeUnknownBroker:     "list the brokers with `troupe cluster status`",
	protocol.CodeNotRecoverable: "check the brokers with `troupe cluster status` and the replicas with " +
		"`troupe cluster partitions`",
	protocol.CodeNotLeader: "retry in a few seconds; if this persists, " +
		"check for down brokers with `troupe cluster status`",
	protocol.CodeNotReady:      "check for down brokers with `troupe cluster status`",
	protocol.CodeUnavailable:   "see `troupe cluster status` and the broker's log",
	protocol.CodeDamaged:       "see `troupe cluster status` and the broker's log",
	protocol.CodeUnknownUser:   "list users with `troupe user list`",
	protocol.CodeUnknownGroup:  "list groups with `troupe group list`",
	protocol.CodeUnknownQueue:  "list queues with `troupe queue list`",
	protocol.CodeQueueExists:   "use --if-not-exists to ignore this error",
	protocol.CodeLoginRequired: "log in with --user, --login or --secret-file",
	protocol.CodeLoginFailed:   "to reset a password, use `troupe user password`",
}

// ExplainRegistry adds the next step to an error of the registry.
func ExplainRegistry(err error) error {
	if schemaclient.HasCode(err, schemaclient.CodeSubjectNotFound) {
		return fmt.Errorf("%s; list subjects with `troupe schema list`", strings.TrimSuffix(err.Error(), "."))
	}
	return err
}
