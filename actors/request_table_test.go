package actors

import (
	"bytes"
	"errors"
	"fmt"
	"testing"

	"troupe/partitions"
	"troupe/partitions/catalog"
	"troupe/partitions/groups"
)

// recordedResponses is a responder that keeps the frames.
type recordedResponses [][]byte

func (r *recordedResponses) respond(_ peerRequest, frame []byte) { *r = append(*r, frame) }

func (r *recordedResponses) respondOr(head peerRequest, frame []byte, _ func(error)) {
	r.respond(head, frame)
}

// decodeRequestFrame decodes a request as the receiving broker does.
func decodeRequestFrame(t *testing.T, frame []byte, to responder) (peerRequest, forwarded) {
	t.Helper()
	r := frameReader{rest: frame[frameHeader:]}
	head, err := r.requestHead()
	if err != nil {
		t.Fatal(err)
	}
	head.level = catalog.NewestLevel
	q, err := requestKinds[head.kindNumber].decode(inbound{peerRequest: head, responder: to}, r)
	if err != nil {
		t.Fatal(err)
	}
	return head, q
}

// relay decodes a request, completes it with a decoded response, and returns the response that the
// request's completion encodes.
func relay(t *testing.T, request, response []byte) []byte {
	t.Helper()
	var sent recordedResponses
	head, q := decodeRequestFrame(t, request, &sent)
	r := frameReader{rest: response[frameHeader:]}
	if _, err := r.responseHead(); err != nil {
		t.Fatal(err)
	}
	if err := q.readResponse(&r, responseContext{leaders: newLeaders(), partition: head.partition, from: 2}); err != nil {
		t.Fatal(err)
	}
	if len(sent) != 1 {
		t.Fatalf("the request sent %d responses, want 1", len(sent))
	}
	return sent[0]
}

func TestEveryRequestKindRoundTrips(t *testing.T) {
	samples := map[string][]byte{}
	for _, f := range append(sampleFrames(t), counterFrames()...) {
		samples[f.name] = f.bytes
	}
	for _, kind := range requestKinds {
		if kind == nil {
			continue
		}
		t.Run(fmt.Sprint(kind.number), func(t *testing.T) {
			request := samples[fmt.Sprint("request ", kind.number)]
			response := samples[fmt.Sprint("answer ", kind.number)]
			if request == nil || response == nil {
				t.Fatal("sampleFrames needs a request and a response of this kind")
			}
			if got, err := reencode(request); err != nil || !bytes.Equal(got, request) {
				t.Errorf("request: got %x, %v, want %x", got, err, request)
			}
			if got := relay(t, request, response); !bytes.Equal(got, response) {
				t.Errorf("response: got %x, want %x", got, response)
			}
			head, q := decodeRequestFrame(t, request, nil)
			if size := len(q.appendTo(nil, 0)); size > q.size() {
				t.Errorf("the request has %d bytes, but its size is %d", size, q.size())
			}
			rejection := head.errorFrame(fmt.Errorf("sample refusal: %w", partitions.ErrThrottled))
			if got := relay(t, request, rejection); !bytes.Contains(got, []byte("sample refusal")) {
				t.Errorf("the refusal's error was dropped: %x", got)
			}
		})
	}
}

// A lost write must not look like a failed one, or a client would repeat it.
func TestOrderAndOutcomeOfLostRequests(t *testing.T) {
	group := func(req groups.Request) forwarded {
		return &coordinatorCall[groups.Request, groups.Answer]{kind: &groupKind, req: req}
	}
	linked := partitions.Link{Stream: partitions.StreamID{Number: 1}}
	for name, c := range map[string]struct {
		request          forwarded
		ordered, unknown bool
	}{
		"produce":        {&produceRequest{}, true, true},
		"linked produce": {&produceRequest{Produce: partitions.Produce{Link: linked}}, true, true},
		"restore":        {&produceRequest{Produce: partitions.Produce{Restore: partitions.Restore{Next: 1}}}, true, true},
		"delete":         {deleteKind.newCall(partitions.DeleteRecords{}, nil), false, true},
		"offset commit":  {group(&groups.CommitOffsets{}), true, true},
		"leave":          {group(&groups.Leave{}), false, true},
		"join":           {group(&groups.ClassicJoin{}), false, false},
		"fetch":          {&fetchRequest{}, false, false},
		"list offsets":   {offsetsKind.newCall(partitions.ListOffsets{}, nil), false, false},
	} {
		if got := inOrder(c.request); got != c.ordered {
			t.Errorf("%s: ordered is %v, want %v", name, got, c.ordered)
		}
		err := lostError(c.request, partitions.ErrNotReady)
		if errors.Is(err, partitions.ErrOutcomeUnknown) != c.unknown || errors.Is(err, partitions.ErrNotReady) == c.unknown {
			t.Errorf("%s: lost with %v", name, err)
		}
	}
}

func TestUnknownRequestKindIsMalformed(t *testing.T) {
	c := newCluster(t, 2, Limits{})
	frame := requestFrame(c.brokers[1].incarnations+1, catalog.Partition(), &describeRequest{}, 0)
	setNumber(frame, 1)
	frame[len(frame)-1] = 255
	n := c.brokers[0].node
	err := n.serve(n.shared.peers.to(2), frameReader{rest: frame[frameHeader:]})
	if !errors.Is(err, partitions.ErrMalformed) {
		t.Errorf("got %v, want %v", err, partitions.ErrMalformed)
	}
}
