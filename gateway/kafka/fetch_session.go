package kafka

import (
	"cmp"
	"math"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"troupe/gateway/exchange"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
)

// The memory that a session is charged. A partition includes its exchange.FetchEntry.
const (
	sessionBytes          = 1024
	sessionTopicBytes     = 384
	sessionPartitionBytes = 512
)

// fetchSession is an incremental fetch session: the partitions that a client reads, and what it
// was last sent about each. Its exchange.FetchSet knows which of them have changed, so a request
// costs time only for those and for the ones that it lists.
//
// Invariants: while the session has a set, each partition has an entry in it or is pending. Without
// a set, no partition has an entry.
type fetchSession struct {
	id           int32
	usesTopicIDs bool
	slot         cacheSlot

	mu         sync.Mutex // not held while a set is closed or a fetch starts: both may call completions
	closed     bool
	epoch      int32 // of the next request
	topics     map[topicKey]*sessionTopic
	ordinals   int // the last sessionTopic.ordinal
	partitions map[partitionKey]*sessionPartition
	// bytes is the memory of what the session holds now. It is charged peakBytes, because maps and
	// slices do not shrink.
	bytes, peakBytes int
	// pending are the partitions that the next request resolves: those that it lists, those of
	// changed topics, and those that had an error. Forgotten ones among them are skipped.
	pending []*sessionPartition

	// conn sent the last request. It, set and catalog are nil after that connection has closed, so
	// that commits do no work for abandoned sessions.
	conn      *Session
	set       *exchange.FetchSet
	catalog   *catalog.State // by which the topics were last resolved
	login     uint64         // the client's access.Identity.Generation at that time
	isolation int8
	// generation counts the connections that have used the session.
	generation int
	// trackAt is when trackIdleTopics is next due.
	trackAt time.Duration
}

// topicKey identifies a topic as requests do: one of the fields is zero.
type topicKey struct {
	name string
	uuid [16]byte
}

// sessionTopic is a topic with at least one partition in a session.
type sessionTopic struct {
	topicKey
	ordinal    int            // orders the topics of the session
	knownAs    string         // its name; "" while its id has never been found in the catalog
	resolved   *catalog.Topic // nil if it did not exist or was denied
	partitions int            // how many are in the session
}

type partitionKey struct {
	topic  *sessionTopic
	number int32
}

// sessionPartition is a partition in a session. The session's lock guards all but its key.
type sessionPartition struct {
	partitionKey

	leaderEpoch      int32
	lastFetchedEpoch int32
	offset           id.Offset
	maxBytes         int

	partition id.Partition         // that entry reads
	entry     *exchange.FetchEntry // nil if it could not be resolved
	sent      partitionBounds      // in the last response that listed it, or unsent

	named              bool // its topic's id was found in the catalog since it joined the session
	pending, forgotten bool
}

// partitionBounds are the offsets that a response has for a partition.
type partitionBounds struct{ logStart, stable, highWatermark id.Offset }

// unsent differs from all real bounds, so the partition is listed in the next response.
var unsent = partitionBounds{exchange.NotTold, exchange.NotTold, exchange.NotTold}

func newFetchSession(id int32, usesTopicIDs bool) *fetchSession {
	return &fetchSession{
		id: id, usesTopicIDs: usesTopicIDs, topics: map[topicKey]*sessionTopic{}, bytes: sessionBytes,
		partitions: map[partitionKey]*sessionPartition{},
	}
}

// sizeOfFull returns an upper bound for the size of the session that a full request creates.
func sizeOfFull(r *kmsg.FetchRequest) sessionSize {
	size := sessionSize{bytes: sessionBytes}
	for i := range r.Topics {
		t := &r.Topics[i]
		size.partitions += len(t.Partitions)
		size.bytes += sessionTopicBytes + len(t.Topic) + len(t.Partitions)*sessionPartitionBytes
	}
	return size
}

// advance applies the session's next request, and fills in the set and the failed parts of f. It
// returns an error code, and changes nothing, if the request does not continue the session.
func (s *fetchSession) advance(c *call, r *kmsg.FetchRequest, seen exchange.CatalogView,
	f *exchange.FetchRequest) (*sessionFetch, int16) {
	var replaced *exchange.FetchSet
	defer func() { closeSet(replaced) }()
	s.mu.Lock()
	defer s.mu.Unlock()
	switch {
	case s.closed:
		return nil, codeFetchSessionNotFound
	case r.SessionEpoch != s.epoch:
		return nil, codeInvalidSessionEpoch
	case s.usesTopicIDs != (r.Version >= topicIDsFrom):
		return nil, codeSessionTopicIDError
	}
	s.epoch = s.epoch%math.MaxInt32 + 1
	// Another connection may have other permissions, and another isolation level other records to read.
	all := s.conn != c.session || s.isolation != r.IsolationLevel
	if s.conn != c.session {
		replaced = s.dropSet()
		s.conn, s.set = c.session, exchange.NewFetchSet(c.session.cfg.Broker)
		s.generation++
	}
	login := seen.Identity.Generation()
	if all || s.catalog != seen.State || s.login != login {
		s.review(seen, all)
	}
	s.catalog, s.login, s.isolation = seen.State, login, r.IsolationLevel
	s.update(r, c.session.cfg.Limits.FetchBytes)
	s.peakBytes = max(s.peakBytes, s.bytes)
	fetch := &sessionFetch{session: s, generation: s.generation}
	if r.SessionEpoch == initialEpoch {
		fetch.required = slices.Clone(s.pending)
	} else {
		s.forget(r.ForgottenTopics)
	}
	fetch.size = sessionSize{len(s.partitions), s.peakBytes}
	f.Set = s.set
	f.Parts, fetch.members = s.resolvePending(seen)
	return fetch, codeNone
}

// update adds the partitions that a request lists, or moves them. Of duplicates, the last counts.
func (s *fetchSession) update(r *kmsg.FetchRequest, maxBytes int) {
	for i := range r.Topics {
		listed := &r.Topics[i]
		if len(listed.Partitions) == 0 {
			continue
		}
		key := topicKey{listed.Topic, listed.TopicID}
		t := s.topics[key]
		if t == nil {
			s.ordinals++
			t = &sessionTopic{topicKey: key, ordinal: s.ordinals, knownAs: key.name}
			s.topics[key] = t
			s.bytes += sessionTopicBytes + len(key.name)
		}
		for j := range listed.Partitions {
			req := &listed.Partitions[j]
			p := s.partitions[partitionKey{t, req.Partition}]
			if p == nil {
				p = &sessionPartition{partitionKey: partitionKey{t, req.Partition}, sent: unsent}
				s.partitions[p.partitionKey] = p
				t.partitions++
				s.bytes += sessionPartitionBytes
			}
			p.offset, p.leaderEpoch = id.Offset(req.FetchOffset), req.CurrentLeaderEpoch
			p.lastFetchedEpoch = req.LastFetchedEpoch
			p.maxBytes = min(int(max(req.PartitionMaxBytes, 1)), maxBytes)
			s.markPending(p)
		}
	}
}

// forget removes partitions. It ignores those that are not in the session.
func (s *fetchSession) forget(topics []kmsg.FetchRequestForgottenTopic) {
	for i := range topics {
		t := s.topics[topicKey{topics[i].Topic, topics[i].TopicID}]
		if t == nil {
			continue
		}
		for _, number := range topics[i].Partitions {
			if p := s.partitions[partitionKey{t, number}]; p != nil {
				p.removeEntry()
				p.forgotten = true
				delete(s.partitions, p.partitionKey)
				t.partitions--
				s.bytes -= sessionPartitionBytes
			}
		}
		if t.partitions == 0 {
			delete(s.topics, t.topicKey)
			s.bytes -= sessionTopicBytes + len(t.name)
		}
	}
}

func (s *fetchSession) markPending(p *sessionPartition) {
	if !p.pending && !p.forgotten && !s.closed {
		p.pending = true
		s.pending = append(s.pending, p)
	}
}

// review makes the partitions pending whose topic or permission has changed, or all partitions.
func (s *fetchSession) review(seen exchange.CatalogView, all bool) {
	changed := map[*sessionTopic]bool{}
	for _, t := range s.topics {
		if now, _ := seen.Resolve(t.knownAs, 0); all || now != t.resolved {
			changed[t] = true
		}
	}
	if len(changed) == 0 {
		return
	}
	before := len(s.pending)
	for _, p := range s.partitions {
		if changed[p.topic] {
			s.markPending(p)
		}
	}
	// The order of reads must not depend on the order of a map.
	slices.SortFunc(s.pending[before:], func(a, b *sessionPartition) int {
		return cmp.Or(cmp.Compare(a.topic.ordinal, b.topic.ordinal), cmp.Compare(a.number, b.number))
	})
}

// resolvePending makes the pending partitions due in the set. Those that cannot be read stay
// pending, and are returned with a part that holds the error.
func (s *fetchSession) resolvePending(seen exchange.CatalogView) (parts []exchange.FetchPart, failed []*sessionPartition) {
	for _, p := range s.pending {
		if p.forgotten {
			continue
		}
		partition, err := s.resolve(seen, p)
		if err != nil || partition != p.partition {
			p.removeEntry()
			p.partition, p.sent = partition, unsent
		}
		p.pending = err != nil
		switch {
		case err != nil:
			parts, failed = append(parts, p.unread(err)), append(failed, p)
		case p.entry == nil:
			p.entry = s.set.Add(partition, p.offset, p.maxBytes, p)
		default:
			p.entry.Seek(p.offset, p.maxBytes)
		}
	}
	clear(s.pending)
	s.pending = append(s.pending[:0], failed...)
	return parts, failed
}

// resolve finds a partition in the catalog, and checks the client's ACLs and leader epoch.
//
// A session that names topics follows a name to a re-created topic. One that uses ids remembers the
// name of each id, as Kafka does, so the errors for a deleted topic are not those of a full request.
func (s *fetchSession) resolve(seen exchange.CatalogView, p *sessionPartition) (id.Partition, error) {
	t := p.topic
	var byID *catalog.Topic
	if s.usesTopicIDs {
		byID = find(seen.State, nil, t.uuid)
		if byID != nil {
			t.knownAs, p.named = string(byID.Name), true
		}
		if !p.named {
			return id.Partition{}, errUnknownTopicID
		}
	}
	topic, err := seen.Resolve(t.knownAs, 0)
	t.resolved = topic
	if err == nil {
		err = seen.ServesReads(topic, p.number)
	}
	switch {
	case err != nil:
		return id.Partition{}, err
	case s.usesTopicIDs && byID == nil:
		return id.Partition{}, errInconsistentTopicID
	}
	partition := id.Partition{Topic: topic.ID, Number: p.number}
	return partition, s.conn.fenced(partition, p.leaderEpoch)
}

// unread returns the part for a partition that was not read.
func (p *sessionPartition) unread(err error) exchange.FetchPart {
	return exchange.FetchPart{
		Partition: p.partition, Offset: p.offset, Next: p.offset, Err: err,
		LogStart: exchange.NotTold, HighWatermark: exchange.NotTold,
	}
}

func (p *sessionPartition) removeEntry() {
	if p.entry != nil {
		p.entry.Remove()
		p.entry = nil
	}
}

// detach stops watching the partitions if conn is the session's connection, and reports whether it
// was. The client can continue the session on another connection.
func (s *fetchSession) detach(conn *Session) bool {
	s.mu.Lock()
	if s.conn != conn {
		s.mu.Unlock()
		return false
	}
	set := s.dropSet()
	s.mu.Unlock()
	closeSet(set)
	return true
}

// close releases a session that has left the cache. A waiting fetch returns what it has.
func (s *fetchSession) close() {
	s.mu.Lock()
	set := s.dropSet()
	s.closed, s.topics, s.partitions, s.pending = true, nil, nil, nil
	s.mu.Unlock()
	closeSet(set)
}

// dropSet separates the session from its connection. The caller closes the set after it unlocks.
func (s *fetchSession) dropSet() *exchange.FetchSet {
	for _, p := range s.partitions {
		p.entry = nil
	}
	set := s.set
	s.conn, s.set, s.catalog = nil, nil, nil
	return set
}

func closeSet(set *exchange.FetchSet) {
	if set != nil {
		set.Close()
	}
}
