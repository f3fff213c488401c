package main

import (
	"context"
	"fmt"
	"maps"
	"strings"

	"github.com/twmb/franz-go/pkg/kgo"

	"troupe/cmd/internal/launch"
)

// These names match clients/java/Visits.java.
const (
	streamsInput     = "access-log"
	streamsID        = "visits"
	streamsChangelog = streamsID + "-counts-changelog"
)

const (
	// streamsTasks is the number of partitions of the input.
	streamsTasks = 3
	// oldStreamsVersion is from the first line of releases with streams groups. It matches the
	// Makefile.
	oldStreamsVersion = "4.2.1"
	onlyInstance      = "only"
)

// visits is a configuration of clients/java/Visits.java.
type visits struct {
	version     string
	protocol    groupProtocol
	exactlyOnce bool
}

var (
	classicVisits  = visits{version: launch.KafkaVersion, protocol: classicProtocol}
	groupVisits    = visits{version: launch.KafkaVersion, protocol: streamsProtocol, exactlyOnce: true}
	oldGroupVisits = visits{version: oldStreamsVersion, protocol: streamsProtocol, exactlyOnce: true}
)

// visitsJob feeds the access log to instances of Visits, and knows the counts that they must have.
type visitsJob struct {
	*trial
	visits
	lines   []logLine
	written int            // the number of lines in the input
	want    map[string]int // the counts after those lines
}

func (v visits) newJob(t *trial) (*visitsJob, error) {
	lines, err := readAccessLog(t.dirs)
	return &visitsJob{trial: t, visits: v, lines: lines, want: map[string]int{}}, err
}

func (j *visitsJob) createInput(ctx context.Context) error {
	return j.cluster.createTopics(ctx, []string{streamsInput}, streamsTasks, nil)
}

// write appends the next n lines to the input.
func (j *visitsJob) write(ctx context.Context, n int) error {
	var records []*kgo.Record
	for _, line := range j.lines[j.written:][:n] {
		records = append(records, &kgo.Record{Topic: streamsInput, Key: []byte(line.address), Value: []byte(line.text)})
		j.want[line.address]++
		if line.notFound() {
			delete(j.want, line.address)
		}
	}
	j.written += n
	return j.cluster.produce(ctx, records)
}

// instance is a run of Visits.
type instance struct{ *program }

func (j *visitsJob) stateDir(name string) string { return j.file("state-" + name) }

// start starts an instance, with further properties. Its runs share a state directory.
func (j *visitsJob) start(name, run string, extra map[string]string) (instance, error) {
	properties := map[string]string{
		"bootstrap.servers":          j.cluster.bootstrap(),
		"application.id":             streamsID,
		"group.protocol":             string(j.protocol),
		"state.dir":                  j.stateDir(name),
		"replication.factor":         fmt.Sprint(j.cluster.layout.size()),
		"commit.interval.ms":         "500",
		"statestore.cache.max.bytes": "0", // Every update reaches the changelog.
	}
	if j.exactlyOnce {
		properties["processing.guarantee"] = "exactly_once_v2"
	}
	maps.Copy(properties, extra)
	file := j.file(name + ".properties")
	if err := writeProperties(file, properties, "topic."); err != nil {
		return instance{}, err
	}
	p, err := j.startCommand(name+"-"+run, j.javaCommand("streams-"+j.version, "Visits", file))
	return instance{p}, err
}

// awaitProcessed waits until the group has committed the whole input. It fails if app exits.
func (j *visitsJob) awaitProcessed(ctx context.Context, app instance) error {
	ends, err := j.cluster.endOffsets(ctx, streamsInput)
	if err != nil {
		return err
	}
	return app.await(ctx, j.timeout, func(ctx context.Context) error {
		return j.cluster.checkCommitted(ctx, streamsID, streamsInput, ends)
	})
}

// finish stops the only instance once it has processed the input, and checks its store.
func (j *visitsJob) finish(ctx context.Context, app instance) error {
	if err := j.awaitProcessed(ctx, app); err != nil {
		return err
	}
	if err := j.cluster.checkProtocol(ctx, streamsID, j.protocol); err != nil {
		return err
	}
	if err := j.stop(ctx, "dump", app); err != nil {
		return err
	}
	return compareTables(parseCounts(app.output()), j.want)
}

// stop gives instances their last command at the same time, and waits for them to exit.
func (j *visitsJob) stop(ctx context.Context, command string, apps ...instance) error {
	for _, app := range apps {
		if _, err := fmt.Fprintln(app.stdin, command); err != nil {
			return err
		}
	}
	for _, app := range apps {
		if err := app.succeed(ctx, j.timeout); err != nil {
			return err
		}
	}
	return nil
}

// restored returns the number of records that the instance has restored into active tasks.
func (app instance) restored() (total int) {
	for line := range strings.Lines(app.output()) {
		var n int
		if _, err := fmt.Sscanf(line, "restored %d", &n); err == nil {
			total += n
		}
	}
	return total
}

// parseCounts returns the lines "count ADDRESS N" of a text as a table.
func parseCounts(text string) map[string]int {
	counts := map[string]int{}
	for line := range strings.Lines(text) {
		var address string
		var n int
		if _, err := fmt.Sscanf(line, "count %s %d", &address, &n); err == nil {
			counts[address] = n
		}
	}
	return counts
}
