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

// Group is a member of a consumer group. The members share the partitions of some topics, remember together how far they have read, and take over
// from each other. One member at a time reads a partition. If a member ends without having processed all records that it got, another one reads them
// again: a record may come twice, but none is skipped.
//
// Only one goroutine at a time may call Poll, Records and Commit. Records from Poll count as processed when Poll is called again, and a record from
// Records when the loop asks for the next one. Offsets of processed records are committed every second, before a partition goes to another member,
// and by Close.
type Group struct {
	client   *Client
	name     string
	settings groupSettings
	reader   *reader
	ctx      context.Context // ended by Close with ErrClosed, or with the reason why the member is out of the group for good
	stop     context.CancelCauseFunc
	ended    sync.WaitGroup
	news     chan struct{} // capacity 1: the assignment has changed
	commits  chan struct{} // capacity 1: held during a commit, so that committed offsets never go back

	mu        sync.Mutex
	member    string
	epoch     int32 // 0: the member is not in the group
	every     time.Duration
	heard     time.Time            // when the last answered heartbeat was sent; the broker counts the session from there or later
	wanted    map[share]id.TopicID // the partitions that the broker has assigned, with the topic's id
	shares    map[share]*progress  // the partitions that the member reads, or has yet to give up
	lost      []*progress          // partitions that GroupRevoked has yet to hear of
	unread    []Fetched            // what was left when a loop over Records ended
	interrupt context.CancelFunc   // ends a waiting heartbeat, because there is something to report
}

// GroupOption changes one default of a member.
type GroupOption func(*groupSettings)

type groupSettings struct {
	topics    []string
	pattern   string
	from      Position
	instance  string
	assignor  string
	session   time.Duration
	rebalance time.Duration
	every     time.Duration
	manual    bool
	resume    func(ctx context.Context, topic string, partition int32) (id.Offset, error)
	assigned  func(map[string][]int32)
	revoked   func(map[string][]int32, bool)
}

// GroupPattern makes the member also read all topics whose whole name matches an expression (RE2) and that its user may read, including later ones.
func GroupPattern(expression string) GroupOption {
	return func(s *groupSettings) { s.pattern = expression }
}

// GroupFrom sets where the group begins in a partition without a committed offset. Unless that is the start, the group commits the place at once, so
// that no later member skips records that came meanwhile. Default: FromStart.
func GroupFrom(p Position) GroupOption { return func(s *groupSettings) { s.from = p } }

// GroupInstance gives the member a name that it keeps across restarts. No other member may have it. With a name, Close does not leave the group: a
// member that comes back under it within the session timeout gets its partitions back, and the others notice nothing. If it comes back while the
// broker still counts the earlier one as alive, Group waits for that, up to the request timeout. Default: no name.
func GroupInstance(name string) GroupOption { return func(s *groupSettings) { s.instance = name } }

// GroupAssignor chooses how the broker divides the partitions. "sticky", the default, divides them evenly and moves few. "range" gives equal numbers
// of two topics to the same member. The third is "round-robin".
func GroupAssignor(name string) GroupOption { return func(s *groupSettings) { s.assignor = name } }

// GroupSession sets how long the member may be out of reach before others take over its partitions. Default: 45 s.
func GroupSession(d time.Duration) GroupOption { return func(s *groupSettings) { s.session = d } }

// GroupRebalance sets how long the member may take to process the records that Poll returned when one of its partitions is to move. A member that
// takes longer is removed from the group, and others read those records again. Default: 5 min.
func GroupRebalance(d time.Duration) GroupOption { return func(s *groupSettings) { s.rebalance = d } }

// GroupManualCommit turns automatic commits off. It is for programs that ask for more records before they have processed the last ones.
func GroupManualCommit() GroupOption { return func(s *groupSettings) { s.manual = true } }

// GroupResume sets a function that returns where to continue in an assigned partition, instead of the committed offset. It is for programs that store
// the offset with their results. NoOffset means the committed offset. The function is called when all records that Poll returned of the partition are
// processed, and again after an error. It must not call the Group.
func GroupResume(next func(ctx context.Context, topic string, partition int32) (Offset, error)) GroupOption {
	return func(s *groupSettings) { s.resume = next }
}

// GroupAssigned sets a function that is called with partitions, by topic, that the member reads from now on. It must not call the Group.
func GroupAssigned(told func(partitions map[string][]int32)) GroupOption {
	return func(s *groupSettings) { s.assigned = told }
}

// GroupRevoked sets a function that is called with partitions, by topic, that another member reads next. If lost is false, all records that Poll
// returned of them are processed and committed. If it is true, this member was out of reach for too long, and others may already read them. The
// function must not call the Group. Close does not call it.
func GroupRevoked(told func(partitions map[string][]int32, lost bool)) GroupOption {
	return func(s *groupSettings) { s.revoked = told }
}

// Group joins a consumer group that reads some topics. They may be created later. It returns when the broker has accepted the member; partitions
// follow as soon as other members have given them up. Call Close when done.
//
// Codes of its errors: INVALID_GROUP, GROUP_FULL, OTHER_GROUP_KIND for a group of Kafka clients, INSTANCE_IN_USE, INVALID_SESSION, INVALID_REQUEST,
// and NOT_AUTHORIZED for the group or all of the topics.
func (c *Client) Group(ctx context.Context, name string, topics []string, options ...GroupOption) (*Group, error) {
	s := groupSettings{topics: topics, session: 45 * time.Second, rebalance: 5 * time.Minute, every: time.Second}
	for _, option := range options {
		option(&s)
	}
	if len(s.topics) == 0 && s.pattern == "" {
		return nil, fmt.Errorf("group %s: at least one topic or a pattern is required: %w", name, ErrOption)
	}
	g := &Group{
		client: c, name: name, settings: s, member: rand.Text(), shares: map[share]*progress{}, news: make(chan struct{}, 1), commits: make(chan struct{}, 1),
	}
	g.ctx, g.stop = context.WithCancelCause(c.closing)
	g.reader = newReader(c)
	g.reader.over = g.ctx.Done()
	again := func(err error) bool {
		return askAgain(err) || s.instance != "" && errors.Is(err, protocol.CodeInstanceInUse)
	}
	var answer protocol.GroupHeartbeatResponse
	if err := c.cluster.persist(ctx, g.action("join"), g.heartbeat(0), &answer, again); err != nil {
		g.stop(err)
		return nil, err
	}
	g.told(&answer, time.Now())
	for _, task := range []func(){g.attend, g.follow, g.commitAlways} {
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

// deniedAll returns an error if the member may not see any of its topics. To the group such topics do not exist, so the member would wait for ever.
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

// Poll returns what was fetched since the last call, and waits if there is nothing until there is or the context ends. Calling it says that all
// records of the last call are processed. An error of a partition comes with the partition, as with Client.Poll, and reading continues if it can.
// OFFSET_OUT_OF_RANGE means that records were deleted before the group had read them: it continues where GroupFrom says. A deleted topic is no error,
// its partitions are given up.
func (g *Group) Poll(ctx context.Context) Fetches {
	if !g.settings.manual {
		g.mark()
	}
	return g.poll(ctx)
}

// poll waits for records. No earlier ones are being processed.
func (g *Group) poll(ctx context.Context) Fetches {
	g.turn()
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

// Records ranges over everything that Poll returns, as Client.Records does. A record counts as processed when the loop asks for the next one. The
// record at which the loop is left does not, until Poll or another loop is started.
func (g *Group) Records(ctx context.Context) iter.Seq2[*Record, error] {
	return func(yield func(*Record, error) bool) {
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
						break // others may read the rest already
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
				g.mark() // gaps, too
			}
		}
	}
}

// Commit has the group remember that records are processed, and all before them in their partitions; none named: everything that Poll returned.
// It returns when that is on disk. Codes of its errors: UNKNOWN_MEMBER where a record's partition is not the member's any more: others may
// read it already, from where the group was.
func (g *Group) Commit(ctx context.Context, records ...*Record) error {
	own := len(records) > 0 || g.mark()
	for _, r := range records {
		own = g.processed(r) && own
	}
	if err := g.commit(ctx, func(*progress) bool { return true }); err != nil || own {
		return err
	}
	return explain(g.action("commit offsets of"), protocol.NewError(protocol.CodeUnknownMember,
		"some partitions are no longer assigned to this member"))
}

// Partitions returns what the member reads at the moment, by topic.
func (g *Group) Partitions() map[string][]int32 {
	g.mu.Lock()
	defer g.mu.Unlock()
	var all []*progress
	for _, p := range g.shares { // any order
		if p.stage == reads {
			all = append(all, p)
		}
	}
	return byName(all)
}

// Close commits what is processed and leaves the group, so that others go on at once. What the last Poll returned counts as processed only
// if Commit said so. It returns why something could not be committed, after the request timeout at the latest; the member has ended all the
// same. Closing again does nothing.
func (g *Group) Close() error {
	ctx, cancel := context.WithTimeout(g.client.closing, g.client.settings.requestTimeout)
	defer cancel()
	g.stop(ErrClosed)
	g.ended.Wait()
	err := g.commit(ctx, func(*progress) bool { return true })
	g.mu.Lock()
	leaves := g.settings.instance == "" && g.epoch != 0
	g.epoch = 0
	clear(g.shares)
	g.mu.Unlock()
	if !leaves {
		return err
	}
	request := &protocol.LeaveGroupRequest{Group: g.name, Members: []protocol.LeavingMember{{Member: g.member}}}
	left := g.client.cluster.persist(ctx, g.action("leave"), request, new(protocol.LeaveGroupResponse), askAgain)
	if errors.Is(left, protocol.CodeUnknownMember) {
		left = nil // the broker has taken it out before
	}
	return errors.Join(err, left)
}
