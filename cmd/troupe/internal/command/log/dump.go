package log

import (
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"troupe/cmd/troupe/internal/cli"
	"troupe/cmd/troupe/internal/cli/view"
	"troupe/cmd/troupe/terminal"
	"troupe/gateway/tools/display"
	"troupe/partitions"
	"troupe/partitions/batch"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
	"troupe/partitions/queues"
	"troupe/partitions/tier"
	"troupe/wal"
	"troupe/wal/directory"
)

// dumpFlags holds the flags of log dump.
type dumpFlags struct {
	partition string
	from      uint64
	limit     int
	records   bool
	values    bool
}

func logDumpCommand(s *cli.Session) *cobra.Command {
	var d dumpFlags
	command := &cobra.Command{
		Use:   "dump DIR",
		Short: "Print a log's entries, Raft state and checkpoints",
		Long: `Print the structure of the logs in DIR, which is a broker's data directory or one replica's
directory. The broker must be stopped, unless DIR is in aside/. The command is read-only.

The output shows the broker and cluster IDs, the stored Raft term and vote (hard state), the
checkpoints and one row per log entry. Corrupt ranges are marked where they occur. For the catalog's
log it also shows the metadata commands, with user credentials hidden. A transaction appears as a
begin entry, its batches, and a commit or abort marker; --output json adds their producer IDs.
An entry that updates a queue shows the queue's ID and the new state of each affected offset.
A tier entry commits an upload to the bucket, and shows the new tier end and manifest.

For a compacted partition it also shows the manifest, the compacted segments and one row per
compacted batch, unless --from is set. With --records, it shows one row per compacted record, with
its key, instead of one per batch.

With --values, the command instead prints the records of one log, one per line, in the JSON format
of consume and produce. It leaves out aborted transactions and tiered records. It includes what
consumers may never have seen: unacknowledged writes and open transactions.`,
		Example: `  troupe log dump ./troupe-data --partition hello/0 -n 20
  troupe log dump ./troupe-data/replicas/t17-p0-r3 --from 1000 --output json
  troupe log dump ./troupe-data --partition accounts/0 --records
  troupe log dump ./troupe-data --partition hello/0 --values`,
		Args: cli.OneDirectory,
		RunE: func(_ *cobra.Command, arguments []string) error {
			if d.limit < 0 {
				return terminal.Usagef("invalid value %d for -n: must not be negative", d.limit)
			}
			if d.values && (d.limit > 0 || d.from > 0 || d.records) {
				return terminal.Usagef("--values cannot be used with -n, --from or --records")
			}
			l, err := openLogs("dump", arguments[0], d.partition)
			if err != nil {
				return err
			}
			return errors.Join(dumpLogs(s, l, d), l.Close())
		},
	}
	partitionFlag(command, &d.partition)
	command.Flags().Uint64Var(&d.from, "from", 0, "index of the first entry to print")
	command.Flags().IntVarP(&d.limit, "count", "n", 0, "maximum number of entries, and of compacted batches or records, per log (default: all)")
	command.Flags().BoolVar(&d.records, "records", false, "print each record of the compacted segments, with its key")
	command.Flags().BoolVar(&d.values, "values", false, "print only the records of one log, with their values, as JSON")
	return command
}

// dumpedFrame is a frame, or a corrupt range of bytes, as a dump shows it.
type dumpedFrame struct {
	Index      id.Index     `json:"index"`
	Term       id.Term      `json:"term,omitempty"`
	Type       string       `json:"type"`
	First      *id.Offset   `json:"first_offset,omitempty"`
	Next       *id.Offset   `json:"next_offset,omitempty"`
	Records    int32        `json:"records"`
	AppendTime id.Timestamp `json:"append_time_ms"`
	Synced     id.Index     `json:"synced"`
	Bytes      int64        `json:"bytes"`
	Segment    string       `json:"segment"`
	At         int64        `json:"at"`
	Commands   []string     `json:"commands,omitempty"` // only in the catalog's log
	Compaction *dumpedPoint `json:"compaction,omitempty"`

	Transaction *dumpedTransaction `json:"transaction,omitempty"`
	Queue       *dumpedQueue       `json:"queue,omitempty"`
	Tier        *tierSummary       `json:"tier,omitempty"`
}

// dumpedQueue is the content of a queue entry.
type dumpedQueue struct {
	ID     queues.ID `json:"id"`
	Change string    `json:"change"`
}

// dumpedTransaction is the transaction of a begin entry, a transactional batch or a marker.
type dumpedTransaction struct {
	ID       string      `json:"transactional_id,omitempty"` // only in a begin entry
	Producer id.Producer `json:"producer_id"`
	Epoch    int16       `json:"producer_epoch"`
	Number   int64       `json:"number,omitempty"` // not in a batch
}

// maxDumpedChange is how much of a queue entry a table shows. One may have thousands of ranges.
const maxDumpedChange = 100

// typeBad is the type shown for corrupt bytes.
const typeBad = "DOES NOT VERIFY"

// describeFrame converts a frame or a corrupt range for a dump.
func describeFrame(f directory.Stretch) dumpedFrame {
	d := dumpedFrame{Index: f.Index, Type: typeBad, Bytes: f.End - f.At, Segment: f.Segment, At: f.At}
	if f.Bad {
		return d
	}
	e := &f.Frame.Entry
	d.Term, d.AppendTime, d.Synced = e.Term, e.AppendTime, f.Frame.Synced
	span := func(first, next id.Offset) { d.First, d.Next = &first, &next }
	switch e.Type {
	case partitions.EntryBatch:
		d.Type = "batch"
		if h, err := batch.ParseHeader(e.Payload); err == nil {
			span(h.BaseOffset, h.NextOffset())
			d.Records = h.Records
			if h.Transactional() {
				d.Transaction = &dumpedTransaction{Producer: h.Producer, Epoch: h.Epoch}
			}
		}
		if m, err := batch.ParseMarker(e.Payload); err == nil {
			d.Type, d.Transaction.Number = "abort", m.Number
			if m.Commit {
				d.Type = "commit"
			}
		}
	case partitions.EntryBegin:
		d.Type = "begin"
		if b, err := partitions.ParseBegin(e.Payload); err == nil {
			d.Transaction = &dumpedTransaction{ID: b.ID, Producer: b.Producer, Epoch: b.Epoch, Number: int64(b.Number)}
		}
	case partitions.EntryQueue:
		d.Type = "queue"
		if u, err := queues.ParseUpdate(e.Payload); err == nil {
			d.Queue = &dumpedQueue{ID: u.Queue, Change: u.String()}
		}
	case partitions.EntryLogStart:
		d.Type = "log start"
		if len(e.Payload) == 8 {
			at := id.Offset(binary.LittleEndian.Uint64(e.Payload))
			d.First = &at
		}
	case partitions.EntryGap:
		d.Type = "gap"
		if g, err := partitions.ParseGap(e.Payload); err == nil {
			span(g.First, g.Next)
		}
	case partitions.EntryCompaction:
		d.Type = "compaction"
		if p, err := partitions.ParseCompactionPoint(e.Payload); err == nil {
			d.Compaction = new(dumpedPoint(p))
		}
	case partitions.EntryTier:
		d.Type = "tier"
		if state, err := tier.ParseState(e.Payload); err == nil {
			d.Tier = tierSummaryOf(state)
		}
	default:
		d.Type = cmp.Or(plainEntries[e.Type], fmt.Sprintf("type %d", e.Type))
	}
	return d
}

// plainEntries names the types of entries whose payload is not shown.
var plainEntries = map[partitions.EntryType]string{
	partitions.EntryEmpty: "empty", partitions.EntryConfiguration: "configuration",
	partitions.EntryExpiry: "producer expiry", partitions.EntryRedate: "redate",
	partitions.EntryRename: "rename", partitions.EntryReuse: "reuse", partitions.EntryDate: "date",
}

// row returns the frame as a table row.
func (d dumpedFrame) row() []string {
	number := func(n uint64) string {
		if d.Type == typeBad {
			return ""
		}
		return strconv.FormatUint(n, 10)
	}
	span, records, at := "", "", ""
	switch {
	case d.First != nil && d.Next != nil:
		span = view.Offsets(*d.First, *d.Next)
		records = strconv.Itoa(int(d.Records))
	case d.First != nil:
		span = fmt.Sprintf("from %d", *d.First)
	case d.Compaction != nil:
		span = d.Compaction.String()
	case d.Tier != nil:
		span = d.Tier.String()
	case d.Queue != nil:
		span = d.Queue.Change
		if len(span) > maxDumpedChange {
			span = span[:maxDumpedChange] + "..."
		}
	case d.Transaction != nil:
		span = fmt.Sprintf("transaction %d of %q", d.Transaction.Number, d.Transaction.ID)
	}
	if d.AppendTime != 0 {
		at = dumpedTime(d.AppendTime)
	}
	row := []string{strconv.FormatUint(uint64(d.Index), 10), number(uint64(d.Term)), d.Type, span, records, at, number(uint64(d.Synced)),
		strconv.FormatInt(d.Bytes, 10), strings.TrimLeft(d.Segment, "0") + ":" + strconv.FormatInt(d.At, 10)}
	if d.Commands != nil {
		row = append(row, strings.Join(d.Commands, "; "))
	}
	return row
}

func dumpedTime(t id.Timestamp) string {
	return time.UnixMilli(int64(t)).UTC().Format("2006-01-02T15:04:05.000Z")
}

var dumpTitles = []string{"INDEX", "TERM", "TYPE", "OFFSETS", "RECORDS", "APPENDED", "SYNCED", "BYTES", "SEGMENT:BYTE"}

// tableChunkRows is the number of rows that are aligned together. Aligning all of them would hold
// millions in memory.
const tableChunkRows = 500

// dumpLogs prints all selected logs.
func dumpLogs(s *cli.Session, l *logs, d dumpFlags) error {
	if d.values {
		return dumpValues(s, l)
	}
	if s.Output == "json" {
		return dumpJSON(s, l, d)
	}
	if l.Data != "" {
		fmt.Fprintf(s.Out, "directory %s: %s\n", l.directory, l.describeIdentity())
	}
	for _, stored := range l.Replicas {
		i, err := l.Inspect(stored)
		if err != nil {
			return err
		}
		if err := dumpState(s, l, i); err != nil || stored.Missing {
			return err
		}
		if err := dumpCompacted(s, i, d); err != nil {
			return err
		}
		fmt.Fprintln(s.Out)
		table := chunkedTable{session: s, titles: dumpTitles, started: true}
		if stored.Partition == catalog.Partition() {
			table.titles = append(slices.Clone(dumpTitles), "COMMANDS")
		}
		if err := l.each(stored, d, func(f dumpedFrame) error { return table.add(f.row()) }); err != nil {
			return err
		}
		if err := table.flush(); err != nil {
			return err
		}
	}
	return nil
}

// each visits the frames that the flags select.
func (l *logs) each(stored directory.Stored, d dumpFlags, visit func(dumpedFrame) error) error {
	n := 0
	return l.Frames(stored, id.Index(d.from), func(f directory.Stretch) (bool, error) {
		n++
		frame := describeFrame(f)
		if stored.Partition == catalog.Partition() {
			frame.Commands = commandsIn(f)
		}
		return d.limit == 0 || n < d.limit, visit(frame)
	})
}

// describeIdentity returns the broker and cluster that own a data directory.
func (l *logs) describeIdentity() string {
	if problem := l.Problem(); problem != nil {
		return problem.Error()
	}
	cluster := "no cluster yet"
	if l.Identity.Cluster != 0 {
		cluster = "cluster " + l.Identity.Cluster.String()
	}
	return fmt.Sprintf("node %v, %s, incarnation %d, %s registered", l.Identity.Node, cluster,
		l.Identity.Incarnation, display.Plural(int64(len(l.Register)), "change"))
}

// phaseNotes describe logs that do not continue from a checkpoint.
var phaseNotes = map[wal.Phase]string{
	wal.PhaseEmpty: " (empty, waiting for its first snapshot)", wal.PhaseInstalling: " (installing a snapshot)",
}

// dumpState prints a log's health, hard state and checkpoints.
func dumpState(s *cli.Session, l *logs, i *directory.Inspection) error {
	registered := "registered"
	if !i.Stored.Registered {
		registered = "not registered"
	}
	fmt.Fprintf(s.Out, "\n%s, replica %d, %s: %s\n", l.title(i.Stored), i.Stored.Replica, registered, i.Health())
	if i.Journaled > 0 {
		fmt.Fprintf(s.Out, "the entries include %s from the commit journal, which the SLOT table does not reflect\n",
			display.Plural(int64(i.Journaled), "commit"))
	}
	if t := tierSummaryOf(i.Tier); t != nil {
		fmt.Fprintf(s.Out, "tiered storage: %v\n", t)
	}
	var rows [][]string
	for place, slot := range i.Slots {
		if slot.Err != nil {
			rows = append(rows, []string{strconv.Itoa(place), "", "", "", "", "", cli.OneLine(slot.Err)})
			continue
		}
		note := phaseNotes[slot.Slot.Phase]
		if slot.Stands {
			note = "current" + note
		}
		h := slot.Slot.HardState
		rows = append(rows, []string{strconv.Itoa(place), strconv.FormatUint(slot.Slot.Sequence, 10), strconv.FormatUint(uint64(h.Term), 10),
			strconv.FormatUint(uint64(h.Vote), 10), strconv.FormatUint(uint64(h.Commit), 10), strconv.FormatUint(uint64(slot.Slot.Durable), 10), note})
	}
	fmt.Fprintln(s.Out)
	if err := s.Table([]string{"SLOT", "SEQUENCE", "TERM", "VOTE", "COMMIT", "DURABLE", ""}, rows); err != nil || len(i.Checkpoints) == 0 {
		return err
	}
	rows = nil
	for _, c := range i.Checkpoints {
		if c.Err != nil {
			rows = append(rows, []string{c.Name, "", "", "", "", "", strconv.FormatInt(c.Bytes, 10), cli.OneLine(c.Err)})
			continue
		}
		p, note := c.Checkpoint, ""
		if t := tierSummaryOf(p.Tier); t != nil {
			note = t.String()
		}
		rows = append(rows, []string{c.Name, strconv.FormatUint(uint64(p.Term), 10), strconv.FormatInt(int64(p.LogStart), 10),
			strconv.FormatInt(int64(p.NextOffset), 10), strconv.Itoa(len(p.Producers)), fmt.Sprint(p.Configuration.Voters), strconv.FormatInt(c.Bytes, 10), note})
	}
	fmt.Fprintln(s.Out)
	return s.Table([]string{"CHECKPOINT", "TERM", "LOG START", "NEXT OFFSET", "PRODUCERS", "VOTERS", "BYTES", ""}, rows)
}
