package workload

import (
	"testing"
	"time"

	"troupe/gateway/troupetest"
)

func TestStream(t *testing.T) {
	seeds := []string{troupetest.Start(t).KafkaAddr()}
	s := open(t, seeds, "follow-3").(*Stream)
	s.MaxBytes = 1e6
	if r, err := s.Run(t.Context(), time.Hour); err != nil || r.Records != 1000 {
		t.Fatalf("Run() = %+v, %v; want 1 MB", r, err)
	}
	for i := range 3 {
		if got := s.consumers[i].received.Load(); got != s.sent {
			t.Errorf("group %d received %d of %d records", i, got, s.sent)
		}
	}

	s.rate, s.Ledger = 2.5e6, new(Ledger)
	if r, err := s.Run(t.Context(), 20*time.Millisecond); err != nil || r.Records != 50 {
		t.Fatalf("Run() = %+v, %v; want 50 records", r, err)
	}
	r, err := s.run(t.Context(), func(began time.Time) { s.send(1, began.Add(-time.Minute)) })
	if err != nil || r.P50 < time.Minute {
		t.Errorf("a record that was due a minute ago: %+v, %v", r, err)
	}

	topic := Topic{Name: s.topic, Partitions: s.Partitions}
	if n, err := s.Ledger.Verify(t.Context(), seeds, topic); n != 51 || err != nil {
		t.Errorf("Verify() = %d, %v; want 51", n, err)
	}
	for name, at := range map[string]position{"changed": {0, 0}, "missing": {0, s.sent}} {
		s.Ledger.checksums[at] = 0
		if _, err := s.Ledger.Verify(t.Context(), seeds, topic); err == nil {
			t.Errorf("Verify accepted a %s record", name)
		}
		delete(s.Ledger.checksums, at)
	}

	intrude(t, seeds, s.topic, nil)
	if _, err := s.Run(t.Context(), shortRun); err == nil {
		t.Error("Run accepted a record that was never sent")
	}
}
