package partitions

import (
	"bytes"
	"encoding/hex"
	"errors"
	"testing"

	"github.com/google/go-cmp/cmp"
)

// goldenTransactions is the section of transactionalCheckpoint. It also pins the payload of an EntryBegin.
const goldenTransactions = `
00000000  03 61 00 00 00 07 00 00  00 00 00 00 00 21 00 00  |.a...........!..|
00000010  00 00 00 00 00 00 00 00  00 00 00 00 00 01 00 00  |................|
00000020  00 06 00 00 00 00 00 00  00 02 00 22 00 00 00 00  |..........."....|
00000030  00 00 00 03 00 00 00 65  74 6c 04 00 00 00 00 00  |.......etl......|
00000040  00 00 33 00 00 00 00 00  00 00 03 00 00 00 00 00  |..3.............|
00000050  00 00 01 00 00 00 04 00  00 00 00 00 00 00 06 00  |................|
00000060  00 00 00 00 00 00                                 |......|
`

func transactionalCheckpoint() *Checkpoint {
	return &Checkpoint{
		NextOffset: 9, Producers: []ProducerState{{Producer: 5, Epoch: 1, Ended: 0x21}, {Producer: 6}},
		Transactions: &TransactionState{Readable: 7, Open: []TransactionProgress{{
			Begin: Begin{ID: "etl", Producer: 6, Epoch: 2, Number: 0x22}, First: 4, Started: 0x33, Readable: 3, Spans: []Span{{4, 6}},
		}}},
	}
}

func TestTransactionSection(t *testing.T) {
	c := transactionalCheckpoint()
	if diff := cmp.Diff(goldenTransactions, "\n"+hex.Dump(c.encodeSections())); diff != "" {
		t.Errorf("section (-want +got):\n%s", diff)
	}
	b := c.AppendTo(nil)
	if got, err := ParseCheckpoint(b); err != nil || !cmp.Equal(got, c) {
		t.Errorf("got %+v, %v, want %+v", got, err, c)
	}
	for n := range b {
		if _, err := ParseCheckpoint(b[:n]); !errors.Is(err, ErrMalformed) {
			t.Errorf("cut at byte %d: %v", n, err)
		}
	}
}

func FuzzParseBegin(f *testing.F) {
	f.Add(Begin{ID: "etl", Producer: 6, Epoch: 2, Number: 9}.AppendTo(nil))
	f.Add(Begin{Producer: 6, Number: 9}.AppendTo(nil))
	f.Fuzz(func(t *testing.T, payload []byte) {
		b, err := ParseBegin(payload)
		if err != nil && !errors.Is(err, ErrMalformed) || err == nil && (b.Lost() || !bytes.Equal(b.AppendTo(nil), payload)) {
			t.Fatalf("%x parses to %+v, %v", payload, b, err)
		}
	})
}
