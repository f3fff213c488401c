package main

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net"
	"os"
	"strings"
	"syscall"

	"troupe/cmd/troupe/terminal"
	"troupe/gateway/client"
	"troupe/gateway/protocol"
	"troupe/partitions"
	"troupe/partitions/catalog"
)

// explain words an error for people. If brokers are down, and that is the cause, it begins with that.
func explain(err error, broker string) error {
	told := nextStep(err, broker)
	if cause, rest := partitions.CutBrokersDown(told.Error()); cause != "" {
		return errors.New(cause + ": " + rest)
	}
	return told
}

// nextStep adds what to do to errors whose own package cannot know it.
func nextStep(err error, broker string) error {
	var unresolved *net.DNSError
	var refused *protocol.Error
	switch {
	case errors.Is(err, client.ErrDeliveryTimeout) && !strings.Contains(err.Error(), client.ErrUnreachable.Error()):
		return errors.New(oneLine(err)) // it already names the last attempt's error
	case errors.Is(err, client.ErrDeliveryTimeout):
		return fmt.Errorf("%w; is the broker at %s alive? `troupe cluster status` asks it", err, broker)
	case errors.Is(err, client.ErrTLS):
		return explainTLS(err)
	case errors.As(err, &refused):
		return explainRefusal(err, refused)
	case errors.Is(err, syscall.ECONNREFUSED):
		return fmt.Errorf("no broker answers at %s; start one with `troupe serve`, or name another with --broker or TROUPE_BROKER", broker)
	case errors.As(err, &unresolved):
		return fmt.Errorf("cannot find the host of broker %s (%v); see --broker and TROUPE_BROKER", broker, unresolved)
	case errors.Is(err, client.ErrUnreachable) && errors.Is(err, context.DeadlineExceeded):
		return fmt.Errorf("something at %s takes connections and gives no answer: a broker that hangs, whose log may tell why, or no "+
			"Troupe broker at all; --broker and TROUPE_BROKER name another", broker)
	case errors.Is(err, client.ErrUnreachable):
		return fmt.Errorf("no Troupe broker answers at %s (%s); see --broker and TROUPE_BROKER", broker, oneLine(err))
	case errors.Is(err, context.DeadlineExceeded), errors.Is(err, os.ErrDeadlineExceeded):
		return fmt.Errorf("%w; is %s a Troupe broker, and alive? `troupe cluster status` asks it", err, broker)
	case errors.Is(err, context.Canceled):
		return errors.New("interrupted")
	}
	return err
}

// explainTLS adds the next step to an error of encryption.
func explainTLS(err error) error {
	next := ""
	switch {
	case errors.Is(err, protocol.CodeTLSRequired), errors.As(err, new(*protocol.LengthError)), errors.As(err, new(x509.UnknownAuthorityError)):
		next = "; name the authority that has signed for the cluster with --authority, --login or --secret-file; `troupe cert authority` prints it on a broker's machine"
	case errors.As(err, new(x509.HostnameError)):
		next = "; use one of these names in --broker, or have the operator put a certificate in its place that has this one, too"
	case errors.As(err, new(x509.CertificateInvalidError)):
		next = "; the operator puts a new one in its place, unless it is this machine's clock that is wrong"
	case errors.As(err, new(tls.RecordHeaderError)):
		next = "; is that the port for clients?"
	}
	return fmt.Errorf("%w%s", err, next)
}

// asUsageError turns an error of the catalog's rules, found before a broker was asked, into a usage error without its prefix for programs.
func asUsageError(err error) error {
	for _, rule := range []error{catalog.ErrInvalidName, catalog.ErrInvalidPartitions, catalog.ErrInvalidSetting, catalog.ErrInvalidRule, catalog.ErrInvalidUser} {
		if errors.Is(err, rule) {
			return terminal.Usagef("%s", strings.TrimSuffix(err.Error(), ": "+rule.Error()))
		}
	}
	return err
}

// oneLine puts an error's text on one line. Joined errors stand on lines of their own.
func oneLine(err error) string { return strings.ReplaceAll(err.Error(), "\n", "; ") }

// explainRefusal adds the next step to a broker's refusal.
func explainRefusal(err error, refused *protocol.Error) error {
	if refused.Code == protocol.CodeOffsetMismatch {
		return fmt.Errorf("%w; somebody else has written: read on, and if it still stands, --expect-end %d", err, refused.Details.LogEnd)
	}
	if step, ok := nextSteps[refused.Code]; ok {
		return fmt.Errorf("%w; %s", err, step)
	}
	return err
}

// nextSteps has the next step for codes of a broker's refusals.
var nextSteps = map[protocol.Code]string{
	protocol.CodeUnknownTopic:      "`troupe topic list` shows what there is, `troupe topic create` makes one",
	protocol.CodeTopicExists:       "--if-not-exists makes that fine",
	protocol.CodeBatchTooLarge:     "raise the limit, to 64MiB at most, with `troupe topic alter TOPIC --set max.message.bytes=SIZE`, or try --compression",
	protocol.CodeTooFewBrokers:     "`troupe cluster status` lists the brokers",
	protocol.CodeAssignmentChanged: "`troupe cluster partitions` shows what it is now",
	protocol.CodeMoveUnderWay:      "`troupe cluster partitions` tells how far it is",
	protocol.CodeUnknownBroker:     "`troupe cluster status` lists the brokers",
	protocol.CodeNotRecoverable:    "`troupe cluster status` shows who is there, `troupe cluster partitions` who has replicas",
	protocol.CodeNotLeader:         "an election takes seconds; where it goes on, `troupe cluster status` shows who is missing",
	protocol.CodeNotReady:          "`troupe cluster status` shows who is missing",
	protocol.CodeUnavailable:       "see `troupe cluster status` and the broker's log",
	protocol.CodeDamaged:           "see `troupe cluster status` and the broker's log",
	protocol.CodeUnknownUser:       "`troupe user list` shows those there are",
	protocol.CodeUnknownGroup:      "`troupe group list` shows those there are",
	protocol.CodeLoginRequired:     "--user, --login or --secret-file logs in",
	protocol.CodeLoginFailed:       "`troupe user password` sets a new one",
}
