package simulation

import (
	"fmt"
	"regexp"
	"strings"
)

// Replay returns the shell command that repeats the run with a trace. Only the same version of
// troupe-sim gives the same run.
func (r *Report) Replay() string {
	if r.Scenario != "" {
		return fmt.Sprintf("troupe-sim --scenario %s --seed %d --trace", ShellQuote(r.Scenario), r.Seed)
	}
	flags := ""
	for _, m := range r.modes() {
		flags += " --" + m[0] + " " + m[1]
	}
	return fmt.Sprintf("troupe-sim --seed %d --nodes %d --length %v%s%s --trace",
		r.Seed, r.Options.Nodes, r.Length, flags, r.Choice.flags())
}

// modes returns the name and value of each storage or workload option that is not at its default.
func (r *Report) modes() [][2]string {
	var all [][2]string
	if r.RealDisk {
		all = append(all, [2]string{"disk", "real"})
	}
	if r.Compaction != CompactionAuto {
		all = append(all, [2]string{"compaction", string(r.Compaction)})
	}
	if r.Transactions != TransactionsAuto {
		all = append(all, [2]string{"transactions", string(r.Transactions)})
	}
	if r.Queues != QueuesAuto {
		all = append(all, [2]string{"queues", string(r.Queues)})
	}
	if r.Mirrors != MirrorsAuto {
		all = append(all, [2]string{"mirrors", string(r.Mirrors)})
	}
	if r.Schemas != SchemasAuto {
		all = append(all, [2]string{"schemas", string(r.Schemas)})
	}
	if r.Tiering != TieringAuto {
		all = append(all, [2]string{"tiering", string(r.Tiering)})
	}
	return all
}

// shellSafe matches a word that no shell changes.
var shellSafe = regexp.MustCompile(`^[\w./:,+@-][\w./:,+@=-]*$`)

// ShellQuote quotes a word for a replay command, if a POSIX shell needs that.
func ShellQuote(word string) string {
	if shellSafe.MatchString(word) {
		return word
	}
	return "'" + strings.ReplaceAll(word, "'", `'\''`) + "'"
}
