package kafka

import (
	"encoding/binary"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"troupe/gateway/exchange"
	"troupe/gateway/protocol"
	"troupe/partitions/queues"
)

// Protocol is Kafka's.
type Protocol struct {
	Numbers Numbers // how clients know the brokers
	// CreatesTopics has a topic made when a client asks for one that is not there, and does not say that it only looks.
	CreatesTopics bool
	// FetchSessions is shared by all Kafka listeners of a broker. If it is nil, no client gets a session.
	FetchSessions *FetchSessions
	// ShareSessions is shared in the same way. If it is nil, no client can consume in a share group.
	ShareSessions *ShareSessions
}

// Begin returns a Session.
func (l Protocol) Begin(t exchange.ConnConfig) exchange.Conversation { return NewSession(t, l) }

// TurnedAway is nothing: Kafka has no word for it. A client whose connection is closed comes back by itself, after a while.
func (Protocol) TurnedAway(*exchange.LimitError) protocol.Frame { return nil }

// NeedsTLS is nothing, either. A Java client that is told something takes its first bytes for a length, and runs out of memory.
func (Protocol) NeedsTLS() protocol.Frame { return nil }

// Session is one client's conversation in Kafka's language.
type Session struct {
	terms    exchange.ConnConfig
	apis     []api // the table: handlers cannot name it, since it names them
	numbers  Numbers
	creates  bool // see Protocol.CreatesTopics
	parking  *exchange.Parking
	waits    exchange.Waits
	order    order
	backlog  *exchange.Backlog
	pipeline *exchange.Pipeline
	stamps   stamps
	closed   atomic.Bool
	ended    atomic.Pointer[error] // what the connection ends with when another request comes; nil: it goes on

	redirector *redirector

	fetchSessions *FetchSessions
	attached      attachedSessions

	queues        *exchange.Queues
	shareSessions *ShareSessions
	openShares    []*shareSession // that end with this connection; ShareSessions.mu guards it

	// Only whoever carries out requests touches it: see exchange.Backlog.
	fetches    int // counts fetches, so that each begins at another partition
	subscribed subscribed
	written    writtenTopic

	// Only Take touches what follows.
	client string // what the client called itself in its newest request
	login  login
	// retriesEnd is set once the client is known to retry an EndTxn: see stampEndTxn.
	retriesEnd bool
}

// NewSession begins a conversation.
func NewSession(t exchange.ConnConfig, l Protocol) *Session {
	return &Session{
		terms: t, apis: apis, numbers: l.Numbers, creates: l.CreatesTopics, parking: exchange.NewParking(t.Shared, t.Limits), order: order{send: t.Send},
		backlog: exchange.NewBacklog(t.Broker, t.Run), pipeline: exchange.NewPipeline(t.Broker), fetchSessions: l.FetchSessions,
		queues: exchange.NewQueues(t.Broker, queues.StartLatest), shareSessions: l.ShareSessions,
		redirector: newRedirector(t.Broker, l.Numbers),
	}
}

// What ends a connection beside malformed requests.
var (
	errUnknownAPI = errors.New("kafka: unknown API or version")
	errNoRoom     = errors.New("kafka: not enough memory for the request")
)

// mostFrameBytes is how long a request may be at most. Clients put the batches of many partitions into one Produce: franz-go and Sarama up to
// this, which is also what Kafka's brokers take.
const mostFrameBytes = 100 << 20

// FrameLimit returns how long a request may be: before a login as little as everywhere, then half of what all clients' requests may hold, if that is less than Kafka's own limit.
func (s *Session) FrameLimit() int {
	if !s.Greeted() {
		return min(protocol.HelloFrameBytes, s.terms.Limits.FrameBytes)
	}
	return max(min(mostFrameBytes, s.terms.Limits.InflightBytesInAll/2), s.terms.Limits.FrameBytes)
}

// Take carries a request out. Its errors are those for which Kafka's brokers close a connection too.
func (s *Session) Take(payload []byte, held *exchange.Hold, arrived time.Time) (reserved int, err error) {
	if s.login.bare {
		return s.takeBare(payload, held, arrived)
	}
	c := &call{session: s, hold: held, reserved: len(payload), arrived: arrived}
	s.order.next(&c.turn)
	if err := s.serve(c, payload); err != nil {
		c.silence()
		return c.reserved, err
	}
	return c.reserved, c.ends
}

// fixedHeader is what a request begins with: its key, version and correlation.
const fixedHeader = 8

// serve finds out what a request is, and carries it out. After an error nothing was done, and nothing answered.
func (s *Session) serve(c *call, payload []byte) error {
	if ended := s.ended.Load(); ended != nil {
		return *ended
	}
	if len(payload) < fixedHeader {
		return fmt.Errorf("%w: only %d bytes long", errMalformed, len(payload))
	}
	key := int16(binary.BigEndian.Uint16(payload))
	c.version = int16(binary.BigEndian.Uint16(payload[2:]))
	c.correlation = binary.BigEndian.Uint32(payload[4:])
	c.api = s.lookUp(key)
	if c.api == nil {
		return fmt.Errorf("%w: API key %d", errUnknownAPI, key)
	}
	if c.version < c.api.minVersion || c.version > c.api.maxVersion {
		if key != keyApiVersions {
			return fmt.Errorf("%w: %s version %d; supported versions are %d to %d",
				errUnknownAPI, c.api.name, c.version, c.api.minVersion, c.api.maxVersion)
		}
		s.refuseVersion(c)
		return nil
	}
	if revoked := s.terms.Identity.Revoked(s.terms.Broker.Catalog().Security); revoked != nil {
		s.terms.Identity.AuditRevoked(s.terms.Broker.Now().Elapsed, revoked)
		return revoked
	}
	if !c.api.beforeLogin && !s.admitted() {
		s.terms.Identity.TellMissingLogin(s.terms.Broker.Now().Elapsed, c.api.label)
		return errLoginRequired
	}
	body, err := c.open(payload)
	if err != nil {
		return err
	}
	return c.api.serve(s, c, body)
}

// open returns a request's body, and makes sure that decoding it takes no more memory than there is.
func (c *call) open(payload []byte) (body []byte, err error) {
	header := walker{rest: payload[fixedHeader:]}
	name := header.length(2) // of the client: in the old form in every version
	if client := header.rest[:name]; string(client) != c.session.client {
		c.session.client = string(client)
	}
	c.client = c.session.client
	header.skip(name)
	if c.flexible() {
		header.tags(nil)
	}
	if header.bad {
		return nil, fmt.Errorf("%w: invalid %s header", errMalformed, c.api.name)
	}
	elements, err := walk(header.rest, c.version, c.flexible(), c.api.shape)
	if err != nil {
		return nil, fmt.Errorf("%w: %s version %d", err, c.api.name, c.version)
	}
	// What a request of usual proportions takes is no more than a few times its length: that is not counted.
	if more := elements*elementBytes - 4*len(payload); more > 0 && !c.expect(more) {
		return nil, fmt.Errorf("%w: %d elements in %d bytes", errNoRoom, elements, len(payload))
	}
	return header.rest, nil
}

// hush takes the place of a request that was not read, and gets no answer.
func (s *Session) hush(arrived time.Time) {
	c := &call{session: s, arrived: arrived}
	s.order.next(&c.turn)
	c.silence()
}

// TooLarge returns err: Kafka's brokers close the connection without a word.
func (s *Session) TooLarge(err error, arrived time.Time) error {
	s.hush(arrived)
	return err
}

// TimedOut answers nothing: the connection is closed.
func (s *Session) TimedOut(_ string, _ time.Duration, arrived time.Time) {
	s.hush(arrived)
}

// end closes the connection once the requests that were read have their responses. It may be called
// on any goroutine.
func (s *Session) end(reason error) {
	if s.ended.CompareAndSwap(nil, &reason) && s.terms.HangUp != nil {
		s.terms.HangUp(reason)
	}
}

// Close gives up the waits of fetches, those for other members of groups, those for the catalog, and
// those for busy partitions. Batches with acks=0 keep waiting: their client counts them as sent.
// It closes the share sessions that the connection has opened.
func (s *Session) Close() {
	s.closed.Store(true)
	s.pipeline.Close()
	s.backlog.Close()
	s.parking.Close()
	s.detachSessions()
	s.closeShareSessions()
	s.waits.Close()
}
