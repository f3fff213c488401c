package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"strings"

	"github.com/twmb/franz-go/pkg/kgo"
)

// These names match clients/java/Visits.java.
const (
	streamsInput     = "access-log"
	streamsID        = "visits"
	streamsChangelog = streamsID + "-counts-changelog"
)

// restoreStreams has Kafka Streams aggregate half of the access log. After the changelog has been
// compacted, the brokers killed and the state directory deleted, it aggregates the other half.
func restoreStreams(ctx context.Context, t *trial) (string, error) {
	lines, err := readAccessLog(t.dirs)
	if err != nil {
		return "", err
	}
	if err := t.cluster.createTopics(ctx, []string{streamsInput}, 3, nil); err != nil {
		return "", err
	}
	err = writeProperties(t.file("streams.properties"), map[string]string{
		"bootstrap.servers":          t.cluster.bootstrap(),
		"application.id":             streamsID,
		"state.dir":                  t.file("state"),
		"replication.factor":         fmt.Sprint(brokerCount),
		"commit.interval.ms":         "500",
		"statestore.cache.max.bytes": "0", // Every update reaches the changelog.
	}, "topic.")
	if err != nil {
		return "", err
	}
	want := map[string]int{}
	if _, err := t.aggregate(ctx, "first", lines[:len(lines)/2], want); err != nil {
		return "", fmt.Errorf("first run: %w", err)
	}
	changelog, ends, err := t.cluster.awaitCompacted(ctx, streamsChangelog)
	if err != nil {
		return "", err
	}
	t.logf("the changelog was compacted from %d to %d records", sum(ends), changelog.len())
	if err := errors.Join(t.killEachBroker(ctx), os.RemoveAll(t.file("state"))); err != nil {
		return "", err
	}
	restored, err := t.aggregate(ctx, "second", lines[len(lines)/2:], want)
	if err != nil {
		return "", fmt.Errorf("second run: %w", err)
	}
	if restored < changelog.len() || restored >= len(lines)/2 {
		return "", fmt.Errorf("%d records were restored, but the compacted changelog has %d", restored, changelog.len())
	}
	return fmt.Sprintf("restored %d records (compacted from %d); all %d counts are correct",
		restored, len(lines)/2, len(want)), nil
}

// aggregate writes lines to the input and runs the application until it has processed them. It
// applies them to want, compares that with the store, and returns the number of restored records.
func (t *trial) aggregate(ctx context.Context, run string, lines []logLine, want map[string]int) (restored int, err error) {
	var records []*kgo.Record
	for _, line := range lines {
		records = append(records, &kgo.Record{Topic: streamsInput, Key: []byte(line.address), Value: []byte(line.text)})
		want[line.address]++
		if line.notFound() {
			delete(want, line.address)
		}
	}
	if err := t.cluster.produce(ctx, records); err != nil {
		return 0, err
	}
	ends, err := t.cluster.endOffsets(ctx, streamsInput)
	if err != nil {
		return 0, err
	}
	app, err := t.startProgram("streams-"+run, "streams", "Visits", t.file("streams.properties"))
	if err != nil {
		return 0, err
	}
	err = app.await(ctx, t.timeout, func(ctx context.Context) error {
		return t.cluster.checkCommitted(ctx, streamsID, streamsInput, ends)
	})
	if err != nil {
		return 0, err
	}
	if _, err := fmt.Fprintln(app.stdin); err != nil {
		return 0, err
	}
	if err := app.wait(ctx, t.timeout); err != nil {
		return 0, err
	}
	got := map[string]int{}
	for line := range strings.Lines(app.output()) {
		var address string
		var n int
		if _, err := fmt.Sscanf(line, "restored %d", &n); err == nil {
			restored += n
		} else if _, err := fmt.Sscanf(line, "count %s %d", &address, &n); err == nil {
			got[address] = n
		}
	}
	return restored, compareTables(got, want)
}
