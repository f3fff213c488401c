package wal

import (
	"bytes"
	"os"
	"path/filepath"
	"testing"

	"troupe/partitions"
	"troupe/partitions/id"
	"troupe/wal/internal/format"
	"troupe/wal/internal/fsys/fsystest"
	"troupe/wal/internal/offline"
)

// inspected inspects the bench's replica offline.
func inspected(t *testing.T, b *bench) (*offline.Offline, *offline.Inspection) {
	t.Helper()
	b.kill()
	o, err := Imported.OpenOffline(b.path, "a test")
	must(t, err)
	i, err := o.Inspect(o.Replicas[0])
	must(t, err)
	return o, i
}

// TestInspectEmpty: a replica that waits for its first snapshot is healthy, unless it has content.
func TestInspectEmpty(t *testing.T) {
	b := newEmptyBench(t, Options{})
	o, i := inspected(t, b)
	if i.Health() != offline.HealthWhole {
		t.Fatalf("%+v", i.Findings)
	}
	_, err := o.Repair(i, nil)
	must(t, err)
	must(t, o.Close())
	must(t, os.WriteFile(filepath.Join(b.replicaPath(), format.SegmentName(1)), []byte("something"), 0o640))
	o, i = inspected(t, b)
	if i.Health() != offline.HealthAmnesia {
		t.Fatalf("%+v", i.Findings)
	}
	_, err = i.Loss()
	wantErr(t, err, offline.ErrBeyondRepair)
	must(t, o.Close())
}

// TestInspectInstall: an interrupted installation is not damage, and a repair finishes it. A
// snapshot that does not verify is damage.
func TestInspectInstall(t *testing.T) {
	for name, begin := range installCases {
		t.Run(name, func(t *testing.T) {
			sys := &fsystest.Faulty{}
			s := begin(t, Options{system: sys})
			var states []map[string][]byte
			sys.Watch = func(string) { states = append(states, readFiles(t, s.replicaPath())) }
			must(t, s.log.Append([]partitions.Write{s.write}))
			sys.Watch = nil
			must(t, s.log.Close())
			interrupted := 0
			for n, files := range states {
				slot, err := format.ParseSlots(files[format.HardStateName])
				must(t, err)
				s.put(t, files)
				o, i := inspected(t, s.bench)
				if i.Health() > offline.HealthTorn {
					t.Fatalf("step %d: %+v", n, i.Findings)
				}
				_, err = o.Repair(i, nil)
				must(t, err)
				must(t, o.Close())
				if slot.Phase != PhaseInstalling {
					continue
				}
				interrupted++
				s.restart()
				l := s.open()
				s.checkReplaced(t, l)
				must(t, l.Close())
				for file, b := range files {
					if file == format.SnapshotName(s.write.Snapshot.Index) || file == format.BaseName(s.write.Snapshot.Index) {
						spoiled := map[string][]byte{file: corrupt("flip", b, len(b)/2)}
						for other, c := range files {
							if other != file {
								spoiled[other] = c
							}
						}
						s.put(t, spoiled)
						o, i := inspected(t, s.bench)
						_, err := i.Loss()
						wantErr(t, err, offline.ErrBeyondRepair)
						if i.Health() != offline.HealthAmnesia {
							t.Fatalf("step %d, spoiled: %+v", n, i.Findings)
						}
						must(t, o.Close())
					}
				}
			}
			if interrupted < 3 {
				t.Fatalf("%d steps", interrupted)
			}
		})
	}
}

// TestChangedVotersAreNotGivenUp: an entry after the newest checkpoint adds voters.
func TestChangedVotersAreNotGivenUp(t *testing.T) {
	s := newScene(t)
	change := partitions.Entry{Index: s.story.next, Term: s.story.term, Type: partitions.EntryConfiguration, Payload: []byte("raft's")}
	end := s.segments()[len(s.segments())-1]
	first := s.segments()[0]
	for _, name := range s.names { // in the new, empty segment, or after the last entry
		if name > end && name[0] == '0' {
			end = name
		}
	}
	files := map[string][]byte{
		end:   append(bytes.Clone(s.files[end]), format.AppendEntry(nil, testReplica, change, id.Index(uint64(change.Index)-1))...),
		first: corrupt("flip", s.files[first], 60),
	}
	o, i := s.inspectWith(files)
	if _, err := i.Loss(); i.Health() != offline.HealthHole {
		t.Fatalf("%v, %v", i.Findings, err)
	} else {
		wantErr(t, err, offline.ErrBeyondRepair)
	}
	must(t, o.Close())
}

// openOffline opens the bench's directory for the offline tools.
func (b *bench) openOffline() (*offline.Offline, error) {
	if b.offlineSystem == nil {
		return Imported.OpenOffline(b.path, "a test")
	}
	return offline.Open(b.offlineSystem, OfflineLogs{}, b.path, "a test", false)
}

// newestCheckpoint returns the index of the newest checkpoint that verifies.
func newestCheckpoint(i *offline.Inspection) (newest id.Index) {
	for _, c := range i.Checkpoints {
		if c.Checkpoint != nil {
			newest = max(newest, c.Checkpoint.Index)
		}
	}
	return newest
}
