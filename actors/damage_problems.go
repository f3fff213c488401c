package actors

import (
	"cmp"
	"fmt"
	"strings"

	"troupe/partitions/catalog"
)

// journalLostFile is partitions.Damage.File for a log that may have lost writes with the commit journal.
const journalLostFile = "journal-lost"

// damageState is what the remedy for a quarantined replica depends on.
type damageState struct {
	stalled     bool // see logRepair.stalled
	journalLost bool
	noRoom      bool
}

// publishDamage publishes the damageState of a quarantined partition.
func (r *logRepair) publishDamage() {
	state := &damageState{stalled: r.stalled(), noRoom: r.noRoom}
	if log := r.host.active().log; log != nil && log.Recovered().Damage != nil {
		state.journalLost = log.Recovered().Damage.File == journalLostFile
	}
	r.damageState.Store(state)
}

func isQuarantined(problem string) bool { return strings.HasPrefix(problem, "quarantined, ") }

// remedy is how a quarantined replica gets back into service.
type remedy uint8

const (
	remedyRepairing remedy = iota
	remedyFromLeader
	remedyLogRepair
	remedyJournalRepair
	remedyRecover
	remedyRecoverCatalog
	remedyRoom
)

// damageProblems describes the quarantined replicas of this broker, with one message for all that
// have the same cause and remedy.
func (n *Node) damageProblems() []string {
	type cause struct {
		problem string
		remedy  remedy
	}
	v := n.routing.published.Load()
	var causes []cause
	affected := map[cause][]*address{}
	for _, a := range v.liveAddresses() {
		if problem := a.readProblem(); isQuarantined(problem) {
			c := cause{problem, n.remedyFor(v.state, a)}
			affected[c] = append(affected[c], a)
			if len(affected[c]) == 1 {
				causes = append(causes, c)
			}
		}
	}
	var all []string
	for _, c := range causes {
		list := affected[c]
		subject, name := v.title(list[0]), v.state.Name(list[0].partition)
		if len(list) > 1 {
			subject, name = fmt.Sprintf("%d partitions, including %s", len(list), v.state.Name(list[len(list)-1].partition)), ""
		}
		all = append(all, fmt.Sprintf("%s: %s; %s", subject, c.problem, c.remedy.text(name, n.router.DiskSpace().Directory)))
	}
	return all
}

func (n *Node) remedyFor(state *catalog.State, a *address) remedy {
	damage := cmp.Or(a.damageState.Load(), &damageState{stalled: true})
	assignment, _ := state.Assignment(a.partition)
	single := len(assignment.All()) == 1
	leader, _ := n.shared.leaders.leader(a.partition)
	switch {
	case damage.noRoom:
		return remedyRoom
	case single && damage.journalLost:
		return remedyJournalRepair
	case single:
		return remedyLogRepair
	case leader != 0 && leader != n.shared.node && n.isUp(n.options.Members.View(), leader):
		if n.shared.capacities.lacksRoom(a.replica) {
			return remedyRoom
		}
		return remedyFromLeader
	case !damage.stalled:
		return remedyRepairing
	case a.partition == catalog.Partition():
		return remedyRecoverCatalog
	}
	return remedyRecover
}

// text returns the remedy for one partition, or for several if the name is empty.
func (r remedy) text(partition, directory string) string {
	if strings.ContainsAny(directory, " \t\"'$&;|<>()*?\\") {
		directory = "'" + strings.ReplaceAll(directory, "'", `'\''`) + "'"
	}
	repair := "there is no other replica: stop the broker and run `troupe log repair " + cmp.Or(directory, "DIR")
	switch r {
	case remedyRepairing:
		return "the broker is asking the other replicas for the damaged data"
	case remedyFromLeader:
		return "the repair from the leader is automatic"
	case remedyRoom:
		return "the rebuild waits for disk space: free some, or move the replica with `troupe cluster assign`; " +
			"the new copy must fit beside the old one"
	case remedyLogRepair:
		return repair + " --partition " + cmp.Or(partition, "TOPIC/N") + " --accept-loss`"
	case remedyJournalRepair:
		return repair + " --accept-journal-loss`"
	case remedyRecoverCatalog:
		return "there is no leader to repair it from: start any brokers that are down, and if no leader is " +
			"elected, see `troupe cluster recover --help`"
	}
	return "there is no leader to repair from: start any brokers that are down, and if no leader is elected, run " +
		"`troupe partition recover " + cmp.Or(partition, "--all") + " --accept-loss` (preview it with --dry-run)"
}
