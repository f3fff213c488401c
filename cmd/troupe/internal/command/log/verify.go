package log

import (
	"errors"
	"fmt"
	"strconv"

	"github.com/dustin/go-humanize"
	"github.com/spf13/cobra"

	"troupe/cmd/troupe/internal/cli"
	"troupe/cmd/troupe/internal/cli/view"
	"troupe/cmd/troupe/terminal"
	"troupe/gateway/tools/display"
	"troupe/partitions/id"
	"troupe/wal/directory"
)

func logVerifyCommand(s *cli.Session) *cobra.Command {
	var partition string
	command := &cobra.Command{
		Use:   "verify DIR",
		Short: "Verify every checksum of the logs in a directory",
		Long: `Verify the logs in DIR, which is a broker's data directory or one replica's directory. The broker
must be stopped. The command writes nothing, so DIR may be a read-only copy. It checks every
checksum. It also checks that no entries or offsets are missing, and that the checkpoints match the
log.

For a compacted partition it also verifies the manifest and every compacted segment, and checks that
there is no gap between those segments and the start of the log. Compacted segments are listed in a
second table and are not counted in the first.

For a tiered partition, another table shows which offsets are in the bucket. The log need not have
those, and the bucket is not contacted.

After a crash, the last writes may be only in the broker's commit journal. The command counts
these writes as part of the log, as the broker will at its next start. It cannot do so if DIR is a
replica directory outside its data directory.

HEALTH is one of:
  whole                no problems found
  torn                 a crash left an unacknowledged partial write; the next start truncates it
  spare damaged        a redundant checkpoint is corrupt; no data is missing
  damaged: hole        some entries or compacted files are missing or corrupt; the rest is intact
  damaged: amnesia     the log's tail or Raft state is damaged; the extent of the loss is unknown
  contradicts itself   checksums are valid but the contents are inconsistent; this is a bug
  newer                written by a newer version of Troupe

Exits with status 0 if every log's HEALTH is "whole" or "torn", 10 if any is damaged, and 1 if the
logs could not be checked.`,
		Example: `  troupe log verify ./troupe-data
  troupe log verify ./troupe-data --partition hello/0 --output json
  troupe log verify ./troupe-data/replicas/t17-p0-r3`,
		Args: cli.OneDirectory,
		RunE: func(_ *cobra.Command, arguments []string) error {
			l, err := openLogs("verify", arguments[0], partition)
			if err != nil {
				return err
			}
			return errors.Join(verifyLogs(s, l), l.Close())
		},
	}
	partitionFlag(command, &partition)
	return command
}

// verifiedLog is one log in JSON output.
type verifiedLog struct {
	Partition  string     `json:"partition"`
	Replica    id.Replica `json:"replica"`
	Directory  string     `json:"directory"`
	Base64     string     `json:"directory_base64,omitempty"` // set if the name is not valid UTF-8
	Registered bool       `json:"registered"`
	Health     string     `json:"health"`
	First      id.Index   `json:"first_index"`
	Last       id.Index   `json:"last_index"`
	Entries    int64      `json:"entries"`
	Batches    int64      `json:"batches"`
	Records    int64      `json:"records"`
	LogStart   id.Offset  `json:"log_start"`
	Next       id.Offset  `json:"next_offset"`
	Durable    id.Index   `json:"durable_index"`
	Segments   int        `json:"segments"`
	Bytes      int64      `json:"bytes"`
	Torn       int64      `json:"torn_bytes"`
	Findings   []Finding  `json:"findings"`

	Compacted *compactedSummary `json:"compacted,omitempty"`
	Tier      *tierSummary      `json:"tier,omitempty"`
	// Journaled counts the commits that are included from the commit journal.
	Journaled int `json:"journal_commits,omitempty"`
}

// Finding is one problem in a log.
type Finding struct {
	Health string   `json:"health"`
	File   string   `json:"file,omitempty"`
	At     int64    `json:"at,omitempty"`
	Index  id.Index `json:"index,omitempty"`
	Text   string   `json:"text"`
}

// verified converts an inspection for output.
func (l *logs) verified(i *directory.Inspection) verifiedLog {
	v := verifiedLog{
		Partition: l.title(i.Stored), Replica: i.Stored.Replica, Directory: i.Stored.Path, Base64: display.CodedText(i.Stored.Path), Registered: i.Stored.Registered,
		Health: i.Health().String(), First: i.First, Last: i.Last, Entries: i.Frames, Batches: i.Batches, Records: i.Records,
		LogStart: i.LogStart, Next: i.Next, Durable: i.Durable, Segments: i.Segments, Bytes: i.Bytes, Torn: i.Torn, Findings: []Finding{},
		Compacted: compactedSummaryOf(i.Compacted), Tier: tierSummaryOf(i.Tier), Journaled: i.Journaled,
	}
	for _, f := range i.Findings {
		v.Findings = append(v.Findings, Finding{f.Health.String(), f.File, f.At, f.Index, f.Text})
	}
	return v
}

// verifyLogs inspects all selected logs and prints the results.
func verifyLogs(s *cli.Session, l *logs) error {
	all := []verifiedLog{}
	worst, damaged, journalLost := directory.HealthWhole, 0, false
	for _, stored := range l.Replicas {
		i, err := l.Inspect(stored)
		if err != nil {
			return err
		}
		worst, journalLost = max(worst, i.Health()), journalLost || i.JournalLost
		if i.Health() >= directory.HealthSpare {
			damaged++
		}
		all = append(all, l.verified(i))
	}
	problem := l.Problem()
	if err := printVerified(s, l, all, problem); err != nil {
		return err
	}
	switch {
	case worst == directory.HealthNewer:
		return fmt.Errorf("cannot verify logs written by a newer version of Troupe (this is %s); nothing was changed",
			terminal.Version())
	case problem != nil:
		return cli.Exitf(cli.ExitUnhealthy,
			"%s: %v; a broker cannot start on this directory until you restore that file from a backup", l.Data, problem)
	case journalLost:
		return cli.Exitf(cli.ExitUnhealthy, "found damage in %d of %s: the commit journal was missing or corrupt after a "+
			"crash; see --accept-journal-loss in `troupe log repair --help`", damaged, display.Plural(int64(len(all)), "log"))
	case damaged > 0:
		return cli.Exitf(cli.ExitUnhealthy, "found damage in %d of %s; see `troupe log repair --help`", damaged, display.Plural(int64(len(all)), "log"))
	}
	return nil
}

// printVerified prints a table of the logs, followed by their problems.
func printVerified(s *cli.Session, l *logs, all []verifiedLog, problem error) error {
	if s.Output == "json" {
		fields := map[string]any{"directory": l.directory, "logs": all}
		if problem != nil {
			fields["problem"] = problem.Error()
		}
		return s.JSON(fields)
	}
	var rows [][]string
	var journaled int64
	for _, v := range all {
		journaled += int64(v.Journaled)
		rows = append(rows, []string{
			v.Partition, strconv.FormatUint(uint64(v.Replica), 10), v.Health, humanize.Comma(v.Entries), humanize.Comma(v.Records),
			view.Offsets(v.LogStart, v.Next), strconv.Itoa(v.Segments), display.BytesText(v.Bytes),
		})
	}
	if err := s.Table([]string{"PARTITION", "REPLICA", "HEALTH", "ENTRIES", "RECORDS", "OFFSETS", "SEGMENTS", "SIZE"}, rows); err != nil {
		return err
	}
	if err := printCompactedSummaries(s, all); err != nil {
		return err
	}
	if err := printTierSummaries(s, all); err != nil {
		return err
	}
	if journaled > 0 {
		fmt.Fprintf(s.Out, "\nincludes %s from the commit journal, which the next start or repair replays\n",
			display.Plural(journaled, "commit"))
	}
	for _, v := range all {
		if !v.Registered && l.Data != "" {
			fmt.Fprintf(s.Out,
				"\n%s: replica %d is not registered in this data directory, so the broker ignores it: %s\n",
				v.Partition, v.Replica, v.Directory)
		}
		for _, f := range v.Findings {
			fmt.Fprintf(s.Out, "\n%s: %s: %s%s\n", v.Partition, f.Health, f.where(), f.Text)
		}
	}
	return nil
}

// where returns a finding's location, as a prefix for its text.
func (f Finding) where() string {
	switch {
	case f.File == "":
		return ""
	case f.At == 0:
		return f.File + ": "
	}
	return fmt.Sprintf("%s at byte %d: ", f.File, f.At)
}
