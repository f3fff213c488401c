package log

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"troupe/cmd/troupe/internal/cli"
	"troupe/cmd/troupe/internal/cli/view"
	"troupe/cmd/troupe/terminal"
	"troupe/gateway/tools/display"
	"troupe/partitions"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
	"troupe/partitions/schemas"
	"troupe/partitions/transactions"
	"troupe/wal/directory"
)

// repairFlags holds the flags of log repair.
type repairFlags struct {
	partition  string
	acceptLoss bool
	// acceptJournalLoss is acceptLoss for every log whose commit journal was lost.
	acceptJournalLoss bool
	dryRun            bool
}

func logRepairCommand(s *cli.Session) *cobra.Command {
	var r repairFlags
	command := &cobra.Command{
		Use:   "repair DIR",
		Short: "Truncate torn writes, or discard the corrupt parts of a log",
		Long: `Repair the logs in DIR. The broker must be stopped. By default, the command only replays the
commit journal and truncates torn writes: incomplete writes that were never acknowledged. A broker
does the same at startup. Corrupt logs are left unchanged unless you pass --accept-loss.

If a damaged partition has other replicas, start the broker: it repairs the log from those replicas.
If they are damaged or lost too, start all brokers and use troupe partition recover.
If there is no other replica, the partition is read-only: the broker serves the intact records, and
reports the damage in its responses.

--accept-loss discards the corrupt entries of one log and makes it writable again. The lost records
leave a gap in the offsets, which is reported to consumers. These offsets are never reused. If the
number of lost records is unknown, the gap covers the largest possible number.

If the commit journal is missing or corrupt after a crash, every log on the broker may have lost its
last writes. --accept-journal-loss applies --accept-loss to all these logs, except those that have
other replicas. Each log keeps its intact records, and continues after a gap in the offsets.

In a compacted partition, --accept-loss also discards the corrupt blocks of compacted segments, and
rebuilds a missing or corrupt manifest from the segments. If records are lost, keys may be missing
or show older values afterwards.

In a tiered partition, discarded entries cost no records that are already in the bucket.

Discarding records can break the atomicity of transactions. A transaction that was open at a gap in
the offsets is aborted in this partition, even if it committed in other partitions.

The original files are moved to aside/ in the data directory and are never deleted automatically.
Before you accept a loss, try to restore the files from a backup or a disk mirror.`,
		Example: `  # Truncate torn writes only
  troupe log repair ./troupe-data

  # Show which entries would be discarded, then discard them
  troupe log repair ./troupe-data --partition hello/0 --accept-loss --dry-run
  troupe log repair ./troupe-data --partition hello/0 --accept-loss`,
		Args: cli.OneDirectory,
		RunE: func(_ *cobra.Command, arguments []string) error {
			l, err := openLogs("repair", arguments[0], r.partition)
			if err != nil {
				return err
			}
			if r.acceptLoss && len(l.Replicas) != 1 {
				err = terminal.Usagef("--accept-loss applies to one log, but %s has %d logs; select one with "+
					"--partition or pass its replica directory", arguments[0], len(l.Replicas))
				return errors.Join(err, l.Close())
			}
			return errors.Join(repairLogs(s, l, r), l.Close())
		},
	}
	partitionFlag(command, &r.partition)
	command.Flags().BoolVar(&r.acceptLoss, "accept-loss", false, "discard the corrupt entries of one log")
	command.Flags().BoolVar(&r.acceptJournalLoss, "accept-journal-loss", false,
		"accept the loss of writes in a missing or corrupt commit journal, and make the affected logs writable again")
	command.Flags().BoolVar(&r.dryRun, "dry-run", false, "show the repairs without changing anything")
	return command
}

// repairedLog is the result for one log.
type repairedLog struct {
	Partition string      `json:"partition"`
	Replica   id.Replica  `json:"replica"`
	Health    string      `json:"health"`
	Repaired  bool        `json:"repaired"`
	Torn      int64       `json:"torn_bytes"`
	Lost      []LostRange `json:"lost"`
	Aside     string      `json:"aside,omitempty"`
	Refusal   string      `json:"refusal,omitempty"`

	Compacted *repairedCompacted `json:"compacted,omitempty"`
	// TierEnd is the offset below which Lost costs no records, because they are in the bucket.
	TierEnd id.Offset `json:"tier_end,omitempty"`
	Warning string    `json:"warning,omitempty"`
	// Replayed is set if the commit journal was replayed just before this log's repair.
	Replayed bool `json:"replayed_journal,omitempty"`

	summary string // for text output
}

// LostRange is a range of entries that is, or would be, discarded.
type LostRange struct {
	First id.Index  `json:"first_index"`
	Last  id.Index  `json:"last_index"`
	From  id.Offset `json:"first_offset"`
	Next  id.Offset `json:"next_offset"`
	// Exact means that the entries had exactly these offsets. Otherwise the range is an upper
	// bound.
	Exact bool `json:"exact"`
}

// repairLogs repairs every log that it may, and prints the results.
func repairLogs(s *cli.Session, l *logs, r repairFlags) error {
	report := []repairedLog{}
	var rejected, failed error
	count := 0
	for _, stored := range l.Replicas {
		i, err := l.Inspect(stored)
		if err != nil {
			return err
		}
		done, err := l.repair(i, r)
		report = append(report, done)
		switch {
		case err == nil:
		case errors.Is(err, partitions.ErrDamaged), errors.Is(err, directory.ErrBeyondRepair), errors.Is(err, directory.ErrHasPeers), errors.Is(err, partitions.ErrNewer):
			rejected, count = errors.Join(rejected, err), count+1
		default:
			failed = err
		}
		if failed != nil {
			break
		}
	}
	if err := printRepaired(s, report, r.dryRun, count > 1); err != nil {
		return err
	}
	switch {
	case failed != nil:
		return failed
	case count > 1:
		return fmt.Errorf("%d of %s could not be repaired; see the errors above",
			count, display.Plural(int64(len(report)), "log"))
	}
	return rejected
}

// repair repairs one log, or returns why it cannot. It returns a report in both cases.
func (l *logs) repair(i *directory.Inspection, r repairFlags) (repairedLog, error) {
	health := i.Health()
	report := repairedLog{Partition: l.title(i.Stored), Replica: i.Stored.Replica, Health: health.String(), Lost: []LostRange{}}
	reject := func(err error) (repairedLog, error) {
		report.Refusal = err.Error()
		return report, err
	}
	var accepted *directory.Loss
	if health >= directory.HealthHole && !i.Finishable {
		loss, err := i.Loss()
		switch {
		case errors.Is(err, directory.ErrHasPeers):
			return reject(l.hasPeersError(i.Stored, ""))
		case err != nil:
			return reject(err)
		}
		report.setLoss(loss)
		switch {
		case i.Stored.Partition == catalog.Partition() && !loss.Folded:
			return reject(fmt.Errorf("%s: %w: discarding catalog entries could cause topic and replica IDs to be "+
				"reused; restore the directory from a backup", report.Partition, directory.ErrBeyondRepair))
		case l.peers(i.Stored) != "":
			return reject(l.hasPeersError(i.Stored, " ("+l.peers(i.Stored)+")"))
		case i.JournalLost && !r.acceptLoss && !r.acceptJournalLoss:
			return reject(fmt.Errorf("%s: %w: its last writes may be lost with the commit journal; nothing was changed; "+
				"use `--accept-journal-loss` to continue without them", report.Partition, errLogDamaged{}))
		case !i.JournalLost && !r.acceptLoss:
			return reject(fmt.Errorf(
				"%s: %w; nothing was changed; use `--partition %s --accept-loss` to discard %s", report.Partition,
				errLogDamaged{}, report.Partition, report.loss()))
		}
		accepted = loss
		if report.losesRecords() {
			report.Warning = l.lossWarning(i, loss)
		} else if report.TierEnd > 0 && len(report.Lost) > 0 {
			report.Warning = l.transactionWarning(i) // one may continue beyond the tier end
		}
	}
	if r.dryRun {
		report.summary = l.dryRunText(i, &report)
		return report, nil
	}
	done, err := l.Repair(i, accepted)
	if err != nil {
		return reject(err)
	}
	report.Repaired = done.Finished || done.Torn > 0 || accepted != nil
	report.Torn, report.Aside, report.Replayed = done.Torn, done.Aside, done.Replayed
	report.summary = report.resultText(done, health)
	return report, nil
}

// errLogDamaged wraps partitions.ErrDamaged with a message for operators.
type errLogDamaged struct{}

func (errLogDamaged) Error() string { return "the log is damaged" }
func (errLogDamaged) Unwrap() error { return partitions.ErrDamaged }

// lossWarning returns the consequences of a loss of records that go beyond those records, or "".
func (l *logs) lossWarning(i *directory.Inspection, loss *directory.Loss) string {
	var warnings []string
	if loss.Compacted != nil || l.compacts(i.Stored) {
		warnings = append(warnings, compactedLossWarning)
	}
	if warning := l.transactionWarning(i); warning != "" {
		warnings = append(warnings, warning)
	}
	return strings.Join(warnings, "; also, ")
}

// hasPeersError returns the error for a log whose lost entries other replicas may still have.
func (l *logs) hasPeersError(s directory.Stored, why string) error {
	name, compare, otherwise := l.title(s), "`troupe cluster verify`", "`troupe partition recover --all --accept-loss`"
	if name != s.Partition.String() { // broker commands need the topic's name
		compare, otherwise = "`troupe cluster verify "+name+"`", "`troupe partition recover "+name+" --accept-loss`"
	}
	if s.Partition == catalog.Partition() {
		otherwise = "`troupe cluster recover`"
	}
	return fmt.Errorf("%s: %w%s; nothing was changed; start the broker to repair the log from the other replicas, "+
		"then check it with %s; if the other replicas are damaged or lost too, use %s",
		name, directory.ErrHasPeers, why, compare, otherwise)
}

func (p *repairedLog) setLoss(loss *directory.Loss) {
	p.Compacted, p.TierEnd = repairedCompactedOf(loss.Compacted), loss.TierEnd
	for _, h := range loss.Holes {
		p.Lost = append(p.Lost, LostRange{h.From, h.To, h.Offsets.First, h.Offsets.Next, h.Exact})
	}
}

// segmentsEnd returns the offset below which lost entries cost no records.
func (p *repairedLog) segmentsEnd() id.Offset {
	if p.Compacted == nil {
		return p.TierEnd
	}
	return max(p.Compacted.End, p.TierEnd)
}

// losesRecords reports whether the repair discards offsets that may have had records.
func (p *repairedLog) losesRecords() bool {
	return p.Compacted != nil && len(p.Compacted.Lost) > 0 ||
		slices.ContainsFunc(p.Lost, func(h LostRange) bool { return max(h.From, p.segmentsEnd()) < h.Next })
}

// loss describes what is discarded.
func (p *repairedLog) loss() string {
	parts := p.Compacted.discarded()
	for _, h := range p.Lost {
		entries := fmt.Sprintf("entry %d", h.First)
		if h.Last > h.First {
			entries = fmt.Sprintf("entries %d to %d", h.First, h.Last)
		}
		empty := h.From == h.Next
		h.From = max(h.From, p.segmentsEnd())
		switch {
		case empty:
			entries += " (no records)"
		case h.Next <= p.TierEnd:
			entries += " (already in the bucket)"
		case h.From >= h.Next:
			entries += " (already compacted)"
		case h.Exact:
			entries += fmt.Sprintf(" (offsets %s)", view.Offsets(h.From, h.Next))
		default:
			entries += fmt.Sprintf(" (an unknown number of records from offset %d; writing resumes at offset %d)", h.From, h.Next)
		}
		parts = append(parts, entries)
	}
	return view.FirstNames(parts, 8)
}

// dryRunText describes what a repair would do.
func (l *logs) dryRunText(i *directory.Inspection, p *repairedLog) string {
	switch {
	case i.Finishable:
		return "would finish an interrupted repair"
	case p.loss() != "":
		return "would discard " + p.loss()
	case i.Torn > 0:
		return fmt.Sprintf("would truncate a torn write of %s (never acknowledged)", display.Plural(i.Torn, "byte"))
	case i.Journaled > 0:
		return fmt.Sprintf("would replay %s from the commit journal", display.Plural(int64(i.Journaled), "commit"))
	}
	return "intact; nothing to repair"
}

// resultText describes what a repair did.
func (p *repairedLog) resultText(done *directory.Repaired, health directory.Health) string {
	switch {
	case done.Finished:
		return "finished an interrupted repair"
	case p.loss() != "":
		return fmt.Sprintf("discarded %s; the original files are in %s", p.loss(), done.Aside)
	case done.Torn > 0:
		return fmt.Sprintf("truncated a torn write of %s (never acknowledged); a copy is in %s",
			display.Plural(done.Torn, "byte"), done.Aside)
	case health == directory.HealthSpare:
		return "no data is missing; the broker does not need the damaged checkpoint to start"
	}
	return "intact; nothing to repair"
}

// printRepaired prints one line per log. It prints the logs' errors only if printErrors is set,
// because a single one is reported as the command's error.
func printRepaired(s *cli.Session, report []repairedLog, dryRun, printErrors bool) error {
	if s.Output == "json" {
		return s.JSON(map[string]any{"dry_run": dryRun, "logs": report})
	}
	if slices.ContainsFunc(report, func(p repairedLog) bool { return p.Replayed }) {
		fmt.Fprintln(s.Out, "replayed the commit journal")
	}
	for _, p := range report {
		if p.Refusal == "" {
			fmt.Fprintf(s.Out, "%s: %s\n", p.Partition, p.summary)
			if p.Warning != "" {
				fmt.Fprintf(s.Out, "%s: warning: %s\n", p.Partition, p.Warning)
			}
		} else if printErrors {
			fmt.Fprintf(s.Out, "%s\n", p.Refusal)
		}
	}
	return nil
}

// transactionWarning returns what a loss of records in a log means for transactions or schemas, or "".
func (l *logs) transactionWarning(i *directory.Inspection) string {
	if i.Stored.Partition.Topic == schemas.TopicID {
		return view.SchemaLossWarning
	}
	if i.Stored.Partition.Topic == transactions.TopicID {
		return view.CoordinatorLossWarning
	}
	used := slices.ContainsFunc(i.Checkpoints, func(f directory.CheckpointFound) bool {
		return f.Checkpoint != nil && f.Checkpoint.Transactions != nil
	})
	// The inspection has read these frames, and the repair reports any error in reading them again.
	_ = l.Frames(i.Stored, 0, func(f directory.Stretch) (bool, error) {
		used = used || describeFrame(f).Transaction != nil
		return !used, nil
	})
	if used {
		return view.TransactionLossWarning
	}
	return ""
}
