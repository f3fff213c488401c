package kafka

import (
	"encoding/binary"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"troupe/gateway/exchange"
	"troupe/gateway/kafka/internal/shape"
	"troupe/gateway/protocol"
	"troupe/partitions/queues"
)

// Protocol is the exchange.Protocol for Kafka clients.
type Protocol struct {
	Numbers Numbers // how clients know the brokers
	// CreatesTopics makes Metadata create missing topics, unless the request disables that.
	CreatesTopics bool
	// FetchSessions is shared by all Kafka listeners of a broker. If it is nil, no client gets a session.
	FetchSessions *FetchSessions
	// ShareSessions is shared in the same way. If it is nil, no client can consume in a share group.
	ShareSessions *ShareSessions
}

// Begin returns a Session.
func (l Protocol) Begin(t exchange.ConnConfig) exchange.Conversation { return NewSession(t, l) }

// TurnedAway returns nil, because Kafka has no error for this. Clients reconnect by themselves
// after a backoff.
func (Protocol) TurnedAway(*exchange.LimitError) protocol.Frame { return nil }

// NeedsTLS returns nil too. A Java client would take the first bytes of a response for a length,
// and run out of memory.
func (Protocol) NeedsTLS() protocol.Frame { return nil }

// ExplainsRevocation returns false, because Kafka has no error for a revoked certificate.
func (Protocol) ExplainsRevocation() bool { return false }

// Session handles the requests of one Kafka client.
type Session struct {
	cfg           exchange.ConnConfig
	apis          []api // a field, to avoid an initialization cycle between the table and its handlers
	numbers       Numbers
	createsTopics bool // see Protocol.CreatesTopics
	parking       *exchange.Parking
	waits         exchange.Waits
	order         replyOrder
	backlog       *exchange.Backlog
	pipeline      *exchange.Pipeline
	stamps        stamps
	closed        atomic.Bool
	ended         atomic.Pointer[error] // if set, the next request closes the connection with this error

	redirector *redirector
	gaps       sequenceGaps
	overtaken  overtaken
	streams    produceStreams
	stale      staleMetadata

	fetchSessions *FetchSessions
	attached      attachedSessions

	creation failedCreation

	queues        *exchange.Queues
	shareSessions *ShareSessions
	openShares    []*shareSession // that end with this connection; ShareSessions.mu guards it

	// Only the goroutine that executes requests uses these: see exchange.Backlog.
	fetches    int // counts fetches, so that each begins at another partition
	subscribed subscribed
	written    writtenTopic

	// Only Take touches what follows.
	client string // the client ID in the newest request
	login  login
	alias  alias
	// retriesEnd is set once the client is known to retry an EndTxn: see stampEndTxn.
	retriesEnd bool
}

// NewSession returns the session for a new connection.
func NewSession(t exchange.ConnConfig, l Protocol) *Session {
	return &Session{
		cfg: t, apis: apis, numbers: l.Numbers, createsTopics: l.CreatesTopics, parking: exchange.NewParking(t.Shared, t.Limits), order: replyOrder{send: t.Send},
		backlog: exchange.NewBacklog(t.Broker, t.Run), pipeline: exchange.NewPipeline(t.Broker), fetchSessions: l.FetchSessions,
		queues: exchange.NewQueues(t.Broker, queues.StartEarliest), shareSessions: l.ShareSessions,
		redirector: newRedirector(t.Broker, l.Numbers),
		stale:      staleMetadata{opened: t.Broker.Now().Time, undeletions: t.Broker.Catalog().Undeletions},
	}
}

// Errors that close a connection.
var (
	errMalformed  = errors.New("kafka: malformed request")
	errUnknownAPI = errors.New("kafka: unknown API or version")
	errNoMemory   = errors.New("kafka: not enough memory for the request")
)

// maxFrameBytes is the maximum size of a request, as in Kafka. franz-go and Sarama fill one Produce
// up to this size with the batches of many partitions.
const maxFrameBytes = 100 << 20

// FrameLimit returns the maximum size of the next request. Before a login it is as small as in the
// native protocol. Afterwards it is half of the shared budget, capped at Kafka's limit, but at
// least FrameBytes.
func (s *Session) FrameLimit() int {
	if !s.Greeted() {
		return min(s.loginFrameBytes(), s.cfg.Limits.FrameBytes)
	}
	return max(min(maxFrameBytes, s.cfg.Limits.InflightBytesInAll/2), s.cfg.Limits.FrameBytes)
}

// Take executes a request. It returns an error where Kafka's brokers would close the connection
// too.
func (s *Session) Take(payload []byte, held *exchange.Hold, arrived time.Time) (reserved int, err error) {
	if s.login.bare {
		return s.takeBare(payload, held, arrived)
	}
	c := &call{session: s, hold: held, reserved: len(payload), arrived: arrived}
	s.order.next(&c.turn)
	if err := s.serve(c, payload); err != nil {
		s.trackDisconnect(c.api, err)
		c.omitResponse()
		return c.reserved, err
	}
	return c.reserved, c.closeErr
}

// fixedHeaderBytes is the size of a request's API key, version and correlation ID.
const fixedHeaderBytes = 8

// serve parses a request and executes it. After an error the request has had no effect and no
// reply.
func (s *Session) serve(c *call, payload []byte) error {
	if ended := s.ended.Load(); ended != nil {
		return *ended
	}
	if len(payload) < fixedHeaderBytes {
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
		s.rejectVersion(c)
		return nil
	}
	if revoked := s.cfg.Identity.Revoked(s.cfg.Broker.Catalog().Security); revoked != nil {
		s.cfg.Identity.AuditRevoked(s.cfg.Broker.Now().Elapsed, revoked)
		return revoked
	}
	if !c.api.beforeLogin && !s.admitted() {
		s.cfg.Identity.TellMissingLogin(s.cfg.Broker.Now().Elapsed, c.api.label)
		return errLoginRequired
	}
	if err := s.checkSession(c); err != nil {
		return err
	}
	if err := s.checkAlias(); err != nil {
		return err
	}
	body, err := c.parse(payload)
	if err != nil {
		return err
	}
	s.identify(c.api.beforeLogin)
	s.chargeOnReceipt(c, s.cfg.Broker.Catalog().Security, len(payload))
	return c.api.serve(s, c, body)
}

// elementBytes bounds the memory for one element of a request, decoded and in the response.
const elementBytes = 256

// parse checks the header and the layout of a request, reserves the memory for decoding it, and
// returns its body.
func (c *call) parse(payload []byte) (body []byte, err error) {
	client, body, ok := shape.Header(payload[fixedHeaderBytes:], c.flexible())
	if string(client) != c.session.client {
		c.session.client = string(client)
	}
	c.client = c.session.client
	if !ok {
		return nil, fmt.Errorf("%w: invalid %s header", errMalformed, c.api.name)
	}
	elements, ok := shape.Walk(body, c.version, c.flexible(), c.api.shape)
	if !ok {
		return nil, fmt.Errorf("%w: %s version %d", errMalformed, c.api.name, c.version)
	}
	// A typical request decodes to a few times its length. Only memory beyond that is charged.
	if more := elements*elementBytes - 4*len(payload); more > 0 && !c.reserveDecoding(more) {
		return nil, fmt.Errorf("%w: %d elements in %d bytes", errNoMemory, elements, len(payload))
	}
	return body, nil
}

// skipRequest sends an empty reply for a request that was not read.
func (s *Session) skipRequest(arrived time.Time) {
	c := &call{session: s, arrived: arrived}
	s.order.next(&c.turn)
	c.omitResponse()
}

// TooLarge returns err. Like Kafka's brokers, it sends no response.
func (s *Session) TooLarge(err error, arrived time.Time) error {
	s.trackDisconnect(nil, err)
	s.skipRequest(arrived)
	return err
}

// TimedOut sends no response. The connection is closed next.
func (s *Session) TimedOut(_ string, _ time.Duration, arrived time.Time) {
	s.skipRequest(arrived)
}

// end closes the connection once the requests that were read have their responses. It may be called
// on any goroutine.
func (s *Session) end(reason error) {
	if s.ended.CompareAndSwap(nil, &reason) && s.cfg.HangUp != nil {
		s.cfg.HangUp(reason)
	}
}

// Close ends the waits of fetches, and those for other group members, the catalog and busy
// partitions. Batches with acks=0 keep waiting, because their client counts them as sent. It also
// closes the share sessions that the connection has opened.
func (s *Session) Close() {
	s.closed.Store(true)
	s.pipeline.Close()
	s.backlog.Close()
	s.parking.Close()
	s.detachSessions()
	s.closeShareSessions()
	s.waits.Close()
}
