package main

import (
	"testing"

	"troupe/cmd/troupe/bench"
	"troupe/simulation/testenv"
)

// TestCompactionAfterRestart compacts a small log. The broker is restarted and then gets no writes, so
// this checks that a pass does not depend on entries that are applied but not yet written.
func TestCompactionAfterRestart(t *testing.T) {
	testenv.Long(t)
	if !besideOthers(t) {
		return
	}
	ctx, b, log := t.Context(), benchBroker(t, 1), bench.LargeKeyedLog(1e6, 3000)
	must(t, "", "topic", "create", bench.KeyedTopic, "--partitions", "1", "--broker", b.Gateway)
	if err := log.Write(ctx, b.Kafka); err != nil {
		t.Fatal(err)
	}
	if err := log.WriteMarkers(ctx, b.Kafka); err != nil {
		t.Fatal(err)
	}
	if _, err := b.StopAndStart(ctx); err != nil {
		t.Fatal(err)
	}
	if pass, err := log.TimeCompaction(ctx, b.Kafka, b.PID()); err != nil || pass.PeakResidentBytes == 0 {
		t.Fatalf("got %+v, %v; want the broker's memory", pass, err)
	}
	if got, err := log.Restore(ctx, b.Kafka); err != nil || got.Records != 3000 || log.Records != 10_000 {
		t.Errorf("%d of %d records remain, want 3000 of 10000: %v", got.Records, log.Records, err)
	}
}
