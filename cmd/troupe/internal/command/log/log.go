package log

import (
	"errors"
	"fmt"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"troupe/cmd/troupe/internal/cli"
	"troupe/cmd/troupe/internal/cli/view"
	"troupe/cmd/troupe/internal/offline"
	"troupe/cmd/troupe/terminal"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
	"troupe/wal/directory"
)

// Command returns `troupe log`.
func Command(s *cli.Session) *cobra.Command {
	return cli.Group("log", "Inspect and repair the logs of a stopped broker",
		logDumpCommand(s), logVerifyCommand(s), logRepairCommand(s), logAsideCommand(s))
}

// logs are the logs that a log command operates on.
type logs struct {
	*directory.Offline
	directory      string         // as the user typed it
	catalog        *catalog.State // as far as it is readable; nil if there is none
	catalogDamaged bool           // so parts of the catalog may be missing
}

// partitionFlag registers --partition.
func partitionFlag(c *cobra.Command, into *string) {
	c.Flags().StringVarP(into, "partition", "p", "",
		"select one partition, as TOPIC/N; TOPIC is a topic name, or a topic ID such as t17")
}

// openLogs locks and lists the logs below a directory, or those of one of its partitions.
func openLogs(verb, directory, partition string) (*logs, error) {
	o, err := offline.Open("log "+verb, directory)
	if err != nil {
		return nil, err
	}
	l := &logs{Offline: o, directory: directory}
	l.readCatalog()
	if partition != "" {
		err = l.choose(partition)
	}
	if err == nil && len(l.Replicas) == 0 && l.Problem() == nil {
		err = fmt.Errorf("%s contains no logs yet", directory)
	}
	if err != nil {
		return nil, errors.Join(err, o.Close())
	}
	return l, nil
}

// choose keeps the replicas of one partition.
func (l *logs) choose(partition string) error {
	slash := strings.LastIndexByte(partition, '/')
	if slash < 0 {
		return terminal.Usagef("invalid value %q for --partition: must be TOPIC/N, such as hello/0", partition)
	}
	number, err := strconv.ParseInt(partition[slash+1:], 10, 32)
	if err != nil || number < 0 {
		return terminal.Usagef(
			"invalid value %q for --partition: %q is not a partition number; use TOPIC/N, such as hello/0",
			partition, partition[slash+1:])
	}
	var chosen []directory.Stored
	var known []string
	for _, s := range l.Replicas {
		title := l.title(s)
		if title == partition || s.Partition.String() == partition {
			chosen = append(chosen, s)
		}
		known = append(known, title)
	}
	if len(chosen) == 0 && l.catalog == nil {
		return fmt.Errorf("--partition %s: cannot resolve topic names because %s has no readable catalog "+
			"(cluster metadata); "+
			"use the topic ID from `troupe topic list`; available logs: %s", partition, l.directory, view.FirstNames(known, 8))
	}
	if len(chosen) == 0 {
		return fmt.Errorf("--partition %s: no such log in %s; available logs: %s",
			partition, l.directory, view.FirstNames(known, 8))
	}
	l.Replicas = chosen
	return nil
}

// title returns a partition's name as TOPIC/N. It uses the topic's ID if the catalog does not have
// its name.
func (l *logs) title(s directory.Stored) string {
	name := id.Topic(s.Partition.Topic.String())
	switch {
	case s.Partition.Topic == catalog.TopicID:
		name = catalog.Name
	case l.catalog != nil && l.catalog.Topics.At(s.Partition.Topic) != nil:
		name = l.catalog.Topics.At(s.Partition.Topic).Name
	}
	return fmt.Sprintf("%s/%d", name, s.Partition.Number)
}

// readCatalog replays the catalog's log, as far as it is readable.
func (l *logs) readCatalog() {
	for _, s := range l.All {
		if s.Partition != catalog.Partition() || s.Missing {
			continue
		}
		i, err := l.Inspect(s)
		if err != nil {
			return
		}
		machine, from := catalog.NewStateMachine(), id.Index(0)
		for _, c := range i.Checkpoints {
			if c.Checkpoint != nil && c.Checkpoint.Index > from && c.Checkpoint.Fold != nil && machine.Restore(c.Checkpoint.Fold) == nil {
				from = c.Checkpoint.Index
			}
		}
		_ = l.Frames(s, from+1, func(f directory.Stretch) (bool, error) { // an error ends the readable part
			offline.ApplyFrame(machine, f)
			return !f.Bad, nil
		})
		l.catalog, l.catalogDamaged = machine.State(), i.Health() >= directory.HealthHole
	}
}

// peers returns why a replica may not be the only one of its partition, or "" if the catalog shows
// that it is.
func (l *logs) peers(s directory.Stored) string {
	if s.Partition == catalog.Partition() {
		return "" // its own Raft configuration decides
	}
	switch {
	case l.catalog == nil:
		return "this directory has no readable catalog"
	case l.catalogDamaged:
		return "the local catalog is also damaged; repair it first"
	}
	a, ok := l.catalog.Assignment(s.Partition)
	if !ok {
		return "the partition is not in the local catalog"
	}
	for _, r := range a.All() {
		if r.Replica != s.Replica {
			return fmt.Sprintf("the catalog also lists replica %d on broker %v", r.Replica, r.Node)
		}
	}
	return ""
}
