package wal

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"troupe/partitions"
	"troupe/partitions/batch"
	"troupe/partitions/id"
	"troupe/wal/internal/format"
)

// A replica that is added after a repair has no checkpoint but the base, and replays the gap. It must
// agree with the repaired replica, whose checkpoint was saved before the damage.
func TestRepairedReplicaAgreesWithReplay(t *testing.T) {
	k := newTransactionLog(t, Options{}, 1)
	k.alternate(10) // offsets 0 to 29, with a file of aborted ranges
	k.write(2)      // 30: open at the gap, commits before the checkpoint
	k.write(3)      // 32: open at the gap and at the checkpoint
	k.write(4)      // 34: lost
	k.end(2, true)
	k.alternate(10)
	k.replica.SaveCheckpoint()
	must(t, k.settle())
	k.end(3, true)
	k.end(4, true)
	files := k.files()
	for name, b := range files {
		if at := bytes.Index(b, fmt.Appendf(nil, "value %020d", 34)); at >= 0 {
			files[name][at] ^= 1
		}
	}
	k.put(files)
	o, i := k.inspect()
	loss, err := i.Loss()
	must(t, err)
	done, err := o.Repair(i, loss)
	must(t, err)
	must(t, o.Close())
	for name, b := range files {
		if kept, err := os.ReadFile(filepath.Join(done.Aside, name)); err != nil || !bytes.Equal(kept, b) {
			t.Errorf("the repair changed the original %s: %v", name, err)
		}
	}
	repaired := k.files()
	if damage := k.reopen(); damage != nil {
		t.Fatalf("damage: %+v", damage)
	}
	if got := k.log.Recovered().Newest.Index; got != newestCheckpoint(i) {
		t.Errorf("the repaired log starts from checkpoint %d, want %d", got, newestCheckpoint(i))
	}
	k.lead()
	var want []id.Offset
	for _, r := range k.committed(0, k.stable()) {
		if r.Offset < 30 || r.Offset >= 36 {
			want = append(want, r.Offset)
		}
	}
	if got := k.committedOffsets(); !slices.Equal(got, want) {
		t.Errorf("the repaired replica has committed %v, want %v", got, want)
	}

	for name := range repaired {
		if strings.HasPrefix(name, format.CheckpointPrefix) && name != format.CheckpointName(i.First-1) {
			delete(repaired, name)
		}
	}
	k.restart(repaired)
	if got := k.committedOffsets(); !slices.Equal(got, want) {
		t.Errorf("a replay has committed %v, want %v", got, want)
	}
}

// committedOffsets returns the offsets of all committed records. Unlike consume, it accepts gaps.
func (k *transactionLog) committedOffsets() (all []id.Offset) {
	k.t.Helper()
	for from := id.Offset(0); ; {
		a, err := k.fetch(partitions.Fetch{Offset: from, MaxBytes: 1 << 20, Isolation: partitions.ReadCommitted})
		must(k.t, err)
		if len(a.Batches) == 0 {
			return all
		}
		for _, b := range a.Batches {
			h, _ := batch.ParseHeader(b)
			for n := range id.Offset(h.Records) {
				if !h.Control() {
					all = append(all, h.BaseOffset+n)
				}
			}
			from = h.NextOffset()
		}
	}
}
