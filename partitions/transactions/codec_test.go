package transactions

import (
	"bytes"
	"errors"
	"flag"
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"troupe/partitions"
	"troupe/partitions/batch"
	"troupe/partitions/id"
)

var update = flag.Bool("update", false, "rewrite testdata; released formats must not change")

func sampleMessages() []message {
	w, some := Writer{FirstProducer + 5, 6}, []id.Partition{p0, p1}
	t := Transaction{"t", w, PrepareAbort, 7, 8, 9, 10, ByTimeout, some}
	return []message{
		&Init{"t", 7, w}, &Enlist{"t", w, some, true}, &End{"t", w, true, false, 8, true}, &Abort{"t", 8},
		&Describe{"t"}, &List{3, []State{Ongoing, CompleteAbort}, "t"},
		&Initialized{Writer: w}, &Enlisted{Number: 8}, &Ended{Writer: w, Number: 8}, &Described{Transaction: t},
		&Listed{Transactions: []Transaction{t}, More: true},
		&timeout{target{"t", 8}}, &done{target{"t", 8}}, &expire{"t", 9}, &evict{"t", 9}, &setBase{10},
	}
}

func sampleMachine() *StateMachine {
	f := NewStateMachine(0)
	f.clock = 100
	f.insert(&record{
		id: "t", current: Writer{1, 2}, previous: Writer{3, 4}, timeoutMillis: 5, updated: 6, open: open{7, 8, []id.Partition{p0}},
		last: decision{ByOperator, 9, true, 10, Writer{11, 12}, Writer{13, 14}, 15, []id.Partition{p1}},
	})
	return f
}

func sampleMachineAfterEviction() *StateMachine {
	f := sampleMachine()
	f.evicted = FirstProducer + 5
	return f
}

func sampleMachineWithBase() *StateMachine {
	f := sampleMachine()
	f.base = 10
	return f
}

func TestFormats(t *testing.T) {
	var got strings.Builder
	for _, m := range sampleMessages() {
		fmt.Fprintf(&got, "%T %x\n", m, encode(m))
	}
	fmt.Fprintf(&got, "snapshot %x\n", sampleMachine().Snapshot())
	fmt.Fprintf(&got, "snapshot after an eviction %x\n", sampleMachineAfterEviction().Snapshot())
	fmt.Fprintf(&got, "snapshot with a base %x\n", sampleMachineWithBase().Snapshot())
	const name = "testdata/formats.txt"
	if *update {
		if err := os.WriteFile(name, []byte(got.String()), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	want, err := os.ReadFile(name)
	if diff := cmp.Diff(string(want), got.String()); diff != "" || err != nil {
		t.Errorf("%s: %v\n%s", name, err, diff)
	}
}

func TestNewerFormatsChangeNothing(t *testing.T) {
	f := sampleMachine()
	before := f.Snapshot()
	b := batch.NewBuilder(batch.None)
	b.Append(200, nil, encode(&done{target{"t", 9}}), nil)
	b.Append(200, nil, []byte{200}, nil)
	commands, err := b.Build(batch.NoProducer, batch.NoEpoch, batch.NoSequence)
	if err != nil {
		t.Fatal(err)
	}
	applied, _ := f.Apply(0, commands).(error)
	if restored := f.Restore([]byte{snapshotVersion + 1}); !errors.Is(applied, partitions.ErrNewer) ||
		!errors.Is(restored, partitions.ErrNewer) || !bytes.Equal(before, f.Snapshot()) {
		t.Errorf("got errors %v and %v, or the state changed", applied, restored)
	}
}

// FuzzDecode checks that whatever decodes has a stable encoding, and that any command leaves a
// state that can be restored.
func FuzzDecode(f *testing.F) {
	for _, m := range sampleMessages() {
		f.Add(encode(m))
	}
	f.Add(sampleMachine().Snapshot())
	f.Add(sampleMachineAfterEviction().Snapshot())
	f.Add(sampleMachineWithBase().Snapshot())
	f.Fuzz(func(t *testing.T, b []byte) {
		if q, err := DecodeRequest(b); err == nil {
			if again, err := DecodeRequest(EncodeRequest(q)); err != nil || !cmp.Equal(q, again) {
				t.Fatalf("%+v became %+v, %v", q, again, err)
			}
		}
		for _, q := range []Request{new(Init), new(Enlist), new(End), new(Describe), new(List)} {
			if a, err := DecodeAnswer(q, b, nil); err == nil {
				if again, err := DecodeAnswer(q, EncodeAnswer(a), nil); err != nil || !cmp.Equal(a, again) {
					t.Fatalf("%+v became %+v, %v", a, again, err)
				}
			}
		}
		fold := sampleMachine()
		if k, err := decodeCommand(b); err == nil && CheckID(idOf(k)) == nil {
			k.apply(fold, 20)
		} else {
			_ = fold.Restore(b) // an error changes nothing
		}
		if err := NewStateMachine(0).Restore(fold.Snapshot()); err != nil {
			t.Fatal(err)
		}
	})
}
