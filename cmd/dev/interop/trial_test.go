package main

import (
	"context"
	"fmt"
	"io"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"
)

// fakeClient answers each send with the events that respond returns.
func fakeClient(ctx context.Context, s *session, respond func(key int) []string) {
	for {
		select {
		case command := <-s.commands:
			var producer, key, size int
			if _, err := fmt.Sscanf(command, "send %d %d %d", &producer, &key, &size); err != nil {
				panic(err)
			}
			for _, event := range respond(key) {
				if err := inspect(s, func(h *history) error { return h.apply(event) }); err != nil {
					panic(err)
				}
			}
		case <-ctx.Done():
			return
		}
	}
}

func TestStalls(t *testing.T) {
	const sentBefore = 10
	ack := func(key int) string { return fmt.Sprint("ack ", key) }
	record := func(partition, key int) string { return fmt.Sprintf("record 0 %d %d %d", partition, key, key) }
	for _, tc := range []struct {
		name    string
		respond func(key int) []string
		stalls  bool
	}{
		{"healthy", func(key int) []string { return []string{ack(key), record(key%2, key)} }, false},
		{"silent", func(int) []string { return nil }, true},
		{"produces only", func(key int) []string { return []string{ack(key)} }, true},
		{"reads one partition", func(key int) []string { return []string{ack(key), record(0, key)} }, true},
		{"rereads old records", func(key int) []string { return []string{ack(key), record(key%2, key%sentBefore)} }, true},
		{"never acknowledges", func(key int) []string { return []string{record(key%2, key)} }, true},
	} {
		t.Run(tc.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s := newSession(client{name: tc.name})
				go fakeClient(t.Context(), s, tc.respond)
				go s.sendSteadily(t.Context())
				s.send(1, sentBefore, 1)
				s.setSteady(true)
				tr := &trial{options: options{timeout: time.Minute, out: io.Discard}, sessions: []*session{s}, partitions: 2}
				tr.awaitProgress(t.Context(), "progress")
				s.setSteady(false)
				tr.awaitHistory(t.Context(), "acknowledgements", (*history).checkResolved)
				if got := s.failed(); (got != nil) != tc.stalls || got != nil && got.verdict != stalled {
					t.Errorf("failure = %v, want a stall: %t", got, tc.stalls)
				}
			})
		})
	}
}

func TestClientThatExitsHasDied(t *testing.T) {
	s := newSession(client{})
	stop, err := s.start(t.Context(), []string{"true"}, filepath.Join(t.TempDir(), "client.log"))
	if err != nil {
		t.Fatal(err)
	}
	defer stop()
	s.await(t.Context(), time.Minute, "exit", func() error { return io.ErrNoProgress })
	if got := s.failed(); got.verdict != died {
		t.Errorf("failure = %v, want %q", got, died)
	}
}
