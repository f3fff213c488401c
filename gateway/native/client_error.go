package native

import (
	"errors"
	"fmt"
	"regexp"
	"strings"

	"troupe/gateway/access"
	"troupe/gateway/exchange"
	"troupe/gateway/internal/quota"
	"troupe/gateway/protocol"
	"troupe/partitions"
	"troupe/partitions/batch"
	"troupe/partitions/id"
)

// clientError converts an error to the one that the client gets. subject names the partition or
// topic. An error that is not in exchange.Codes becomes INTERNAL, with an unknown outcome. It
// returns nil for nil.
func (s *Session) clientError(subject string, err error) *protocol.Error {
	if err == nil {
		return nil
	}
	code, sentinel := exchange.CodeOf(err)
	text := err.Error()
	if sentinel != nil {
		text = withoutSentinel(text, sentinel)
	}
	message := withSubject(subject, text)
	if cause := s.cause(code, err); cause != "" && !isStoreError(err) {
		message = cause + ": " + message
	}
	e := protocol.NewError(code, "%s", message)
	if denied := (*access.Denied)(nil); code == protocol.CodeNotAuthorized && errors.As(err, &denied) {
		s.identity.TellRefusal(s.broker.Now().Elapsed, denied)
	}
	if code == protocol.CodeThrottled {
		e.Details.WaitMillis = int64(s.shared.ThrottleMillis())
		e.Details.Limit = "partition"
		if exceeded := (*quota.ExceededError)(nil); errors.As(err, &exceeded) {
			e.Details.Limit = exceeded.Kind.String()
			e.Details.WaitMillis = max(e.Details.WaitMillis, exceeded.Wait.Milliseconds())
		}
	}
	var leader *partitions.NotLeaderError
	if code == protocol.CodeNotLeader && errors.As(err, &leader) {
		e.Details.Leader, e.Details.Gateway, e.Details.Term = leader.Leader, s.gatewayOf(leader.Leader), leader.Term
	}
	var bounds *partitions.RangeError
	if errors.As(err, &bounds) {
		e.Details.Asked, e.Details.LogStart, e.Details.LogEnd = bounds.Asked, bounds.LogStart, bounds.LogEnd
	}
	var times *exchange.TimesError
	if errors.As(err, &times) {
		e.Details.Record, e.Details.LatestTime = times.Records[0], times.Latest
	}
	e.Details.MissingKey = errors.Is(err, batch.ErrMissingKey)
	e.Details.ObjectStore = isStoreError(err)
	return e
}

// isStoreError reports whether a read failed only because tiered storage is slow or unavailable.
func isStoreError(err error) bool {
	return errors.Is(err, partitions.ErrObjectStore) || errors.Is(err, exchange.ErrDownloading)
}

// cause returns a note that brokers are down, if that may be why a partition has no leader, or "".
func (s *Session) cause(code protocol.Code, err error) string {
	var leader *partitions.NotLeaderError
	if hasLeader := errors.As(err, &leader) && leader.Leader != 0; hasLeader || code != protocol.CodeNotLeader && code != protocol.CodeNotReady {
		return ""
	}
	return partitions.BrokersDown(s.broker.Down())
}

// gatewayOf returns the address of a broker's gateway; empty if unknown.
func (s *Session) gatewayOf(node id.Node) string {
	if node == 0 {
		return ""
	}
	for _, n := range s.broker.Brokers().Nodes {
		if n.Node == node {
			return n.Gateway
		}
	}
	return ""
}

// readError is clientError for requests that change nothing. Their outcome cannot be unknown: the
// client may just retry them.
func (s *Session) readError(subject string, err error) *protocol.Error {
	e := s.clientError(subject, err)
	if e != nil && e.Code == protocol.CodeOutcomeUnknown {
		return protocol.NewError(protocol.CodeUnavailable, "%s", withSubject(subject, err.Error()))
	}
	return e
}

// withoutSentinel returns an error's text without that of its sentinel, which the code already expresses.
func withoutSentinel(text string, sentinel error) string {
	word := sentinel.Error()
	if rest, ok := strings.CutSuffix(text, ": "+word); ok {
		return rest
	}
	return strings.Replace(text, word+": ", "", 1)
}

// withSubject prefixes the text with the subject, unless it has that prefix already, and drops the
// internal ID of a topic or partition.
func withSubject(subject, text string) string {
	if strings.HasPrefix(text, subject) {
		return text
	}
	if strings.HasPrefix(subject, "topic ") {
		text = numbered.ReplaceAllString(text, "")
	}
	return subject + ": " + text
}

// numbered matches such an ID at the beginning of a text.
var numbered = regexp.MustCompile(`^(partition )?t[0-9]+(/[0-9]+)?: `)

// subject names a topic in a message.
func subject(topic string) string { return "topic " + exchange.Quote(topic) }

// subjectPartition names a partition in a message.
func subjectPartition(topic string, number int32) string {
	return fmt.Sprintf("topic %s partition %d", exchange.Quote(topic), number)
}
