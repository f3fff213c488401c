package log

import (
	"bufio"
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"path/filepath"
	"strings"
	"time"

	"troupe/cmd/troupe/internal/cli"
	"troupe/cmd/troupe/terminal"
	"troupe/gateway/client"
	"troupe/gateway/tools/recordjson"
	"troupe/partitions"
	"troupe/partitions/batch"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
	"troupe/wal/directory"
)

// dumpValues prints the records of one log as `troupe consume --format json` does.
func dumpValues(s *cli.Session, l *logs) error {
	if len(l.Replicas) != 1 {
		return terminal.Usagef("--values needs one log, but %s has %d; use --partition or a replica's directory",
			l.directory, len(l.Replicas))
	}
	stored := l.Replicas[0]
	p := &stored.Partition // unknown so far if the name has a suffix, as in aside/
	if _, err := fmt.Sscanf(filepath.Base(stored.Path), "t%d-p%d-", &p.Topic, &p.Number); err != nil {
		return terminal.Usagef("--values needs the original name of the replica's directory, such as t17-p0-r3")
	}
	if p.Topic < catalog.FirstUserTopic { // the catalog has credentials
		return terminal.Usagef("--values cannot print the log of an internal topic")
	}
	i, err := l.Inspect(stored)
	if err != nil {
		return err
	}
	topic, _, _ := strings.Cut(l.title(stored), "/")
	v := &valueDump{logs: l, inspection: i, topic: topic, out: bufio.NewWriter(s.Out)}
	if err := errors.Join(v.run(), v.out.Flush()); err != nil {
		return err
	}
	if i.Health() >= directory.HealthHole {
		return fmt.Errorf("%s: %w; only its readable records were printed; see `troupe log verify`",
			l.title(stored), partitions.ErrDamaged)
	}
	return nil
}

// valueDump prints the records of a log, except for those of aborted transactions.
type valueDump struct {
	logs       *logs
	inspection *directory.Inspection
	topic      string
	out        *bufio.Writer
	records    []batch.Record
}

func (v *valueDump) run() error {
	aborted, err := v.abortedBatches()
	if err != nil {
		return err
	}
	var compactedEnd id.Offset // the entries may still have the records below it
	if c := v.inspection.Compacted; c != nil && c.Manifest != nil {
		compactedEnd = c.Manifest.Through
	}
	err = v.inspection.CompactedBatches(func(b directory.CompactedBatch) error {
		if b.Batch == nil {
			return nil
		}
		return v.print(b.Batch, 0)
	})
	if err != nil {
		return err
	}
	return v.eachBatch(func(h batch.Header, b []byte) error {
		if aborted[h.BaseOffset] {
			return nil
		}
		return v.print(b, compactedEnd)
	})
}

// abortedBatches returns the base offsets of the batches that an abort marker follows.
func (v *valueDump) abortedBatches() (map[id.Offset]bool, error) {
	aborted, open := map[id.Offset]bool{}, map[id.Producer][]id.Offset{}
	return aborted, v.eachBatch(func(h batch.Header, b []byte) error {
		if m, err := batch.ParseMarker(b); err == nil {
			if !m.Commit {
				for _, base := range open[h.Producer] {
					aborted[base] = true
				}
			}
			delete(open, h.Producer)
		} else if h.Transactional() {
			open[h.Producer] = append(open[h.Producer], h.BaseOffset)
		}
		return nil
	})
}

func (v *valueDump) eachBatch(visit func(batch.Header, []byte) error) error {
	return v.logs.Frames(v.inspection.Stored, 0, func(f directory.Stretch) (bool, error) {
		if f.Bad || f.Frame.Entry.Type != partitions.EntryBatch {
			return true, nil
		}
		h, err := batch.ParseHeader(f.Frame.Entry.Payload)
		if err != nil {
			return false, err
		}
		return true, visit(h, f.Frame.Entry.Payload)
	})
}

// print prints the records of a batch from an offset on. A marker has none.
func (v *valueDump) print(b []byte, from id.Offset) (err error) {
	if _, err := batch.ParseMarker(b); err == nil {
		return nil
	}
	if v.records, err = batch.Decode(v.records[:0], b, math.MaxInt32); err != nil {
		return err
	}
	for _, r := range v.records {
		if r.Offset < from {
			continue
		}
		record := client.Record{
			Topic: v.topic, Partition: v.inspection.Stored.Partition.Number, Offset: r.Offset,
			Timestamp: time.UnixMilli(int64(r.Timestamp)), Key: r.Key, Value: r.Value, Headers: r.Headers,
		}
		if _, err := v.out.Write(recordjson.Append(v.out.AvailableBuffer(), &record)); err != nil {
			return err
		}
	}
	return nil
}

// commandBytes limits the decompressed size of one entry of the catalog's log.
const commandBytes = 4 << 20

// commandsIn describes the commands in an entry of the catalog's log. The key types marshal stored
// credentials as "(hidden)".
func commandsIn(f directory.Stretch) (all []string) {
	if f.Bad || f.Frame.Entry.Type != partitions.EntryBatch {
		return nil
	}
	records, err := batch.Decode(nil, f.Frame.Entry.Payload, commandBytes)
	if err != nil {
		return []string{cli.OneLine(err)}
	}
	for _, r := range records {
		c, err := catalog.Decode(r.Value)
		if err != nil {
			all = append(all, cli.OneLine(err))
			continue
		}
		body, err := json.Marshal(c)
		if err != nil {
			body = []byte(cli.OneLine(err))
		}
		all = append(all, fmt.Sprintf("%s %s", strings.TrimPrefix(fmt.Sprintf("%T", c), "catalog."), body))
	}
	return all
}
