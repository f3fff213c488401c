package main

import (
	"bytes"
	"io"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// fetchFrame returns a Fetch request for the given offset, or for no partition.
func fetchFrame(clientID string, version int16, offsets ...int64) []byte {
	fetch := &kmsg.FetchRequest{Version: version}
	for _, offset := range offsets {
		fetch.Topics = append(fetch.Topics, kmsg.FetchRequestTopic{
			Topic: idleTopic, Partitions: []kmsg.FetchRequestTopicPartition{{FetchOffset: offset}},
		})
	}
	return kmsg.NewRequestFormatter(kmsg.FormatterClientID(clientID)).AppendRequest(nil, fetch, 1)
}

func TestFetchMonitorFollowsEachClient(t *testing.T) {
	metadata := kmsg.NewRequestFormatter(kmsg.FormatterClientID("a")).AppendRequest(nil, &kmsg.MetadataRequest{}, 1)
	requests := slices.Concat(fetchFrame("a", 4, 0), fetchFrame("b", 16, 1<<53), fetchFrame("a", 4, 7), metadata,
		fetchFrame("b", 16), fetchFrame("b", 16), fetchFrame("a", 4, 7), fetchFrame("c", 16))
	var m fetchMonitor
	var copied bytes.Buffer
	if err := m.copyRequests(&copied, bytes.NewReader(requests)); err != io.EOF || !bytes.Equal(copied.Bytes(), requests) {
		t.Fatalf("copyRequests() = %v after %d of %d bytes", err, copied.Len(), len(requests))
	}
	for id, want := range map[string]fetchPosition{"a": {offset: 7, requests: 2}, "b": {offset: 1 << 53, requests: 3}} {
		if got, _ := m.position(id); got.offset != want.offset || got.requests != want.requests {
			t.Errorf("client %s: %v, want %d fetches of offset %d", id, got, want.requests, want.offset)
		}
	}
	if got, ok := m.position("c"); ok {
		t.Errorf("client c has requested no partition, but its position is %v", got)
	}
}

func TestSpins(t *testing.T) {
	for interval, want := range map[time.Duration]bool{500 * time.Millisecond: false, 25 * time.Millisecond: true} {
		synctest.Test(t, func(t *testing.T) {
			var m fetchMonitor
			for range idleTime / interval {
				m.observe(fetchFrame("a", 11, 5)[4:])
				<-time.After(interval) // on the fake clock
			}
			if p, _ := m.position("a"); p.spins() != want {
				t.Errorf("%v: spins() = %t, want %t", p, !want, want)
			}
		})
	}
}

func FuzzFetchMonitor(f *testing.F) {
	f.Add(fetchFrame("a", 4, 7)[4:])
	f.Add(fetchFrame("a", 16, 7)[4:])
	f.Fuzz(func(t *testing.T, request []byte) {
		var m fetchMonitor
		m.observe(request)
		for id, p := range m.positions {
			if p.requests != 1 {
				t.Errorf("client %q has %d fetches after one request", id, p.requests)
			}
		}
	})
}
