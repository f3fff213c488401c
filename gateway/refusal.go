package gateway

import (
	"errors"
	"fmt"
	"regexp"
	"strconv"
	"strings"

	"troupe/gateway/access"
	"troupe/gateway/exchange"
	"troupe/gateway/protocol"
	"troupe/partitions"
	"troupe/partitions/batch"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
)

// refusal turns an error into the one that the client gets. subject names the partition or topic. An error that no table has becomes INTERNAL, with
// an unknown outcome. nil stays nil.
func (s *Session) refusal(subject string, err error) *protocol.Error {
	if err == nil {
		return nil
	}
	code, sentinel := exchange.CodeOf(err)
	text := err.Error()
	if sentinel != nil {
		text = spoken(text, sentinel)
	}
	said := sentence(subject, text)
	if cause := s.cause(code, err); cause != "" {
		said = cause + ": " + said
	}
	e := protocol.NewError(code, "%s", said)
	if denied := (*access.Denied)(nil); code == protocol.CodeNotAuthorized && errors.As(err, &denied) {
		s.identity.TellRefusal(s.broker.Now().Elapsed, denied)
	}
	if code == protocol.CodeThrottled {
		e.Details.WaitMillis = int64(s.shared.ThrottleMillis())
		e.Details.Limit = "partition"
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
	return e
}

// cause says that brokers are down, if that is why a partition has no leader; "" otherwise.
func (s *Session) cause(code protocol.Code, err error) string {
	var leader *partitions.NotLeaderError
	if led := errors.As(err, &leader) && leader.Leader != 0; led || code != protocol.CodeNotLeader && code != protocol.CodeNotReady {
		return ""
	}
	return partitions.BrokersDown(s.broker.Down())
}

// gatewayOf returns the address of a broker's gateway; empty if unknown.
func (s *Session) gatewayOf(node id.Node) string {
	if node == 0 {
		return ""
	}
	for _, n := range s.broker.Cluster().Nodes {
		if n.Node == node {
			return n.Gateway
		}
	}
	return ""
}

// readRefusal is refusal for requests that change nothing. Their outcome cannot be unknown: the client may just send them again.
func (s *Session) readRefusal(subject string, err error) *protocol.Error {
	e := s.refusal(subject, err)
	if e != nil && e.Code == protocol.CodeOutcomeUnknown {
		return protocol.NewError(protocol.CodeUnavailable, "%s", sentence(subject, err.Error()))
	}
	return e
}

// spoken returns an error's text without that of its sentinel, which the code already expresses.
func spoken(text string, sentinel error) string {
	word := sentinel.Error()
	if rest, ok := strings.CutSuffix(text, ": "+word); ok {
		return rest
	}
	return strings.Replace(text, word+": ", "", 1)
}

// sentence begins the text with the subject, unless it does so already, and drops the internal number of a topic or partition.
func sentence(subject, text string) string {
	if strings.HasPrefix(text, subject) {
		return text
	}
	if strings.HasPrefix(subject, "topic ") {
		text = numbered.ReplaceAllString(text, "")
	}
	return subject + ": " + text
}

// numbered matches such a number at the beginning of a text.
var numbered = regexp.MustCompile(`^(partition )?t[0-9]+(/[0-9]+)?: `)

// subject names a topic in a message.
func subject(topic string) string { return "topic " + quote(topic) }

// subjectPartition names a partition in a message.
func subjectPartition(topic string, number int32) string {
	return fmt.Sprintf("topic %s partition %d", quote(topic), number)
}

// quote quotes a topic's name as the client wrote it. It cuts what is longer than any name, so that an answer cannot be a multiple of the request.
func quote(name string) string {
	if len(name) <= catalog.MaxNameBytes {
		return strconv.Quote(name)
	}
	return fmt.Sprintf("%q... (%d bytes)", name[:32], len(name))
}
