package log

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strconv"

	"github.com/dustin/go-humanize"
	"github.com/spf13/cobra"

	"troupe/cmd/troupe/internal/cli"
	"troupe/cmd/troupe/internal/cli/view"
	"troupe/cmd/troupe/internal/offline"
	"troupe/cmd/troupe/terminal"
	"troupe/gateway/tools/display"
	"troupe/partitions/id"
	"troupe/wal/directory"
)

func logAsideCommand(s *cli.Session) *cobra.Command {
	return cli.Group("aside", "List, export and delete the logs that a broker has set aside",
		asideListCommand(s), asideExportCommand(s), asideDeleteCommand(s))
}

func asideListCommand(s *cli.Session) *cobra.Command {
	return &cobra.Command{
		Use:   "list DIR",
		Short: "List the entries in a data directory's aside/",
		Long: `List the entries in DIR/aside/, where DIR is a broker's data directory. The broker may be running.
PARTITION has the topic's ID, as in ` + "`troupe topic list`" + `. LOG is the directory for ` + "`troupe log dump`" + `.

KIND is one of:
  abandoned   a replica that a recovery did not choose; it is deleted if the disk is nearly full
  diverged    a replica with entries that its leader lacks; the cluster is unhealthy while it exists
  original    a log's files from before a repair or recovery
  journal     a damaged commit journal
  unknown     anything else`,
		Example: `  troupe log aside list /var/lib/troupe`,
		Args:    cli.OneArgument("data directory"),
		RunE: func(_ *cobra.Command, arguments []string) error {
			all, err := offline.ListAside(arguments[0])
			if err != nil {
				return err
			}
			if s.Output == "json" {
				return s.JSON(map[string]any{"entries": all})
			}
			var rows [][]string
			for _, e := range all {
				rows = append(rows, append(asideRow(e), cmp.Or(e.Log, "-")))
			}
			return s.Table(asideTitles("LOG"), rows)
		},
	}
}

func asideTitles(more ...string) []string {
	return append([]string{"ENTRY", "KIND", "PARTITION", "FILES", "SIZE", "LAST WRITE"}, more...)
}

func asideRow(e offline.AsideEntry) []string {
	written := "-"
	if e.Files > 0 {
		written = display.TimeText(id.Timestamp(e.Modified.UnixMilli()))
	}
	return []string{e.Name, e.Kind, cmp.Or(e.Partition, "-"), strconv.Itoa(e.Files), display.BytesText(e.Bytes), written}
}

// findAside returns an entry that is complete.
func findAside(data, name string) (offline.AsideEntry, error) {
	e, err := offline.FindAside(data, name)
	if err == nil && e.Unfinished {
		err = fmt.Errorf("the broker has not yet moved the replica into %s; start the broker, and try again", e.Name)
	}
	return e, err
}

func asideExportCommand(s *cli.Session) *cobra.Command {
	return &cobra.Command{
		Use:   "export DIR ENTRY",
		Short: "Write an entry of aside/ to standard output as a tar.gz archive",
		Long: `Write all files of an entry in DIR/aside/ to standard output, unchanged, as a gzipped tar archive.
The broker may be running. Unpack the archive before you delete the entry: that fails if the archive
is incomplete. ` + "`troupe log dump`" + ` reads the unpacked log on any machine.`,
		Example: `  troupe log aside export /var/lib/troupe t17-p0-r12-diverged-20260102T150405Z > saved.tar.gz`,
		Args: func(c *cobra.Command, arguments []string) error {
			if len(arguments) != 2 {
				return fmt.Errorf("`%s` takes a data directory and one entry, got %d arguments", c.UseLine(), len(arguments))
			}
			return nil
		},
		RunE: func(_ *cobra.Command, arguments []string) error {
			if terminal.IsTerminal(s.Out) {
				return terminal.Usagef("cannot write an archive to a terminal; redirect it to a file, " +
					"and run `kubectl exec` or `docker exec` without -t")
			}
			e, err := findAside(arguments[0], arguments[1])
			if err != nil {
				return err
			}
			return e.Export(s.Out)
		},
	}
}

func asideDeleteCommand(s *cli.Session) *cobra.Command {
	var acceptLoss bool
	command := &cobra.Command{
		Use:   "delete DIR ENTRY...",
		Short: "Show what entries of aside/ hold, and delete them",
		Long: `Read entries in DIR/aside/, show what they hold, and delete them. The broker may be running.

An entry may have the only copy of acknowledged records, so without --accept-loss the command deletes
nothing and exits with status 1. First save the records with ` + "`troupe log dump --values`" + `, or the
files with ` + "`troupe log aside export`" + `. For a damaged log, RECORDS counts only the readable ones.`,
		Example: `  troupe log aside delete /var/lib/troupe t17-p0-r12-1
  troupe log aside delete /var/lib/troupe t17-p0-r12-1 --accept-loss`,
		Args: func(c *cobra.Command, arguments []string) error {
			if len(arguments) < 2 {
				return fmt.Errorf("`%s` takes a data directory and at least one entry", c.UseLine())
			}
			return nil
		},
		RunE: func(c *cobra.Command, arguments []string) error {
			var all []asideContents
			for _, name := range slices.Compact(slices.Sorted(slices.Values(arguments[1:]))) {
				e, err := findAside(arguments[0], name)
				if err != nil {
					return err
				}
				all = append(all, inspectAside(e))
			}
			if err := printAsideContents(s, all); err != nil {
				return err
			}
			if !acceptLoss {
				return errors.New("nothing was deleted, because this may be the only copy of some records; " +
					"save it with `troupe log aside export`, and then pass --accept-loss")
			}
			for _, e := range all {
				if c.Context().Err() != nil {
					return fmt.Errorf("interrupted before %s was deleted", e.Name)
				}
				if err := e.Delete(); err != nil {
					return err
				}
				s.Statusf("deleted %s", e.Name)
			}
			return nil
		},
	}
	command.Flags().BoolVar(&acceptLoss, "accept-loss", false, "delete the entries, and any records that only they have")
	return command
}

// asideContents is an entry with what its log holds.
type asideContents struct {
	offline.AsideEntry
	Holds      *asideRecords `json:"holds,omitempty"`      // nil if that is unknown
	Unreadable string        `json:"unreadable,omitempty"` // why a log could not be inspected
}

type asideRecords struct {
	Health   string    `json:"health"`
	Records  int64     `json:"records"`
	LogStart id.Offset `json:"log_start"`
	Next     id.Offset `json:"next_offset"`
}

func inspectAside(e offline.AsideEntry) asideContents {
	c := asideContents{AsideEntry: e}
	if e.Log == "" {
		return c
	}
	var i *directory.Inspection
	o, err := directory.OpenReadOnly(e.Log)
	if err == nil {
		defer o.Close()
		if err = directory.ErrNoData; len(o.Replicas) == 1 {
			i, err = o.Inspect(o.Replicas[0])
		}
	}
	if err != nil {
		c.Unreadable = cli.OneLine(err)
		return c
	}
	c.Holds = &asideRecords{Health: i.Health().String(), Records: i.Records, LogStart: i.LogStart, Next: i.Next}
	if compacted := compactedSummaryOf(i.Compacted); compacted != nil {
		c.Holds.Records += compacted.Records
	}
	return c
}

func printAsideContents(s *cli.Session, all []asideContents) error {
	if s.Output == "json" {
		return s.JSON(map[string]any{"entries": all})
	}
	var rows [][]string
	for _, c := range all {
		holds := []string{"unknown", "-", "-"}
		if h := c.Holds; h != nil {
			holds = []string{humanize.Comma(h.Records), view.Offsets(h.LogStart, h.Next), h.Health}
		} else if c.Unreadable != "" {
			s.Statusf("cannot count the records in %s: %s", c.Name, c.Unreadable)
		}
		rows = append(rows, append(asideRow(c.AsideEntry), holds...))
	}
	return s.Table(asideTitles("RECORDS", "OFFSETS", "HEALTH"), rows)
}
