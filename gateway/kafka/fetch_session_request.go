package kafka

import (
	"cmp"
	"slices"
	"sync"

	"github.com/twmb/franz-go/pkg/kmsg"

	"troupe/gateway/exchange"
)

// The session id and epoch of a Fetch request select what it does (KIP-227):
//
//	epoch -1   closes the session with that id, if any, and reads the listed partitions
//	epoch  0   does the same, and creates a session for the listed partitions if there is room
//	others     continues the session: it lists only changes, and so does its response
const (
	noSession    = 0
	finalEpoch   = -1
	initialEpoch = 0
)

// sessionFetch is one request of a fetch session, on its way to the response.
type sessionFetch struct {
	session    *fetchSession
	generation int                 // of the session when the request arrived
	size       sessionSize         // of the session after the request
	required   []*sessionPartition // that the response must list: all of them after a full request
	members    []*sessionPartition // the partition of each part
}

// enterSession applies a request to the session cache. It returns nil for a request without a
// session, and otherwise fills in the partitions of f. The code is an error of the whole request.
func (s *Session) enterSession(c *call, r *kmsg.FetchRequest, seen exchange.CatalogView,
	f *exchange.FetchRequest) (*sessionFetch, int16) {
	cache, full := s.fetchSessions, r.SessionEpoch == initialEpoch || r.SessionEpoch == finalEpoch
	var session *fetchSession
	if cache != nil && r.SessionID != noSession {
		session = cache.lookup(s.sessionOwner(), r.SessionID)
	}
	if full && session != nil {
		cache.remove(session)
		session = nil
	}
	now := s.cfg.Broker.Now().Elapsed
	if cache != nil && r.SessionEpoch == initialEpoch {
		session = cache.create(s.sessionOwner(), r.Version >= topicIDsFrom, sizeOfFull(r), now)
	}
	var fetch *sessionFetch
	code := codeFetchSessionNotFound
	if session != nil {
		fetch, code = session.advance(c, r, seen, f)
	}
	switch {
	case fetch == nil:
	case !full && fetch.size.partitions == 0:
		cache.remove(session)
		r.Topics = nil // it has forgotten all that it lists
	case cache.touch(session, fetch.size, now):
		s.attach(session)
		s.trackIdleTopics(session, now)
		return fetch, codeNone
	default:
		code = codeFetchSessionNotFound
	}
	f.Set, f.Parts = nil, nil
	if full {
		return nil, codeNone
	}
	return nil, code
}

// sessionOwner returns the owner of the fetch sessions that the connection creates.
func (s *Session) sessionOwner() sessionOwnerName {
	if user := s.cfg.Identity.User(); user != "" {
		return sessionOwnerName{user: user}
	}
	return sessionOwnerName{address: s.cfg.Client}
}

// maxAttachedSessions is how many fetch sessions one connection keeps. Clients need one, but some
// ask for a new one with every request and never use it.
const maxAttachedSessions = 4

// attachedSessions are the fetch sessions that a connection has used, the most recent last.
type attachedSessions struct {
	mu  sync.Mutex
	all []*fetchSession
}

// attach records that the connection uses a session.
func (s *Session) attach(session *fetchSession) {
	a := &s.attached
	var surplus *fetchSession
	a.mu.Lock()
	a.all = slices.DeleteFunc(a.all, func(other *fetchSession) bool { return other == session || !other.attachedTo(s) })
	a.all = append(a.all, session)
	if len(a.all) > maxAttachedSessions {
		surplus = a.all[0]
		a.all = slices.Delete(a.all, 0, 1)
	}
	a.mu.Unlock()
	if surplus != nil {
		s.fetchSessions.remove(surplus)
	}
	if s.closed.Load() { // requests that were already read are still executed
		s.detachSessions()
	}
}

func (s *fetchSession) attachedTo(conn *Session) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.conn == conn
}

// detachSessions releases the fetch sessions of a connection that closes. They stay in the cache.
func (s *Session) detachSessions() {
	s.attached.mu.Lock()
	all := s.attached.all
	s.attached.all = nil
	s.attached.mu.Unlock()
	for _, session := range all {
		if session.detach(s) {
			s.fetchSessions.disconnect(session)
		}
	}
}

// identify finds the partitions of the parts that the set has added to a fetch.
func (f *sessionFetch) identify(parts []exchange.FetchPart) {
	added := parts[len(f.members):]
	f.members = slices.Grow(f.members, len(added))
	for i := range added {
		f.members = append(f.members, added[i].Entry.Owner.(*sessionPartition))
	}
}

// topicOf returns the name of a part's topic.
func (f *sessionFetch) topicOf(part int) string { return f.nameOf(f.members[part].topic) }

func (f *sessionFetch) nameOf(t *sessionTopic) string {
	f.session.mu.Lock()
	defer f.session.mu.Unlock()
	return t.knownAs
}

// candidates returns the parts that the response may list. It drops unread partitions whose bounds
// the client already has, and adds required ones that the fetch did not reach.
func (f *sessionFetch) candidates(parts []exchange.FetchPart) []exchange.FetchPart {
	f.session.mu.Lock()
	defer f.session.mu.Unlock()
	if len(parts) < len(f.required) {
		present := make(map[*sessionPartition]bool, len(parts))
		for _, p := range f.members {
			present[p] = true
		}
		for _, p := range f.required {
			if !present[p] {
				parts, f.members = append(parts, p.unread(nil)), append(f.members, p)
			}
		}
	}
	n := 0
	for i, p := range f.members {
		if part := &parts[i]; part.Err != nil || part.HighWatermark != exchange.NotTold || p.sent == unsent {
			parts[n], f.members[n] = *part, p
			n++
		}
	}
	f.members = f.members[:n]
	return parts[:n]
}

// listed is a partition in the response of a session.
type listed struct {
	*sessionPartition
	part *exchange.FetchPart
}

// changes returns what the response lists, ordered by topic, and records it as sent: partitions
// with records, with an error, or with other bounds than before. It is called when the response is
// encoded, so in the order in which the client receives responses.
//
// It reports false if another connection has continued the session since the request arrived.
func (f *sessionFetch) changes(a *fetchResponse) (changed []listed, current bool) {
	s := f.session
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.generation != f.generation {
		return nil, false
	}
	changed = make([]listed, 0, len(a.parts))
	for i, p := range f.members {
		part := &a.parts[i]
		a.finishPart(part, p.leaderEpoch)
		bounds := partitionBounds{part.LogStart, part.Withheld.StableOffset(part.HighWatermark), part.HighWatermark}
		switch {
		case part.Err != nil:
			bounds = unsent // the client learns when the error is over
			s.markPending(p)
		case len(part.Batches) == 0 && bounds == p.sent && f.required == nil:
			continue
		}
		p.sent = bounds
		changed = append(changed, listed{p, part})
	}
	slices.SortStableFunc(changed, func(a, b listed) int { return cmp.Compare(a.topic.ordinal, b.topic.ordinal) })
	return changed, true
}
