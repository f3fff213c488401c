package rehearsal

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"troupe/cmd/dev/peers/internal/rig"
	"troupe/cmd/internal/launch"
)

var accessTopics = []string{plainTopic, compactedTopic, transactionalTopic, trimmedTopic}

// recordsStage migrates four kinds of topics under load.
type recordsStage struct {
	*rehearsal
	follower *launch.Process
	// consumed has the lines of the reader for the records that the lagging group read in Kafka.
	consumed []string
}

func (r *rehearsal) moveRecords(ctx context.Context) (err error) {
	s, load := &recordsStage{rehearsal: r}, &accessLoad{rehearsal: r}
	defer load.close()
	err = errors.Join(
		r.createSourceTopic(ctx, plainTopic, rehearsalPartitions),
		r.createSourceTopic(ctx, compactedTopic, rehearsalPartitions, "cleanup.policy", "compact", "segment.ms", "2000",
			"min.cleanable.dirty.ratio", "0.01"),
		r.createSourceTopic(ctx, transactionalTopic, rehearsalPartitions),
		r.createSourceTopic(ctx, trimmedTopic, rehearsalPartitions, "message.timestamp.type", "LogAppendTime"),
	)
	for err == nil && load.written < len(r.lines) {
		err = load.write(ctx, 500)
	}
	if err != nil {
		return err
	}
	stopLoad := sync.OnceValue(load.keepWriting(ctx))
	defer func() {
		if s.follower != nil {
			s.follower.Kill()
		}
		_ = stopLoad() // a step below has reported its error, unless an earlier one failed
	}()
	return inOrder(ctx, s.prepare, s.kill, s.verifyUnderLoad, s.compareACLs,
		func(context.Context) error { return stopLoad() },
		s.cutOver, s.compareOffsets, s.compareRecords, s.checkWrites)
}

func (s *recordsStage) prepare(ctx context.Context) (err error) {
	if err := s.trim(ctx, 777); err != nil {
		return err
	}
	if s.consumed, err = s.read(ctx, s.source, "consume", "lagging", "2500", plainTopic, transactionalTopic); err != nil {
		return err
	}
	if _, err := s.migrate(ctx, accessTopics, "plan"); err != nil {
		return err
	}
	s.follower, err = s.follow(accessTopics)
	return err
}

// kill kills `migrate run` and the target's brokers in turn, and Kafka once.
func (s *recordsStage) kill(ctx context.Context) (err error) {
	rounds := 0
	for end := time.Now().Add(s.killFor); time.Now().Before(end); rounds++ {
		// The first kills hit the creation of the topics and the first copy.
		if err := idle(ctx, min(time.Duration(rounds+1)*400*time.Millisecond, 2*time.Second)); err != nil {
			return err
		}
		if err := s.checkFollower(); err != nil {
			return err
		}
		s.follower.Kill()
		if s.follower, err = s.follow(accessTopics); err != nil {
			return err
		}
		if err := errors.Join(idle(ctx, time.Second), s.killBroker(ctx, rounds%3, 2*time.Second)); err != nil {
			return err
		}
	}
	if rounds > 0 {
		err = s.killKafka(ctx)
		s.logf("killed `migrate run` and a broker %d times each, and Kafka once", rounds)
	}
	return err
}

func (s *recordsStage) checkFollower() error {
	if s.follower.Running() {
		return nil
	}
	output, _ := os.ReadFile(s.File(accessTopics[0] + "-run.log")) // only for the message
	return fmt.Errorf("`migrate run` ended (%v): %s", s.follower.Cmd.ProcessState, rig.LastLine(string(output)))
}

func (s *recordsStage) verifyUnderLoad(ctx context.Context) error {
	more, err := s.read(ctx, s.source, "consume", "lagging", "1234", plainTopic, transactionalTopic)
	if err != nil {
		return err
	}
	s.consumed = append(s.consumed, more...)
	if _, err := s.read(ctx, s.source, "consume", "current", "3000", trimmedTopic, compactedTopic); err != nil {
		return err
	}
	if err := s.trim(ctx, 1501); err != nil { // the first copy has passed this offset
		return err
	}
	output, err := s.migrate(ctx, accessTopics, "verify")
	s.logf("verify under load: %s", rig.LastLine(output))
	return errors.Join(err, s.checkFollower())
}

func (s *recordsStage) cutOver(ctx context.Context) error {
	if _, err := s.migrate(ctx, accessTopics, "cutover", "--fence"); err != nil {
		return err
	}
	output, err := s.migrate(ctx, accessTopics, "verify")
	s.logf("cut over with --fence; verify: %s", rig.LastLine(output))
	return err
}

// compareRecords has librdkafka read both sides, and resumes the lagging group in the target.
func (s *recordsStage) compareRecords(ctx context.Context) error {
	var sides [2][]string
	for i, from := range []side{s.source, s.target} {
		lines, err := s.read(ctx, from, append([]string{"dump"}, accessTopics...)...)
		if err != nil {
			return err
		}
		sides[i] = lastOfKeys(lines, compactedTopic)
		s.logf("librdkafka read %d records from %s; %d remain with the last of each compacted key", len(lines),
			from.name, len(sides[i]))
	}
	if err := sameLines("librdkafka", sides[0], sides[1]); err != nil {
		return err
	}
	rest, err := s.read(ctx, s.target, "consume", "lagging", "0", plainTopic, transactionalTopic)
	if err != nil {
		return err
	}
	all := slices.DeleteFunc(sides[0], func(line string) bool {
		return !strings.HasPrefix(line, plainTopic+" ") && !strings.HasPrefix(line, transactionalTopic+" ")
	})
	if err := sameLines("the lagging group", all, slices.Concat(s.consumed, rest)); err != nil {
		return err
	}
	s.logf("the lagging group read %d records in Kafka and the other %d in Troupe, each once", len(s.consumed), len(rest))
	return nil
}

// checkWrites checks that only the target accepts the application's writes, and that a write to the
// source by a super user is reported.
func (s *recordsStage) checkWrites(ctx context.Context) error {
	if err := s.produceLines(ctx, s.source, plainTopic, 0, 1); !errors.Is(err, kerr.TopicAuthorizationFailed) {
		return fmt.Errorf("a write to the fenced topic returned %v", err)
	}
	if err := errors.Join(s.produceLines(ctx, s.target, plainTopic, 0, 100), s.checkFollower()); err != nil {
		return err
	}
	late := &kgo.Record{Topic: plainTopic, Partition: 1, Value: []byte("late")}
	if err := s.asSuperUser(func(c *kgo.Client) error { return c.ProduceSync(ctx, late).FirstErr() }); err != nil {
		return err
	}
	select {
	case <-s.follower.Exited():
	case <-time.After(time.Minute):
		return errors.New("`migrate run` did not report a write to the source after the cut-over")
	}
	report := s.checkFollower().Error()
	if s.follower.Cmd.ProcessState.Success() || !strings.Contains(report, fmt.Sprint(late.Offset)) {
		return fmt.Errorf("after a late write at offset %d: %s", late.Offset, report)
	}
	s.logf("the fence rejects the application's writes; after a super user's, %s", report)
	return nil
}
