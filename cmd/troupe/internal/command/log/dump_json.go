package log

import (
	"encoding/json"
	"fmt"
	"io"
	"strings"

	"troupe/cmd/troupe/internal/cli"
	"troupe/partitions/id"
	"troupe/wal"
	"troupe/wal/directory"
)

// dumpedLog is a log in JSON output, without its frames, which are streamed after it.
type dumpedLog struct {
	verifiedLog
	Slots       []dumpedSlot       `json:"slots"`
	Checkpoints []dumpedCheckpoint `json:"checkpoints"`
	Manifest    *DumpedManifest    `json:"manifest,omitempty"`
}

type dumpedSlot struct {
	Verifies bool       `json:"verifies"`
	Stands   bool       `json:"stands"`
	Sequence uint64     `json:"sequence"`
	Term     id.Term    `json:"term"`
	Vote     id.Replica `json:"vote"`
	Commit   id.Index   `json:"commit"`
	Durable  id.Index   `json:"durable"`
	Phase    wal.Phase  `json:"phase"`
}

type dumpedCheckpoint struct {
	Name      string       `json:"name"`
	Bytes     int64        `json:"bytes"`
	Verifies  bool         `json:"verifies"`
	Index     id.Index     `json:"index"`
	Term      id.Term      `json:"term"`
	LogStart  id.Offset    `json:"log_start"`
	Next      id.Offset    `json:"next_offset"`
	Producers int          `json:"producers"`
	Voters    []id.Replica `json:"voters"`

	Compaction  *dumpedPoint `json:"compaction,omitempty"`
	RequiredEnd id.Offset    `json:"required_end,omitempty"`
	Tier        *tierSummary `json:"tier,omitempty"`
}

// dumpJSON prints one document per log. It streams one line per frame, because there may be
// millions.
func dumpJSON(s *cli.Session, l *logs, d dumpFlags) error {
	for _, stored := range l.Replicas {
		i, err := l.Inspect(stored)
		if err != nil {
			return err
		}
		head, err := json.MarshalIndent(dumpedOf(l, i), "", "  ")
		if err != nil {
			return err
		}
		fmt.Fprint(s.Out, strings.TrimSuffix(string(head), "\n}"))
		if i.Compacted != nil {
			err = dumpArray(s.Out, "compacted_content", func(visit func(DumpedCompacted) error) error {
				return eachCompacted(i, d, visit)
			})
		}
		if err == nil {
			err = dumpArray(s.Out, "frames", func(visit func(dumpedFrame) error) error { return l.each(stored, d, visit) })
		}
		fmt.Fprintln(s.Out, "\n}")
		if err != nil {
			return err
		}
	}
	return nil
}

// dumpArray adds a member to an open JSON object, with a line for each element.
func dumpArray[T any](out io.Writer, name string, each func(visit func(T) error) error) error {
	fmt.Fprintf(out, ",\n  %q: [", name)
	defer fmt.Fprint(out, "\n  ]")
	comma := "\n    "
	return each(func(element T) error {
		line, err := json.Marshal(element)
		if err == nil {
			_, err = fmt.Fprintf(out, "%s%s", comma, line)
		}
		comma = ",\n    "
		return err
	})
}

func dumpedOf(l *logs, i *directory.Inspection) dumpedLog {
	d := dumpedLog{verifiedLog: l.verified(i), Slots: []dumpedSlot{}, Checkpoints: []dumpedCheckpoint{}}
	d.Manifest = dumpedManifestOf(i.Compacted)
	for _, slot := range i.Slots {
		h := slot.Slot.HardState
		d.Slots = append(d.Slots, dumpedSlot{slot.Err == nil, slot.Stands, slot.Slot.Sequence, h.Term, h.Vote, h.Commit, slot.Slot.Durable, slot.Slot.Phase})
	}
	for _, c := range i.Checkpoints {
		out := dumpedCheckpoint{Name: c.Name, Bytes: c.Bytes, Verifies: c.Err == nil}
		if p := c.Checkpoint; p != nil {
			out.Index, out.Term, out.LogStart, out.Next = p.Index, p.Term, p.LogStart, p.NextOffset
			out.Producers, out.Voters = len(p.Producers), p.Configuration.Voters
			out.Compaction, out.RequiredEnd = dumpedPointOf(p.Compaction.CompactionPoint), p.RequiredEnd
			out.Tier = tierSummaryOf(p.Tier)
		}
		d.Checkpoints = append(d.Checkpoints, out)
	}
	return d
}
