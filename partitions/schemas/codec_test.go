package schemas

import (
	"bytes"
	"errors"
	"flag"
	"fmt"
	"os"
	"reflect"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"troupe/partitions"
	"troupe/partitions/batch"
)

var update = flag.Bool("update", false, "rewrite testdata/formats.txt")

var sampleSchema = Schema{
	ID: 1, GUID: GUID{2}, Hash: Hash{3}, Type: "AVRO", Text: "t", Metadata: "m", RuleSet: "r",
	References: []Reference{{Name: "n", Subject: "base", Version: 4, ID: 5}},
}

func sampleRequests() []Request {
	return []Request{
		&Register{Subject: "s", Revision: 6, Schema: sampleSchema, Version: 7},
		&Import{Subject: "s", Version: 6, Schema: sampleSchema, Deleted: true, Created: 7, DryRun: true},
		&Import{Subject: "s", Schema: sampleSchema, Deleted: true, AnyMode: true},
		&ReserveIDs{Next: 1},
		&Delete{Subject: "s", Version: LatestVersion, Permanent: true},
		&SetConfig{Subject: "s", Revision: 2, Config: "c", AnyMode: true},
		&SetMode{Subject: "s", Mode: ModeImport, Force: true},
		&GetSubject{Subject: "s", LatestOnly: true},
		&GetSchemas{IDs: []ID{1, 2}},
		&FindGUID{GUID: GUID{1}},
		&ListSubjects{Prefix: "p", After: "a"},
		&ListVersions{Prefix: "p", ID: 1, AfterSubject: "a", AfterVersion: 2},
		&ListReferrers{Subject: "s", Version: 2, Deleted: true},
		&Export{Cursor: 1},
		&Undelete{Subject: "s", Version: 1, ID: 2},
	}
}

var sampleResponse = Response{
	Revision: 1, Settings: Settings{"c", ModeReadOnly}, Global: Settings{"g", ModeImport}, NextID: 2, Purged: 3,
	Subjects: []Subject{{Name: "s", Settings: Settings{"d", ModeReadWrite}, Live: 4, Deleted: 5}},
	Versions: []Version{{"s", 6, 7, Hash{8}, true, 9}, {Subject: "s"}, {Subject: "t"}},
	Schemas:  []Schema{sampleSchema}, IDs: []ID{10}, More: true, Cursor: 11,
}

func sampleMachine(t testing.TB) *StateMachine {
	r := newTestRegistry(t)
	r.register("s", "x", referenceTo(r.register("base", "b")))
	r.register("s", "y")
	r.register("gone", "z")
	r.purge("gone", AllVersions)
	r.must(&Delete{Subject: "s", Version: 1})
	r.must(&SetConfig{Config: "c", AnyMode: true})
	r.must(&SetMode{Subject: "t", Mode: ModeImport})
	return r.machine()
}

func batchOf(t testing.TB, values ...[]byte) []byte {
	b := batch.NewBuilder(batch.None)
	for _, value := range values {
		b.Append(1, nil, value, nil)
	}
	built, err := b.Build(batch.NoProducer, batch.NoEpoch, batch.NoSequence)
	if err != nil {
		t.Fatal(err)
	}
	return built
}

func TestFormats(t *testing.T) {
	var got strings.Builder
	for _, req := range sampleRequests() {
		fmt.Fprintf(&got, "%s %x\n", reflect.TypeOf(req).Elem().Name(), EncodeRequest(req))
		if decoded, err := DecodeRequest(EncodeRequest(req)); !reflect.DeepEqual(decoded, req) {
			t.Errorf("%+v became %+v, %v", req, decoded, err)
		}
	}
	if decoded, err := DecodeResponse(nil, EncodeResponse(sampleResponse), nil); !reflect.DeepEqual(decoded, sampleResponse) {
		t.Errorf("the response became %+v, %v", decoded, err)
	}
	fmt.Fprintf(&got, "response %x\nsnapshot %x\n", EncodeResponse(sampleResponse), sampleMachine(t).Snapshot())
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
	m := sampleMachine(t)
	before := m.Snapshot()
	applied, _ := m.Apply(m.next, batchOf(t, EncodeRequest(&ReserveIDs{Next: 99}), []byte{200})).(error)
	if restored := m.Restore([]byte{snapshotFormat + 1}); !errors.Is(applied, partitions.ErrNewer) ||
		!errors.Is(restored, partitions.ErrNewer) || !bytes.Equal(before, m.Snapshot()) {
		t.Errorf("got errors %v and %v, or the state changed", applied, restored)
	}
}

func TestParseGUID(t *testing.T) {
	const text = "01234567-89ab-cdef-0123-456789abcdef"
	if g, err := ParseGUID(strings.ToUpper(text)); g.String() != text {
		t.Errorf("got %v, %v", g, err)
	}
	for _, bad := range []string{"", text[1:], text + "00", strings.ReplaceAll(text, "-", "")} {
		if _, err := ParseGUID(bad); !errors.Is(err, ErrInvalid) {
			t.Errorf("%q: %v", bad, err)
		}
	}
}

// FuzzDecode checks that whatever decodes has exactly one encoding, and that any command leaves a
// state that can be restored.
func FuzzDecode(f *testing.F) {
	for _, req := range sampleRequests() {
		f.Add(EncodeRequest(req))
	}
	f.Add(EncodeResponse(sampleResponse))
	snapshot := sampleMachine(f).Snapshot()
	f.Add(snapshot)
	f.Fuzz(func(t *testing.T, b []byte) {
		m := NewStateMachine()
		if m.Restore(b) == nil && !bytes.Equal(m.Snapshot(), b) {
			t.Fatalf("the snapshot became %x", m.Snapshot())
		}
		if resp, err := DecodeResponse(nil, b, nil); err == nil && !bytes.Equal(EncodeResponse(resp), b) {
			t.Fatalf("the response became %x", EncodeResponse(resp))
		}
		if err := m.Restore(snapshot); err != nil {
			t.Fatal(err)
		}
		if req, err := DecodeRequest(b); err == nil && !bytes.Equal(EncodeRequest(req), b) {
			t.Fatalf("the request became %x", EncodeRequest(req))
		} else if err == nil && Reads(req) {
			m.Read(req)
		}
		m.Apply(m.next, batchOf(t, b))
		checkSnapshot(t, m)
	})
}

// BenchmarkSnapshot measures a full registry, whose snapshot the partition's actor takes in one turn.
func BenchmarkSnapshot(b *testing.B) {
	for _, size := range []int{100, 5000} {
		r := newTestRegistry(b)
		for i := 0; r.send(r.registration(fmt.Sprintf("s%07d", i/10), schemaOf(fmt.Sprintf("%*d", size, i)))).Err == nil; i++ {
		}
		m := r.machine()
		b.Run(fmt.Sprintf("encode %d×%d B", len(m.schemas), size), func(b *testing.B) {
			for b.Loop() {
				b.SetBytes(int64(len(m.Snapshot())))
			}
		})
		b.Run(fmt.Sprintf("restore %d×%d B", len(m.schemas), size), func(b *testing.B) {
			for snapshot := m.Snapshot(); b.Loop(); {
				if err := NewStateMachine().Restore(snapshot); err != nil {
					b.Fatal(err)
				}
			}
		})
	}
}
