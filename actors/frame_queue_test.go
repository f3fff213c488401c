package actors

import (
	"encoding/binary"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"

	"troupe/partitions"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
	"troupe/partitions/queues"
)

func span(first, next id.Offset) queues.Span { return queues.Span{First: first, Next: next} }

var (
	queueHead = peerRequest{incarnation: 3, number: 0x31, kindNumber: reqQueue}

	sampleQueueRequest = queues.Request{
		Op: queues.OpAcquire, Queue: 0x41, Holder: queues.Holder{Member: 0x42, Session: 0x43},
		Acks: []queues.Ack{
			{Span: span(1, 3), Type: queues.AckAccept, Lock: 0x44},
			{Span: span(5, 6), Type: queues.AckRelease, Lock: 0x45, Delay: time.Second, Reason: "timeout"},
		},
		MaxRecords: 500, MaxBytes: 1 << 20, MinBytes: 0x47, WholeBatches: true, Until: 300 * time.Millisecond,
		Offset: queues.End, Spans: []queues.Span{span(7, 9)}, Detail: true,
	}
	sampleQueueResponse = queues.Answer{
		Term: 4, Acked: true, AckErrs: []error{nil, queues.ErrLockLost},
		Acquired: []queues.Acquired{{Span: span(10, 12), Count: 1}, {Span: span(14, 15), Count: 1000}},
		Batches:  [][]byte{[]byte("one"), []byte("two")}, Lock: 0x46, LockDuration: 30 * time.Second, Ready: 7,
		Redriven: []queues.Span{span(7, 8)},
		Status: &queues.Status{
			Queue: 0x41, Started: true, Start: 1, Next: 2, LogStart: 3, HighWatermark: 4,
			Waiting: 5, Locked: 6, Delayed: 7, Dead: 8,
			Totals: queues.Totals{
				Delivered: 9, Accepted: 10, Released: 11, Expired: 12, Rejected: 13, Exhausted: 14,
				DeadLettered: 15, Trimmed: 16, Redriven: 17,
			},
			Limit: "a limit", Problem: "a problem", Unfinished: []queues.Span{span(1, 2)},
		},
	}
)

func queueFrames(p id.Partition) []namedFrame {
	request := requestFrame(3, p, &queueRequest{req: sampleQueueRequest}, 0)
	setNumber(request, 0x31)
	return []namedFrame{
		{"request 34", request},
		{"answer 34", queueHead.queued(sampleQueueResponse)},
		{"answer 34 refused", queueHead.errorFrame(queues.ErrNotStarted)},
	}
}

func reencodeQueueResponse(q peerRequest, r frameReader) ([]byte, error) {
	a, err := r.queued(len(sampleQueueRequest.Acks))
	return q.queued(a), err
}

func decodeQueued(frame []byte, acks int) (queues.Answer, error) {
	r := frameReader{rest: frame[frameHeader+responseHeader:]}
	return r.queued(acks)
}

func TestQueueFramesKeepEveryField(t *testing.T) {
	// The clocks of the two brokers differ.
	req := sampleQueueRequest
	req.Until += time.Hour
	r := frameReader{rest: appendQueueRequest(nil, &req, time.Hour)}
	got, err := r.queueRequest(time.Minute)
	req.Until = time.Minute + sampleQueueRequest.Until
	if diff := cmp.Diff(req, got); err != nil || diff != "" {
		t.Errorf("request: %v (-sent +received):\n%s", err, diff)
	}

	a, err := decodeQueued(queueHead.queued(sampleQueueResponse), 2)
	if diff := cmp.Diff(sampleQueueResponse, a, cmpopts.EquateErrors()); err != nil || diff != "" {
		t.Errorf("answer: %v (-sent +received):\n%s", err, diff)
	}
}

func TestQueueFramesAreBounded(t *testing.T) {
	req := queues.Request{MaxBytes: 1 << 30, Acks: []queues.Ack{{Reason: strings.Repeat("x", 1<<20)}}}
	encoded := appendQueueRequest(nil, &req, 0)
	r := frameReader{rest: encoded}
	got, err := r.queueRequest(0)
	if err != nil || got.MaxBytes != maxFetchBytes || len(got.Acks[0].Reason) != maxReasonBytes {
		t.Fatalf("got MaxBytes %d in a request of %d bytes, %v", got.MaxBytes, len(encoded), err)
	}

	for name, at := range map[string]int{
		"max bytes": 1 + 3*8 + 4, "acks": queueRequestBytes - 8, "reason": queueRequestBytes - 4 + ackBytes - 4,
		"spans": len(encoded) - 4,
	} {
		r := frameReader{rest: appendQueueRequest(nil, &req, 0)}
		binary.LittleEndian.PutUint32(r.rest[at:], 1<<31-1)
		if _, err := r.queueRequest(0); !errors.Is(err, partitions.ErrMalformed) {
			t.Errorf("request with a huge number for %s: %v", name, err)
		}
	}
	for _, a := range []queues.Answer{
		{AckErrs: make([]error, 3)},
		{Acquired: []queues.Acquired{{Span: span(5, 4)}}},
		{Redriven: []queues.Span{span(-1, 4)}},
	} {
		if _, err := decodeQueued(queueHead.queued(a), 2); !errors.Is(err, partitions.ErrMalformed) {
			t.Errorf("answer %s: %v", fmt.Sprint(a), err)
		}
	}
}

func TestQueueFramesOfKeptRecords(t *testing.T) {
	req := queues.Request{Op: queues.OpReset, Offset: 9, Kept: []queues.Span{span(1, 3)}, Delays: []queues.Delay{{Span: span(1, 3), Count: 2, Until: 7}}}
	encoded := appendQueueRequest(nil, &req, 0)
	r := frameReader{rest: encoded}
	if got, err := r.queueRequest(0); err != nil || !cmp.Equal(req, got) || encoded[0] != 0xc7 {
		t.Errorf("got %+v and %v from %x", got, err, encoded)
	}

	kept := queues.Range{Span: span(1, 3), Phase: queues.Dead, Cause: queues.Exhausted, Count: 12, Until: 7, Reason: "x"}
	sent := queues.Answer{Status: new(queues.Status)}
	plain := queueHead.queued(sent)
	sent.Status.Kept, sent.Status.KeptSpans, sent.Kept = 2, req.Kept, []queues.Range{kept}
	sent.Status.Delays = req.Delays
	frame := queueHead.queued(sent)
	const one, three = "0100000000000000", "0300000000000000"
	want := "02" + "0200000000000000" + "01000000" + one + three +
		"01000000" + one + three + "0c00" + "02" + "0700000000000000" + "01000000" + "78" +
		"01000000" + one + three + "0200" + "0700000000000000"
	got, err := decodeQueued(frame, 0)
	if err != nil || !cmp.Equal(sent, got, cmpopts.EquateComparable(kept)) || fmt.Sprintf("%x", frame[len(plain):]) != want {
		t.Errorf("got %+v and %v from %x", got, err, frame)
	}
	for level, want := range map[id.Level]int{catalog.SafeDefaults - 1: 0, catalog.SafeDefaults: 1} {
		head := queueHead
		head.level = level
		got, err := decodeQueued(head.queued(queues.Answer{Status: &queues.Status{Delays: req.Delays}}), 0)
		if err != nil || len(got.Status.Delays) != want {
			t.Errorf("only delays, at level %d: got %+v and %v", level, got.Status, err)
		}
	}
	sent.Kept[0].Next += queues.MaxListedKept
	if _, err := decodeQueued(queueHead.queued(sent), 0); !errors.Is(err, partitions.ErrMalformed) {
		t.Errorf("too many kept records: %v", err)
	}
}

func TestQueueFrameOfASuspect(t *testing.T) {
	sent := queues.Answer{Acquired: []queues.Acquired{{Span: span(4, 5), Count: 5}}}
	plain := queueHead.queued(sent)
	sent.Suspect = true
	frame := queueHead.queued(sent)
	if got, err := decodeQueued(frame, 0); err != nil || !got.Suspect || string(frame[len(plain):]) != "\x01" {
		t.Errorf("got %+v and %v from %x", got, err, frame)
	}
}
