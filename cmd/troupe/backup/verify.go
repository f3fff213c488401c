package backup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"path"
	"slices"
	"strings"
	"sync"

	"troupe/gateway/tools/task"
	"troupe/partitions/batch"
)

// maxReported limits the damaged files that Verify names.
const maxReported = 20

// segments returns all segments of a backup, by key.
func (m *Manifest) segments() map[string]Segment {
	all := map[string]Segment{}
	for _, ref := range partitionsOf(pointers(m.Topics)...) {
		for _, s := range ref.partition().Segments {
			all[ref.segmentKey(s)] = s
		}
	}
	return all
}

// VerifyBackup is Verify for all topics of a backup, and also checks its schemas.
func (d *Directory) VerifyBackup(ctx context.Context, m *Manifest, o Observer) (err error) {
	if m.Schemas != nil {
		_, err = d.readSchemas(ctx, m.Schemas)
	}
	return d.explainPruned(ctx, m, errors.Join(err, d.Verify(ctx, m.Topics, o)))
}

// explainPruned returns err, unless it reports damage in a backup that no longer exists. Readers take
// no lock, so a prune can remove their files.
func (d *Directory) explainPruned(ctx context.Context, m *Manifest, err error) error {
	if !errors.As(err, new(*DamageError)) {
		return err
	}
	files, _ := d.manifestFiles(ctx)
	if len(files) == 0 || slices.ContainsFunc(files, func(f manifestFile) bool { return f.number == m.Number }) {
		return err
	}
	return fmt.Errorf("backup %d was pruned from %s while it was being read; use a newer backup, and stop the "+
		"scheduled backups or raise their --keep", m.Number, d)
}

// Verify reads every segment of the topics, and checks its batches and checksums. Its error joins a
// *DamageError for each of the first damaged files.
func (d *Directory) Verify(ctx context.Context, topics []Topic, o Observer) error {
	return d.verify(ctx, topics, o, func(partitionRef, batch.Header, []byte) error { return nil })
}

// verify is Verify, and calls visit for each batch, concurrently for different partitions. visit
// may modify the batch.
func (d *Directory) verify(ctx context.Context, topics []Topic, o Observer,
	visit func(partitionRef, batch.Header, []byte) error) error {
	o = orSilent(o)
	o.Begin("verifying", TotalsOf(topics).Records)
	var mu sync.Mutex
	var damage []error
	err := task.Each(ctx, partitionsOf(pointers(topics)...), workers, func(ctx context.Context, ref partitionRef) error {
		for _, s := range ref.partition().Segments {
			key := ref.segmentKey(s)
			got, err := d.readSegment(ctx, key, s, func(h batch.Header, b []byte) error {
				return cmp.Or(ctx.Err(), visit(ref, h, b))
			})
			if err == nil && got != s {
				err = damaged(d.storage.path(key), "the file has %d records in %d bytes, but the manifest lists %d "+
					"records in %d bytes", got.Records, got.Bytes, s.Records, s.Bytes)
			}
			if errors.As(err, new(*DamageError)) {
				mu.Lock()
				damage = append(damage, err)
				mu.Unlock()
			} else if err != nil {
				return err
			}
			o.Add(s.Records, s.Bytes)
		}
		return nil
	})
	slices.SortFunc(damage, func(a, b error) int { return strings.Compare(a.Error(), b.Error()) })
	return errors.Join(append(damage[:min(len(damage), maxReported)], err)...)
}

// HasNewerRecordsContext reports whether the directory holds records beyond a backup's end offsets. For
// the newest backup this means that a later one is running, was interrupted or has lost its manifest.
func (d *Directory) HasNewerRecordsContext(ctx context.Context, m *Manifest) bool {
	newer, follows := map[string]bool{}, m.followedBy()
	files, _ := d.storage.list(ctx, topicsDir)
	for _, f := range files {
		if s, ok := parseSegmentName(path.Base(f.key)); ok && follows(f.key, s) {
			newer[f.key] = true
		}
	}
	if len(newer) == 0 {
		return false
	}
	// Earlier backups can include topics that this one leaves out.
	manifests, _ := d.manifestFiles(ctx)
	for _, f := range slices.Backward(manifests) {
		if f.number >= m.Number || len(newer) == 0 {
			continue
		}
		if earlier, err := d.readManifest(ctx, f); err == nil {
			for key := range earlier.segments() {
				delete(newer, key)
			}
		}
	}
	return len(newer) > 0
}
