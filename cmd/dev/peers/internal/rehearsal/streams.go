package rehearsal

import (
	"context"
	_ "embed"
	"errors"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"slices"
	"strconv"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"troupe/cmd/dev/peers/internal/rig"
	"troupe/cmd/internal/launch"
)

//go:embed rehearsal_counts.java
var countsProgram []byte

// countsStage is a stage with a Kafka Streams job. The names of its topics begin with its id.
type countsStage struct {
	*rehearsal
	id       string // application.id
	protocol string // group.protocol
}

func (r countsStage) input() string  { return r.id + "-input" }
func (r countsStage) output() string { return r.id + "-output" }

// moveStreams moves an exactly-once Kafka Streams job that has unprocessed input. In the target, it
// starts without local state, so it restores its store from the copied changelog.
func (r countsStage) moveStreams(ctx context.Context) error {
	const beforeStart, beforeStop, beforeCutover = 3000, 6000, 7500 // lines of input
	topics := []string{r.input(), r.output(), r.id + "-counts-changelog", r.id + "-addresses-repartition"}
	err := errors.Join(r.createSourceTopic(ctx, r.input(), 2), r.createSourceTopic(ctx, r.output(), 2),
		os.WriteFile(r.File("Counts.java"), countsProgram, 0o600),
		r.produceLines(ctx, r.source, r.input(), 0, beforeStart))
	if err != nil {
		return err
	}
	var follower *launch.Process
	err = r.withCounts(r.source, func(job *launch.Process) (err error) {
		if _, err := r.readCounts(ctx, r.source, job, 1); err != nil { // by then, it has created its topics
			return err
		}
		if follower, err = r.follow(topics); err != nil {
			return err
		}
		for next := beforeStart; next < beforeStop && err == nil; next += 250 {
			err = errors.Join(idle(ctx, 300*time.Millisecond), r.produceLines(ctx, r.source, r.input(), next, 250))
		}
		return err
	})
	if follower != nil {
		defer follower.Kill()
	}
	if err = errors.Join(err, r.produceLines(ctx, r.source, r.input(), beforeStop, beforeCutover-beforeStop)); err != nil {
		return err
	}
	if _, err := r.migrate(ctx, topics, "cutover", "--fence"); err != nil {
		return err
	}
	if err := r.produceLines(ctx, r.target, r.input(), beforeCutover, len(r.lines)-beforeCutover); err != nil {
		return err
	}
	return r.checkCounts(ctx)
}

func (r countsStage) checkCounts(ctx context.Context) error {
	err := r.withCounts(r.target, func(job *launch.Process) error {
		_, err := r.readCounts(ctx, r.target, job, len(r.lines))
		return err
	})
	if err != nil {
		return err
	}
	before, err := r.readCounts(ctx, r.source, nil, 0)
	if err != nil {
		return err
	}
	got, err := r.readCounts(ctx, r.target, nil, 0)
	want, inKafka := map[string]int{}, 0
	for _, line := range r.lines {
		want[string(line.Client)]++
	}
	for _, n := range before {
		inKafka += n
	}
	if err != nil || !maps.Equal(got, want) {
		return errors.Join(errors.New("the job's counts differ from the access log's"), err)
	}
	r.logf("the job counted %d requests in Kafka and %d in Troupe; the counts of all %d addresses are exact",
		inKafka, len(r.lines)-inKafka, len(want))
	return nil
}

// withCounts runs the Streams job while it calls do.
func (r countsStage) withCounts(on side, do func(job *launch.Process) error) error {
	command := exec.Command("java", slices.Concat(quickJVM, []string{
		"-cp", r.jars, r.File("Counts.java"), on.javaFile(application), on.prefix + "-state", r.id, r.protocol,
	})...)
	input, err := command.StdinPipe()
	if err != nil {
		return err
	}
	job, err := launch.Start(command, on.prefix+"-"+r.id+".log")
	if err != nil {
		return err
	}
	defer job.Kill()
	if err := errors.Join(do(job), input.Close()); err != nil {
		return err
	}
	select {
	case <-job.Exited():
		return nil
	case <-time.After(rig.ClientTimeout):
		return errors.New("the Streams job does not stop")
	}
}

// readCounts reads n committed records of a running job's output, or all of them if job is nil. It
// fails unless each key counts up from 1, so a request that is counted twice or lost is noticed.
func (r countsStage) readCounts(ctx context.Context, from side, job *launch.Process, n int) (map[string]int, error) {
	const quiet = 2 * time.Second // after which a stopped job's output has been read
	c, err := from.client(kgo.ConsumeTopics(r.output()), kgo.FetchIsolationLevel(kgo.ReadCommitted()),
		kgo.FetchMaxWait(200*time.Millisecond))
	if err != nil {
		return nil, err
	}
	defer c.Close()
	counts, total := map[string]int{}, 0
	for deadline := time.Now().Add(rig.ClientTimeout); job == nil || total < n; {
		if time.Now().After(deadline) || ctx.Err() != nil || job != nil && !job.Running() {
			return nil, fmt.Errorf("the job wrote only %d counts to %s", total, from.name)
		}
		poll, cancel := context.WithTimeout(ctx, quiet)
		records := c.PollFetches(poll).Records()
		cancel()
		if job == nil && len(records) == 0 && total > 0 {
			break
		}
		for _, record := range records {
			key := string(record.Key)
			if counts[key]++; string(record.Value) != strconv.Itoa(counts[key]) {
				return nil, fmt.Errorf("%s has the count %s for %s at offset %d, want %d", from.name, record.Value, key,
					record.Offset, counts[key])
			}
			total++
		}
	}
	return counts, nil
}
