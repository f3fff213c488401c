package actors

import (
	"bytes"
	"encoding/hex"
	"errors"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"troupe/actors/internal/beats"
	"troupe/actors/internal/capacity"
	"troupe/actors/internal/demotion"
	"troupe/partitions"
	"troupe/partitions/catalog"
	"troupe/partitions/groups"
	"troupe/partitions/id"
	"troupe/partitions/replica"
)

var update = flag.Bool("update", false, "write testdata/frames.txt anew")

// heartbeat is an encoded Raft message. Package partitions pins its bytes.
const heartbeat = "010300" + "0100000000000000" + "0200000000000000" + "0600000000000000" + "0500000000000000" + "0700000000000000" +
	"0600000000000000" + "0400000000000000" + "0a000000" + "7265616420696e646578" + "00000000" + "00000000"

type namedFrame struct {
	name  string
	bytes []byte
}

// messages decodes a frame of messages. If one does not parse, it returns its error and those
// before it. Their entries share the frame's memory.
func (r *frameReader) messages() ([]carriedMessage, error) {
	var all []carriedMessage
	for len(r.rest) > 0 {
		p := r.partition()
		bytes := r.bytes()
		if r.short {
			return all, r.malformed("messages")
		}
		m, err := replica.ParseMessage(bytes)
		if err != nil {
			return all, fmt.Errorf("message to %v: %w", p, err)
		}
		all = append(all, carriedMessage{partition: p, message: m})
	}
	return all, nil
}

// sampleFrames returns a frame of every kind, including every request and response.
func sampleFrames(t testing.TB) []namedFrame {
	b, err := hex.DecodeString(heartbeat)
	if err != nil {
		t.Fatal(err)
	}
	m, err := replica.ParseMessage(b)
	if err != nil {
		t.Fatal(err)
	}
	p := id.Partition{Topic: 0x0102030405060708, Number: 0x11121314}
	one := carriedMessage{p, m}
	all := []namedFrame{
		{"messages", one.appendTo(one.appendTo(startFrame(frameMessages, 0)))},
		{"cancel", cancelFrame(0x2122)},
		{"leaders", leadersFrame([]led{{p, 5}, {id.Partition{Topic: 16}, 9}})},
		{"lost", lostFrame([]id.Replica{5, 6})},
		{"health", healthFrame([]string{"topic t, partition 0: quarantined", "the disk is full"})},
		{"full", startFrame(frameFull, 0)},
		{"clock", clockFrame(0x0102030405060708)},
		{"usage", usageFrame(partitions.Usage{DiskFree: 1, DiskTotal: 2, DiskReserve: 3, UnderReplicated: 4})},
		{"leader changes", leaderChangesFrame(sampleChanges(ledFormat,
			[]led{{id.Partition{Topic: 16}, 9}, {id.Partition{Topic: 17}, 1}, {p, 5}},
			[]led{{id.Partition{Topic: 16}, 9}, {p, 6}}))},
		{"capacity changes", capacityChangesFrame(&capacity.Report{Measured: true, FileSystem: 1, Free: 2, CopyRate: 3},
			sampleChanges(capacityFormat, nil, []capacity.Replica{{ID: 4, Partition: p, Bytes: 5, WriteRate: 6}}))},
		{"resend", resendFrame(frameLeaderChanges)},
		{"limits", limitsFrame([]partitions.LimitUsage{
			{Limit: partitions.LimitGroupMembers, Partition: id.Partition{Topic: 2, Number: 3}, Group: "g", Used: 4, Max: 5},
		})},
		{"ping", pingFrame(pingStamp{1, 2}, &demotion.Report{
			Uptime: 3, Write: 4 * time.Microsecond, Cause: partitions.DemotedSlow, LinkSince: 5, DiskSince: 6,
			Peers: []demotion.Peer{
				{Node: 7, RoundTrip: 8 * time.Microsecond, Heard: true, Reached: true}, {Node: 9, Heard: true, Behind: true, Via: 7},
			},
		})},
		{"ping with startup", pingFrame(pingStamp{1, 2}, &demotion.Report{
			Startup: partitions.Startup{Readiness: partitions.FullyReady, Delayed: true},
		})},
		{"beat", beatFrame(&beats.Beat{
			Incarnation: 1, Clock: 2, Heard: 3, Echo: 4, Received: 5, Missing: true, First: 6, More: true, Pace: 9,
			Notices: []beats.Notice{{Partition: p, Term: 7, Round: 8}},
		})},
		{"pong", pongFrame(pingStamp{1, 2})},
		{"piece", chunk{number: 7, size: 100, at: 90, bytes: []byte("ten bytes.")}.frame()},
		{"bulk chunk", chunk{number: 7, size: 100, at: 90, bytes: []byte("ten bytes.")}.bulkFrame()},
		{"barrier", barrier{1, bulkConnection, 2}.frame(frameBarrier)},
		{"receipt", barrier{1, mainConnection, 2}.frame(frameReceipt)},
	}
	requests := []forwarded{
		&produceRequest{Produce: partitions.Produce{Batch: []byte("a batch"), Acks: partitions.AcksQuorum, ExpectEnd: partitions.NoExpectation}},
		&fetchRequest{Fetch: partitions.Fetch{Offset: 5, MaxBytes: 1000, Until: 300 * time.Millisecond}},
		offsetsKind.newCall(partitions.ListOffsets{At: partitions.OffsetAtTime, Time: 77}, nil),
		deleteKind.newCall(partitions.DeleteRecords{Before: partitions.EverythingSoFar}, nil),
		&describeRequest{}, &stateRequest{}, &entriesRequest{lo: 5, hi: 9},
		&digestRequest{lo: 5, hi: 9, maxBytes: 1000},
		&coordinatorCall[groups.Request, groups.Answer]{
			kind: &groupKind, req: &groups.Leave{Group: "g", Members: []groups.Leaving{{Member: "m"}}},
		},
		&transferRequest{to: 5}, &clientsRequest{query: []byte("query")},
		&boundsRequest{digest: 0x41},
	}
	for _, q := range requests {
		frame := requestFrame(3, p, q, 0)
		setNumber(frame, 0x31)
		all = append(all, namedFrame{fmt.Sprintf("request %d", q.kindNumber()), frame})
	}
	epochEnd := requestFrame(3, p, offsetsKind.newCall(partitions.ListOffsets{At: partitions.OffsetEpochEnd, Epoch: 7}, nil), 0)
	setNumber(epochEnd, 0x31)
	linked := requestFrame(3, p, &produceRequest{Produce: partitions.Produce{
		Batch: []byte("a batch"), Acks: partitions.AcksQuorum, ExpectEnd: partitions.NoExpectation, AnySequence: true,
		Link: partitions.Link{Stream: partitions.StreamID{Number: 0x41}, Number: 0x43, After: 0x42},
	}}, 0)
	setNumber(linked, 0x31)
	all = append(all, namedFrame{"request 12", linked})
	restoring := requestFrame(3, p, &produceRequest{Produce: partitions.Produce{
		Batch: []byte("a batch"), Acks: partitions.AcksQuorum, ExpectEnd: 0x41, Restore: partitions.Restore{Next: 0x42},
	}}, 0)
	setNumber(restoring, 0x31)
	all = append(all, namedFrame{"request 13", restoring})
	q := peerRequest{incarnation: 3, number: 0x31}
	head := func(what byte) peerRequest { q.kindNumber = what; return q }
	result := catalog.Result{Err: catalog.ErrTopicExists, Topic: &catalog.Topic{ID: 16, Name: "orders"}, First: 2, Count: 3, Version: 4}
	status := partitions.Status{
		Partition: p, Replica: 1, Role: partitions.RoleLeader, Term: 2, Node: 3, Leader: 4, LeaderNode: 5, Ready: true, LogStart: 6,
		HighWatermark: 7, Applied: 8, First: 5, Last: 9, Parked: 10, Uncommitted: 11, Producers: 12, Log: partitions.LogSize{Bytes: 13, Segments: 14},
		Voters: []partitions.Placed{{Replica: 1, Node: 3}, {Replica: 2, Node: 4}}, Learners: []partitions.Placed{{Replica: 3, Node: 5}},
		Joint: true, Incoming: []partitions.Placed{{Replica: 1, Node: 3}}, Outgoing: []partitions.Placed{{Replica: 2, Node: 4}},
		LastTerm: 29, Forgotten: true, Assignment: 15, Settled: true, Problem: "none",
		Peers:  []partitions.PeerStatus{{Placed: partitions.Placed{Replica: 2, Node: 4}, Learner: true, Match: 16, Active: true, State: "probe", Next: 17}},
		Counts: partitions.Counts{Batches: 17, Records: 18, Bytes: 19, Duplicates: 20, Fetches: 21, TailFetches: 22, Checkpoints: 23, Elections: 24, SnapshotsSent: 25, SnapshotsInstalled: 26, Reconfigurations: 27, Strays: 28},
	}
	bounds := &partitions.RangeError{Err: partitions.ErrOffsetOutOfRange, Asked: 1, LogStart: 2, LogEnd: 3}
	elsewhere := fmt.Errorf("t16/0: %w", &partitions.NotLeaderError{Leader: 8, Term: 9})
	compact := requestFrame(3, p, &compactRequest{}, 0)
	setNumber(compact, 0x31)
	repair := requestFrame(3, p, tierRepairKind.newCall(partitions.TierRepair{ID: 7, Action: partitions.TierAdopt, Bucket: "b"}, nil), 0)
	setNumber(repair, 0x31)
	repaired := partitions.TierRepairAnswer{Term: 4, Done: true, Changes: "c", Problem: "p"}
	inspect := requestFrame(3, p, &describeRequest{replica: 7, inspect: true}, 0)
	setNumber(inspect, 0x31)
	return append(slices.Concat(all, compactedFrames(p), transactionFrames(p), transactionalProduceFrames(p), queueFrames(p), schemaFrames(), scheduleFrames(p), keyFrames(p)),
		namedFrame{"answer 1", head(reqProduce).produced(partitions.ProduceAnswer{Base: 1, AppendTime: -1, LogStart: 2, HighWatermark: 3, Term: 4, Duplicate: true})},
		namedFrame{"answer 1 of the catalog", head(reqProduce).produced(partitions.ProduceAnswer{Base: 1, Result: result})},
		namedFrame{"answer 1 refused", head(reqProduce).errorFrame(elsewhere)},
		namedFrame{"answer 2", head(reqFetch).fetched(partitions.FetchAnswer{Batches: [][]byte{[]byte("one"), []byte("two")}, LogStart: 1, HighWatermark: 2, Term: 3})},
		namedFrame{"answer 2 in a gap", head(reqFetch).fetched(partitions.FetchAnswer{Skip: 4, LogStart: 1, HighWatermark: 4, Term: 3})},
		namedFrame{"answer 2 from quarantine", head(reqFetch).fetched(partitions.FetchAnswer{Err: fmt.Errorf("%w: %w", partitions.ErrDamaged, bounds), Verified: true})},
		namedFrame{"answer 3", encodeOffsets(head(reqOffsets), partitions.OffsetAnswer{Offset: 1, Time: -1, LogStart: 2, HighWatermark: 3, Term: 4})},
		namedFrame{"answer 4", encodeDeleted(head(reqDelete), partitions.DeleteAnswer{LogStart: 1, HighWatermark: 2, Term: 3})},
		namedFrame{"answer 5", head(reqDescribe).described(status)},
		namedFrame{"answer 5 refused", head(reqDescribe).errorFrame(partitions.ErrNotReady)},
		namedFrame{"answer 64", head(reqClients).stateResponse([]byte("report"), nil)},
		namedFrame{"answer 65", head(reqBounds).stateResponse(encodeBoundsChanges(sampleChanges(boundsFormat, nil, []ledBounds{
			{p, partitions.Bounds{LogStart: 1, HighWatermark: 9, Withheld: partitions.Withheld{Unstable: 2, Unreadable: 3}, Term: 4}},
		})), nil)},
		namedFrame{"answer 65 refused", head(reqBounds).errorFrame(partitions.ErrNotReady)},
		namedFrame{"answer 6", head(reqState).stateResponse([]byte("state"), nil)},
		namedFrame{"answer 7", head(reqEntries).supplied([]partitions.Entry{
			{Index: 5, Term: 2, Type: partitions.EntryEmpty}, {Index: 6, Term: 3, Type: partitions.EntryBatch, AppendTime: 4, Payload: []byte("a batch")},
		}, nil)},
		namedFrame{"answer 7 refused", head(reqEntries).errorFrame(partitions.ErrNotReady)},
		namedFrame{"answer 8", head(reqDigest).digested(partitions.Digest{Through: 5, Sum: 6, Bytes: 7, Offset: 8})},
		namedFrame{"answer 8 refused", head(reqDigest).errorFrame(partitions.ErrDamaged)},
		namedFrame{"answer 9", encodeCoordinated(head(reqCoordinate),
			groups.EncodeAnswer(&groups.Left{Errors: []error{groups.ErrUnknownMember}}), groups.ErrRebalancing)},
		namedFrame{"answer 9 refused", head(reqCoordinate).errorFrame(elsewhere)},
		namedFrame{"answer 20", head(reqTransfer).transferred(transferResponse{leads: true, term: 4})},
		namedFrame{"answer 20 refused", head(reqTransfer).errorFrame(partitions.ErrUnavailable)},
		namedFrame{"request 3 for an epoch", epochEnd},
		namedFrame{"answer 3 with an epoch", encodeOffsets(head(reqOffsets), partitions.OffsetAnswer{Offset: 1, Term: 4, Epoch: 3})},
		namedFrame{"answer 2 refused", head(reqFetch).errorFrame(partitions.ErrNotReady)},
		namedFrame{"answer 3 refused", head(reqOffsets).errorFrame(partitions.ErrNotReady)},
		namedFrame{"answer 4 refused", head(reqDelete).errorFrame(partitions.ErrNotReady)},
		namedFrame{"answer 6 refused", head(reqState).errorFrame(partitions.ErrNotReady)},
		namedFrame{"answer 12", head(reqLinkedProduce).produced(partitions.ProduceAnswer{Base: 1, Term: 4})},
		namedFrame{"answer 12 refused", head(reqLinkedProduce).errorFrame(partitions.ErrNotReady)},
		namedFrame{"answer 13", head(reqRestore).produced(partitions.ProduceAnswer{Base: 1, Term: 4})},
		namedFrame{"answer 13 refused", head(reqRestore).errorFrame(partitions.ErrNotReady)},
		namedFrame{"request 40", inspect},
		namedFrame{"answer 40", head(reqInspect).described(status)},
		namedFrame{"request 56", repair},
		namedFrame{"answer 56", tierRepairKind.encodeResponse(head(reqRepairTier), repaired)},
		namedFrame{"request 22", compact},
		namedFrame{"answer 22", head(reqCompact).compacted(partitions.CompactAnswer{Through: 5, Term: 4})},
		namedFrame{"answer 22 refused", head(reqCompact).errorFrame(partitions.ErrNotReady)},
	)
}

// TestFrameBytes pins the layouts: two versions of the program may run in one cluster.
func TestFrameBytes(t *testing.T) {
	var got strings.Builder
	for _, f := range sampleFrames(t) {
		fmt.Fprintf(&got, "%s\n%s\n", f.name, hex.Dump(f.bytes))
	}
	path := filepath.Join("testdata", "frames.txt")
	if *update {
		if err := os.WriteFile(path, []byte(got.String()), 0o640); err != nil {
			t.Fatal(err)
		}
	}
	want, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	if d := cmp.Diff(string(want), got.String()); d != "" {
		t.Fatalf("(-want +got):\n%s", d)
	}
}

// reencode decodes a frame and encodes it again.
func reencode(b []byte) ([]byte, error) {
	kind, r, err := openFrame(b)
	if err != nil {
		return nil, err
	}
	switch kind {
	case frameMessages:
		all, err := r.messages()
		out := startFrame(kind, 0)
		for _, m := range all {
			out = m.appendTo(out)
		}
		return out, err
	case frameRequest:
		return reencodeRequest(r)
	case frameResponse:
		return reencodeResponse(r)
	case frameCancel:
		n, err := r.cancel()
		return cancelFrame(n), err
	case frameLeaders:
		all, err := r.leaders()
		return leadersFrame(all), err
	case frameLost:
		all, err := r.lost()
		return lostFrame(all), err
	case frameHealth:
		problems, err := r.health()
		return healthFrame(problems), err
	case frameLeaderChanges:
		changes, err := r.leaderChanges()
		return leaderChangesFrame(changes), err
	case frameCapacityChanges:
		report, changes, err := r.capacityChanges()
		return capacityChangesFrame(report, changes), err
	case frameResend:
		wanted, err := r.resend()
		return resendFrame(wanted), err
	case frameUsage:
		u, err := r.usage()
		return usageFrame(u), err
	case frameLimits:
		all, err := r.limits()
		return limitsFrame(all), err
	case frameBeat:
		beat, err := r.beat()
		return beatFrame(&beat), err
	case framePing, frameStartupPing:
		stamp, report, err := r.ping(kind, 1)
		if err != nil {
			return nil, err
		}
		return pingFrame(stamp, report), nil
	case framePong:
		stamp, err := r.pong()
		return pongFrame(stamp), err
	case frameBarrier, frameReceipt:
		b, err := r.barrier()
		return b.frame(kind), err
	case frameBulkChunk:
		p, err := r.chunk()
		return p.bulkFrame(), err
	case frameFull:
		return startFrame(frameFull, 0), r.end("full")
	case frameClock:
		shown, err := r.clock()
		return clockFrame(shown), err
	case frameChunk:
		p, err := r.chunk()
		return p.frame(), err
	}
	return nil, partitions.ErrMalformed
}

func reencodeRequest(r frameReader) ([]byte, error) {
	q, err := r.requestHead()
	if err != nil {
		return nil, err
	}
	kind := requestKinds[q.kindNumber]
	if kind == nil {
		return nil, partitions.ErrMalformed
	}
	f, err := kind.decode(inbound{peerRequest: q}, r)
	if err != nil {
		return nil, err
	}
	out := requestFrame(q.incarnation, q.partition, forPeer(f), 0)
	setNumber(out, q.number)
	return out, nil
}

func reencodeResponse(r frameReader) ([]byte, error) {
	q, err := r.responseHead()
	if err != nil {
		return nil, err
	}
	switch q.kindNumber {
	case reqProduce, reqLinkedProduce, reqRestore, reqTransactionalProduce, reqRenamedProduce, reqReusedProduce, reqIndexedProduce:
		a, err := r.produced()
		return q.produced(a), err
	case reqFetch:
		a, err := r.fetched()
		return q.fetched(a), err
	case reqOffsets:
		a, err := decodeOffsets(&r)
		return encodeOffsets(q, a), err
	case reqDelete:
		a, err := decodeDeleted(&r)
		return encodeDeleted(q, a), err
	case reqKeyRead, reqKeyAppend:
		a, err := r.keyResponse()
		return q.keyResponse(a), err
	case reqRepairTier:
		a, err := tierRepairKind.decodeResponse(&r)
		return tierRepairKind.encodeResponse(q, a), err
	case reqDescribe, reqInspect:
		if respErr := r.error(); respErr != nil {
			return q.errorFrame(respErr), r.end("status")
		}
		s, err := r.status()
		return q.described(s), err
	case reqState, reqClients:
		snapshot, respErr, err := r.stateResponse()
		return q.stateResponse(snapshot, respErr), err
	case reqBounds:
		encoded, respErr, err := r.stateResponse()
		if err != nil || respErr != nil {
			return q.stateResponse(encoded, respErr), err
		}
		changes, err := decodeBoundsChanges(encoded)
		return q.stateResponse(encodeBoundsChanges(changes), nil), err
	case reqEntries:
		req := &entriesRequest{lo: 1, hi: 1000}
		var frame []byte
		req.done = func(entries []partitions.Entry, respErr error) { frame = q.supplied(entries, respErr) }
		err := req.readResponse(&r, responseContext{})
		return frame, err
	case reqDigest:
		var frame []byte
		req := &digestRequest{done: func(d partitions.Digest) { frame = q.digested(d) }}
		err := req.readResponse(&r, responseContext{})
		return frame, err
	case reqManifest, reqSegmentChunk, reqRecordDigest:
		return reencodeCompactedResponse(q, r)
	case reqCompact:
		var frame []byte
		req := &compactRequest{done: func(a partitions.CompactAnswer) { frame = q.compacted(a) }}
		err := req.readResponse(&r, responseContext{leaders: newLeaders()})
		return frame, err
	case reqTransfer:
		a, err := r.transferred()
		return q.transferred(a), err
	case reqProducers:
		all, respErr, err := r.activeProducers()
		return q.activeProducers(all, respErr), err
	case reqQueue:
		return reencodeQueueResponse(q, r)
	case reqMark:
		resp, err := markKind.decodeResponse(&r)
		return markKind.encodeResponse(q, resp), err
	case reqCoordinate, reqTransact, reqSchemas:
		respErr, body := r.error(), r.bytes()
		return appendBytes(q.responseFrame(respErr, 0), body), r.end("coordinated")
	}
	return nil, partitions.ErrMalformed
}

func TestFramesTravelWhole(t *testing.T) {
	for _, f := range sampleFrames(t) {
		got, err := reencode(f.bytes)
		if err != nil || !bytes.Equal(f.bytes, got) {
			t.Errorf("%s: %v (-sent +sent on):\n%s", f.name, err, cmp.Diff(hex.Dump(f.bytes), hex.Dump(got)))
		}
		// these have no length, so a truncated one may be valid; the link's checksum detects that
		openEnded := slices.Contains([]string{"messages", "leaders", "lost", "piece", "bulk chunk"}, f.name)
		for cut := range f.bytes {
			if f.name == "answer 3 with an epoch" && cut == len(f.bytes)-8 {
				continue // the form without an epoch
			}
			if got, err := reencode(f.bytes[:cut]); !openEnded && !errors.Is(err, partitions.ErrMalformed) {
				t.Errorf("%s cut to %d of %d bytes: %v, %x", f.name, cut, len(f.bytes), err, got)
			}
		}
		newer := slices.Clone(f.bytes)
		newer[0]++
		if _, err := reencode(newer); !errors.Is(err, partitions.ErrNewer) {
			t.Errorf("%s of another version: %v", f.name, err)
		}
	}
}

// A sentinel error and its details survive encoding.
func TestErrorsTravel(t *testing.T) {
	roundTrip := func(err error) error {
		r := frameReader{rest: appendError(nil, err)}
		got := r.error()
		if err := r.end("error"); err != nil {
			t.Fatal(err)
		}
		return got
	}
	for _, sentinel := range sentinels {
		if sentinel == nil {
			continue
		}
		got := roundTrip(fmt.Errorf("as it was: %w", sentinel))
		for _, other := range sentinels {
			if want := errors.Is(sentinel, other); other != nil && errors.Is(got, other) != want {
				t.Errorf("%v comes as %v: is it %v? %v", sentinel, got, other, !want)
			}
		}
		if !strings.HasPrefix(got.Error(), "as it was: ") {
			t.Errorf("%v comes as %q", sentinel, got)
		}
	}
	var leader *partitions.NotLeaderError
	if err := roundTrip(&partitions.NotLeaderError{Leader: 3, Term: 4}); !errors.As(err, &leader) || leader.Leader != 3 || leader.Term != 4 {
		t.Errorf("not leader: %v", err)
	}
	var bounds *partitions.RangeError
	want := &partitions.RangeError{Err: partitions.ErrOffsetMismatch, Asked: 1, LogStart: 2, LogEnd: 3}
	if err := roundTrip(fmt.Errorf("x: %w", want)); !errors.As(err, &bounds) || *bounds != *want {
		t.Errorf("bounds: %v", err)
	}
	if err := roundTrip(errors.New("nobody knows this one")); !errors.Is(err, partitions.ErrOutcomeUnknown) {
		t.Errorf("without a number: %v", err)
	}
	if roundTrip(nil) != nil {
		t.Error("no error became one")
	}
}

func FuzzFrame(f *testing.F) {
	for _, s := range sampleFrames(f) {
		f.Add(s.bytes)
	}
	f.Fuzz(func(t *testing.T, b []byte) {
		got, err := reencode(b)
		if err == nil && !bytes.Equal(got, b) {
			t.Fatalf("%x parses, and encodes to %x", b, got)
		}
	})
}
