package real

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"regexp"
	"time"

	"troupe/gateway/client"
	"troupe/gateway/protocol"
	"troupe/partitions/id"
)

const (
	undeletedName       = "undeleted"
	undeletedPartitions = 2
	// undeletedBurst is the number of records in each cycle, which come to about 8,000 in an hour.
	undeletedBurst = 20
	// The range of the time for which the topic is deleted, and of that for which it is live.
	minDeletedTime, maxDeletedTime = 200 * time.Millisecond, 6 * time.Second
	minLiveTime, maxLiveTime       = 3 * time.Second, 8 * time.Second
)

// errNotUndeleted means that a deleted topic has not come back.
var errNotUndeleted = errors.New("not undeleted")

// Undeletions is the part of a report that covers the topic that is deleted and undeleted.
type Undeletions struct {
	Undeleted    int // confirmed deletions after which the topic came back with its records
	Unknown      int // requests to delete or undelete it with an unknown outcome
	Purged       int // times that a full disk made the brokers purge it
	Acknowledged int // records
}

func (u *Undeletions) print(line func(name, format string, arguments ...any)) {
	line("undeletes", "%d undeletions checked; %d requests with unknown outcome, %d purges for a full disk; "+
		"%d records acknowledged", u.Undeleted, u.Unknown, u.Purged, u.Acknowledged)
}

func (u *Undeletions) checkCoverage() error {
	if u.Undeleted == 0 {
		return fmt.Errorf("undeletion was %w: no deleted topic came back", errNotCovered)
	}
	return nil
}

// undeletedTopic is a topic that is written, deleted, undeleted and read, in cycles. A request with
// an unknown outcome can take effect in a later cycle, so no step assumes the topic's state.
type undeletedTopic struct {
	ledger
	run      *run
	gateways gatewayList
	random   *rand.Rand
	id       id.TopicID
	report   Undeletions
	purged   int // the acknowledged records of purged topics
	// replacing is set from a purge until the topic has been created again.
	replacing bool
	cycling   routines
	// verifying is closed when the run no longer needs the topic to be live.
	verifying chan struct{}
}

func newUndeletedTopic(r *run) *undeletedTopic {
	t := &undeletedTopic{ledger: ledger{topic: undeletedName}, run: r, gateways: r.gateways(),
		random: rand.New(rand.NewPCG(r.config.Seed, firstScenarioClient+2)), verifying: make(chan struct{})}
	r.report.Undeletions = &t.report
	return t
}

func (t *undeletedTopic) name() string { return undeletedName }

// create creates the topic, unless an earlier attempt has.
func (t *undeletedTopic) create(ctx context.Context, c *client.Client) error {
	_, err := c.CreateTopic(ctx, undeletedName, undeletedPartitions, t.run.topicSettings(nil))
	if err != nil && !errors.Is(err, protocol.CodeTopicExists) {
		return err
	}
	described, err := c.DescribeTopic(ctx, undeletedName)
	if err == nil {
		t.id = described.TopicID
	}
	return err
}

func (t *undeletedTopic) start(ctx, faulting context.Context) {
	t.cycling.ctx, t.cycling.cancel = context.WithCancel(ctx)
	t.cycling.Go(func() {
		if err := t.repeat(t.cycling.ctx, faulting); err != nil {
			t.run.fail(t.cycling.ctx, "topic "+undeletedName, err)
		}
	})
}

// repeat runs cycles until the faults end. It then keeps the topic live, because a late deletion
// would keep the cluster from counting as healthy.
func (t *undeletedTopic) repeat(ctx, faulting context.Context) error {
	for ; faulting.Err() == nil; sleep(faulting, randomDuration(t.random, minLiveTime, maxLiveTime)) {
		if err := t.cycle(ctx, faulting); err != nil {
			return err
		}
	}
	for {
		select {
		case <-t.verifying:
			return nil
		case <-time.After(time.Second):
		}
		if err := t.restore(ctx); err != nil {
			return err
		}
	}
}

func (t *undeletedTopic) cycle(ctx, faulting context.Context) error {
	if err := t.gateways.retry(ctx, errNoProgress, t.writeBurst); err != nil {
		return fmt.Errorf("writing: %w", err)
	}
	confirmed := false
	err := t.gateways.retry(ctx, errNoProgress, func(ctx context.Context, c *client.Client) error {
		err := t.note(c.DeleteTopic(ctx, undeletedName))
		confirmed = err == nil
		if errors.Is(err, protocol.CodeUnknownTopic) {
			return nil // an earlier request may have deleted it
		}
		return err
	})
	if err != nil {
		return fmt.Errorf("deleting: %w", err)
	}
	sleep(faulting, randomDuration(t.random, minDeletedTime, maxDeletedTime))
	deleted := t.id
	if err := t.restore(ctx); err != nil {
		return err
	}
	if confirmed && t.id == deleted {
		t.report.Undeleted++
		t.run.tracef(undeletedName, "is back with all its records")
	}
	return nil
}

// writeBurst writes to all partitions. The brokers would purge a deleted topic that has no records.
func (t *undeletedTopic) writeBurst(ctx context.Context, c *client.Client) error {
	var burst []*client.Record
	for i := range int32(undeletedBurst) {
		burst = append(burst, t.add(i%undeletedPartitions, time.Time{}))
	}
	err := t.write(ctx, c, burst)
	if err != nil {
		return errors.Join(err, t.undelete(ctx, c))
	}
	return nil
}

// note counts a request whose outcome is unknown, and returns its error.
func (t *undeletedTopic) note(err error) error {
	if errors.Is(err, client.ErrOutcomeUnknown) {
		t.report.Unknown++
	}
	return err
}

// undelete undeletes the topic, and fails if that is live. It replaces one that was purged for a
// full disk.
func (t *undeletedTopic) undelete(ctx context.Context, c *client.Client) error {
	_, err := c.UndeleteTopic(ctx, client.UndeleteTopicRequest{Topic: undeletedName, TopicID: t.id})
	if errors.Is(t.note(err), protocol.CodeUnknownTopic) && !t.replacing {
		t.replacing = t.run.diskWasFull.Load() && t.wasPurged()
	}
	if !t.replacing {
		return err
	}
	if err := t.create(ctx, c); err != nil {
		return err
	}
	t.report.Purged++
	t.purged += t.count((*ledgerEntry).acknowledged)
	t.entries, t.replacing = nil, false
	return nil
}

// wasPurged reports whether a broker has logged that a full disk cost the topic.
func (t *undeletedTopic) wasPurged() bool {
	for _, b := range t.run.members() {
		if log, err := os.ReadFile(b.log); err == nil && purgedForSpace(log, t.id) {
			return true
		}
	}
	return false
}

// purgedForSpace reports whether a log has the only early purge that a run can cause.
func purgedForSpace(log []byte, topic id.TopicID) bool {
	purge := regexp.MustCompile(`deleted topic purged.*\b` + topic.String() + `\b.*`).Find(log)
	return bytes.Contains(purge, []byte("is nearly full"))
}

// restore undeletes the topic if it is deleted, and checks all its records.
func (t *undeletedTopic) restore(ctx context.Context) error {
	var stored []client.Record
	err := t.gateways.retry(ctx, errNotUndeleted, func(ctx context.Context, c *client.Client) (err error) {
		undeleting := t.undelete(ctx, c) // only the read shows whether an error matters
		if stored, err = readWhole(ctx, c, undeletedName); err != nil || t.replacing {
			return errors.Join(undeleting, err)
		}
		return nil
	})
	if err != nil {
		return err
	}
	if v := t.check(stored); v != nil {
		t.run.chronicle.violate(v.Invariant, v.Evidence)
	}
	return ctx.Err()
}

func (t *undeletedTopic) verify(ctx context.Context) error {
	close(t.verifying)
	t.cycling.Wait()
	if err := t.restore(ctx); err != nil {
		return err
	}
	return t.report.checkCoverage()
}

func (t *undeletedTopic) finish() {
	t.cycling.stop()
	t.report.Acknowledged = t.purged + t.count((*ledgerEntry).acknowledged)
}
