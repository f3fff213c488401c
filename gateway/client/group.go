package client

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"iter"
	"sync"
	"time"

	"troupe/gateway/protocol"
	"troupe/partitions/id"
)

// A Group is one member of a consumer group, created by [Client.Group]. Each partition of the
// subscribed topics is assigned to one member at a time. Delivery is at least once: if a member
// stops before it has processed its records, another member consumes them again.
//
// Records returned by [Group.Poll] count as processed when Poll is called again. A record yielded
// by [Group.Records] counts as processed when the loop advances to the next one. The offsets of
// processed records are committed every second, before a partition is reassigned to another member,
// and by [Group.Close].
//
// For exactly-once processing, consume with [Group.Transact] instead.
//
// Poll, Records, Commit and Transact must not be called concurrently.
type Group struct {
	client   *Client
	name     string
	settings groupSettings
	reader   *reader
	ctx      context.Context // canceled by Close with ErrClosed, or with the fatal error that ended the membership
	stop     context.CancelCauseFunc
	ended    sync.WaitGroup
	changed  chan struct{} // capacity 1: signals assignmentLoop
	commits  chan struct{} // capacity 1: held during a commit, so that committed offsets never decrease

	mu                sync.Mutex
	member            string
	epoch             int32 // 0: the member is not in the group
	heartbeatInterval time.Duration
	lastHeartbeat     time.Time                     // send time of the last successful heartbeat; the broker's session starts no earlier
	assignment        map[topicPartition]id.TopicID // the partitions that the broker has assigned, with their topic IDs
	partitions        map[topicPartition]*progress  // the partitions that the member consumes or has yet to release
	lost              []*progress                   // lost partitions that have yet to be reported to GroupRevoked
	unread            []Fetched                     // records left over when a loop over Records exited early
	interrupt         context.CancelFunc            // cancels a waiting heartbeat, so that the next one reports a change

	transactional bool // the last poll was by Transact, so only its commit makes records processed
	inTransaction bool // Transact has polled and not yet returned
}

// A GroupOption configures a [Group]. Pass options to [Client.Group].
type GroupOption func(*groupSettings)

type groupSettings struct {
	topics         []string
	pattern        string
	from           Position
	instance       string
	assignor       string
	session        time.Duration
	rebalance      time.Duration
	commitInterval time.Duration
	manual         bool
	resume         func(ctx context.Context, topic string, partition int32) (id.Offset, error)
	assigned       func(map[string][]int32)
	revoked        func(map[string][]int32, bool)
}

// GroupPattern also subscribes to every topic whose entire name matches the RE2 regular expression
// and that the user is authorized to read, including topics created later.
func GroupPattern(expression string) GroupOption {
	return func(s *groupSettings) { s.pattern = expression }
}

// GroupFrom sets where to start in a partition that has no committed offset, like Kafka's
// auto.offset.reset. The default is [FromStart]. Any other position is committed immediately, so
// that a member that takes over later does not skip records produced in the meantime. It does not apply
// to a partition whose records are all newer than the group's subscription, such as an added one. An offset beyond a
// partition's end means that end.
func GroupFrom(p Position) GroupOption { return func(s *groupSettings) { s.from = p } }

// GroupInstance enables static membership with the given instance ID, like Kafka's
// group.instance.id. The ID must be unique within the group. By default, membership is dynamic.
//
// A static member does not leave the group on [Group.Close]. If it rejoins within the session
// timeout, it gets its partitions back without a rebalance. If the broker still considers the
// previous instance alive, [Client.Group] retries until the request timeout expires.
func GroupInstance(name string) GroupOption { return func(s *groupSettings) { s.instance = name } }

// GroupAssignor sets the partition assignment strategy:
//   - "sticky", the default, balances partitions evenly and moves as few as possible.
//   - "range" assigns partitions with the same number in different topics to the same member.
//   - "round-robin" assigns partitions to the members in turn.
func GroupAssignor(name string) GroupOption { return func(s *groupSettings) { s.assignor = name } }

// GroupSession sets the session timeout: how long the member can be unreachable before its
// partitions are assigned to other members. The default is 45 seconds.
func GroupSession(d time.Duration) GroupOption { return func(s *groupSettings) { s.session = d } }

// GroupRebalance sets the rebalance timeout: how long the member has to finish processing polled
// records when one of its partitions is being revoked. A member that takes longer is removed from
// the group, and other members consume those records again. The default is 5 minutes.
func GroupRebalance(d time.Duration) GroupOption { return func(s *groupSettings) { s.rebalance = d } }

// GroupManualCommit disables automatic commits; call [Group.Commit] instead. Use it if the program
// polls again before it has finished processing the previous records.
func GroupManualCommit() GroupOption { return func(s *groupSettings) { s.manual = true } }

// GroupResume sets a function that returns the offset at which to resume a newly assigned
// partition, overriding the committed offset. Use it if the program stores offsets together with
// its results. The function can return [NoOffset] to use the committed offset.
//
// The function is called after all previously polled records of the partition have been processed,
// and is retried if it returns an error. It must not call methods of the [Group].
func GroupResume(next func(ctx context.Context, topic string, partition int32) (Offset, error)) GroupOption {
	return func(s *groupSettings) { s.resume = next }
}

// GroupAssigned sets a function that is called with newly assigned partitions, keyed by topic. The
// function must not call methods of the [Group].
func GroupAssigned(f func(partitions map[string][]int32)) GroupOption {
	return func(s *groupSettings) { s.assigned = f }
}

// GroupRevoked sets a function that is called with revoked partitions, keyed by topic. If lost is
// false, all polled records of those partitions have been processed and committed. If lost is true,
// the member was unreachable for too long and other members may already be consuming them.
//
// The function must not call methods of the [Group]. It is not called by [Group.Close].
func GroupRevoked(f func(partitions map[string][]int32, lost bool)) GroupOption {
	return func(s *groupSettings) { s.revoked = f }
}

// Group joins the named consumer group and subscribes to topics, which need not exist yet. It
// returns once the broker has accepted the member; partitions are assigned as other members release
// them. The caller must call [Group.Close] when done.
//
// Error codes: INVALID_GROUP, GROUP_FULL, INSTANCE_IN_USE, INVALID_SESSION, INVALID_REQUEST,
// OTHER_GROUP_KIND if Kafka clients are using the group, and NOT_AUTHORIZED if access is denied to
// the group or to all of the topics.
func (c *Client) Group(ctx context.Context, name string, topics []string, options ...GroupOption) (*Group, error) {
	s := groupSettings{topics: topics, session: 45 * time.Second, rebalance: 5 * time.Minute, commitInterval: time.Second}
	for _, option := range options {
		option(&s)
	}
	if len(s.topics) == 0 && s.pattern == "" {
		return nil, fmt.Errorf("group %s: at least one topic or a pattern is required: %w", name, ErrOption)
	}
	g := &Group{
		client: c, name: name, settings: s, member: rand.Text(), partitions: map[topicPartition]*progress{}, changed: make(chan struct{}, 1), commits: make(chan struct{}, 1),
	}
	g.ctx, g.stop = context.WithCancelCause(c.closing)
	g.reader = newReader(c)
	g.reader.done, g.reader.holes = g.ctx.Done(), true
	mayRetry := func(err error) bool {
		return retryIdempotent(err) || s.instance != "" && errors.Is(err, protocol.CodeInstanceInUse)
	}
	var resp protocol.GroupHeartbeatResponse
	if err := c.cluster.callWithRetry(ctx, g.action("join"), g.heartbeatRequest(0), &resp, mayRetry); err != nil {
		g.stop(err)
		return nil, err
	}
	g.applyAssignment(&resp, time.Now())
	for _, task := range []func(){g.heartbeatLoop, g.assignmentLoop, g.commitLoop} {
		g.ended.Add(1)
		if !c.run(func() { defer g.ended.Done(); task() }) {
			return nil, fmt.Errorf("group %s: %w", name, ErrClosed)
		}
	}
	if err := g.deniedAll(ctx); err != nil {
		return nil, errors.Join(err, g.Close())
	}
	return g, nil
}

// deniedAll returns an error if the user is denied access to all of the subscribed topics. The
// group treats such topics as nonexistent, so the member would wait forever.
func (g *Group) deniedAll(ctx context.Context) (err error) {
	if g.settings.pattern != "" {
		return nil
	}
	for _, name := range g.settings.topics {
		if _, err = g.client.topics.get(ctx, name); !errors.Is(err, protocol.CodeNotAuthorized) {
			return nil
		}
	}
	return err
}

func (g *Group) action(what string) string { return what + " group " + g.name }

// Poll returns the records fetched since the previous call, blocking until some are available or
// ctx is done. Unless [GroupManualCommit] is set, it first marks the records of the previous call
// as processed.
//
// Partition errors are reported in [Fetched], as with [Client.Poll], and consumption continues
// where possible. OFFSET_OUT_OF_RANGE means that records were deleted before the group consumed
// them, and a [*GapError] that they were lost. The group stays before those records until the member
// polls again, which accepts the loss and continues with the first remaining record. If the group's
// offset is beyond the end instead, the member resumes at the [GroupFrom] position. If a topic is
// deleted, its partitions are revoked without an error.
func (g *Group) Poll(ctx context.Context) Fetches {
	if err := g.checkNoTransaction("poll"); err != nil {
		return Fetches{err: err}
	}
	g.setTransactional(false)
	if !g.settings.manual {
		g.markProcessed()
	}
	return g.poll(ctx)
}

// poll waits for records. The program must have finished with all earlier ones.
func (g *Group) poll(ctx context.Context) Fetches {
	g.beginPoll()
	for g.ctx.Err() == nil {
		partitions, more := g.take()
		if len(partitions) > 0 {
			return Fetches{Partitions: partitions}
		}
		select {
		case <-more:
		case <-ctx.Done():
			return Fetches{err: fmt.Errorf("%s: %w", g.action("poll"), ctx.Err())}
		case <-g.ctx.Done():
		}
	}
	if why := context.Cause(g.ctx); g.client.closing.Err() == nil && !errors.Is(why, ErrClosed) {
		return Fetches{err: why}
	}
	return Fetches{err: fmt.Errorf("%s: %w", g.action("poll"), ErrClosed)}
}

// Records returns an iterator over the records and errors from [Group.Poll], like [Client.Records].
// A record counts as processed when the loop advances to the next one. If the loop exits early, the
// current record does not count as processed until the next call to Poll or the start of another
// loop.
func (g *Group) Records(ctx context.Context) iter.Seq2[*Record, error] {
	return func(yield func(*Record, error) bool) {
		if err := g.checkNoTransaction("poll"); err != nil {
			yield(nil, err)
			return
		}
		g.setTransactional(false)
		for {
			fetches := g.poll(ctx)
			for i := range fetches.Partitions {
				p := &fetches.Partitions[i]
				for k := range p.Records {
					r := &p.Records[k]
					if !yield(r, nil) {
						g.putBack(fetches.Partitions[i:], k+1)
						return
					}
					if !g.passed(r) {
						break // another member may already be consuming the rest
					}
				}
				if p.Err != nil && !yield(nil, p.Err) {
					g.putBack(fetches.Partitions[i+1:], 0)
					return
				}
			}
			if fetches.err != nil {
				yield(nil, fetches.err)
				return
			}
			if !g.settings.manual {
				g.markProcessed() // also covers trailing gaps
			}
		}
	}
}

// Commit commits the offsets of the given records, which also covers all earlier records in their
// partitions. With no records, it commits everything returned by [Group.Poll]. It returns once the
// offsets are stored on disk.
//
// Commit fails with UNKNOWN_MEMBER if a record's partition is no longer assigned to this member.
// Another member may already be consuming that partition from the last committed offset.
func (g *Group) Commit(ctx context.Context, records ...*Record) error {
	if err := g.checkNoTransaction("commit offsets of"); err != nil {
		return err
	}
	own := len(records) > 0 || g.markProcessed()
	for _, r := range records {
		own = g.processed(r) && own
	}
	if err := g.commit(ctx, func(*progress) bool { return true }); err != nil || own {
		return err
	}
	return wrapError(g.action("commit offsets of"), protocol.NewError(protocol.CodeUnknownMember,
		"some partitions are no longer assigned to this member"))
}

// Partitions returns the partitions that the member is currently consuming, keyed by topic.
func (g *Group) Partitions() map[string][]int32 {
	g.mu.Lock()
	defer g.mu.Unlock()
	var all []*progress
	for _, p := range g.partitions { // any order
		if p.stage == consuming {
			all = append(all, p)
		}
	}
	return byName(all)
}

// Close commits the offsets of processed records and leaves the group, so that other members take
// over immediately. Records from the last [Group.Poll] are committed only if [Group.Commit] was
// called for them.
//
// Close waits at most for the request timeout. It returns an error if it cannot commit or leave,
// but the member is closed regardless. Calling Close again has no effect.
func (g *Group) Close() error {
	ctx, cancel := context.WithTimeout(g.client.closing, g.client.settings.requestTimeout)
	defer cancel()
	g.stop(ErrClosed)
	g.ended.Wait()
	err := g.commit(ctx, func(*progress) bool { return true })
	g.mu.Lock()
	leaves := g.settings.instance == "" && g.epoch != 0
	g.epoch = 0
	clear(g.partitions)
	g.mu.Unlock()
	if !leaves {
		return err
	}
	request := &protocol.LeaveGroupRequest{Group: g.name, Members: []protocol.LeavingMember{{Member: g.member}}}
	left := g.client.cluster.callWithRetry(ctx, g.action("leave"), request, new(protocol.LeaveGroupResponse), retryIdempotent)
	if errors.Is(left, protocol.CodeUnknownMember) {
		left = nil // the broker has already removed the member
	}
	return errors.Join(err, left)
}
