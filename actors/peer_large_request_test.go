package actors

import (
	"bytes"
	"encoding/hex"
	"errors"
	"testing"

	"troupe/partitions"
	"troupe/partitions/batch"
	"troupe/partitions/id"
)

func TestLargeRequestFrame(t *testing.T) {
	q := &produceRequest{Produce: partitions.Produce{Batch: []byte("ab"), Acks: partitions.AcksQuorum, ExpectEnd: 3}}
	ordinary := requestFrame(7, id.Partition{Topic: 5, Number: 6}, q, 0)
	large := largeRequestFrame(bytes.Clone(ordinary))
	large[len(large)-numberBytes] = 9
	const want = "010b" + "0700000000000000" + "0000000000000000" + "050000000000000006000000" + "01" +
		"ff" + "0300000000000000" + "020000006162" + "0900000000000000"
	if got := hex.EncodeToString(large); got != want {
		t.Errorf("got  %s\nwant %s", got, want)
	}
	setNumber(ordinary, 9)
	_, r, _ := openFrame(large)
	if body, err := r.largeRequest(); err != nil || !bytes.Equal(body.rest, ordinary[frameHeader:]) {
		t.Errorf("decoded %x, %v; want %x", body.rest, err, ordinary[frameHeader:])
	}
	for n := range requestHeader + numberBytes {
		short := frameReader{rest: make([]byte, n)}
		if _, err := short.largeRequest(); !errors.Is(err, partitions.ErrMalformed) {
			t.Errorf("body of %d bytes: %v", n, err)
		}
	}
}

// A large request is sent, but never above the largest batch.
func TestLargeRequestLimit(t *testing.T) {
	for _, tc := range []struct {
		size int
		want error
	}{
		{MaxFrameBytes, partitions.ErrInvalidBatch}, // the leader rejects a batch of zeros
		{batch.MaxBytes + frameOverheadBytes, partitions.ErrBatchTooLarge},
	} {
		c := newCluster(t, 2, Limits{})
		near := c.brokers[0]
		p := at(c.create(near, "orders", 1, c.brokers[1]), 0)
		c.leader(p)
		got := &responses[partitions.ProduceAnswer]{}
		q := partitions.Produce{Batch: make([]byte, tc.size), Acks: partitions.AcksQuorum, ExpectEnd: partitions.NoExpectation}
		near.node.Router().Produce(p, q, got.take)
		c.until("answered", func() bool { return len(got.all) > 0 })
		if err := got.only(t).Err; !errors.Is(err, tc.want) {
			t.Errorf("%d bytes: %v, want %v", tc.size, err, tc.want)
		}
	}
}
