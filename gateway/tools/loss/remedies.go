package loss

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"troupe/gateway/protocol"
	"troupe/partitions/catalog"
)

// Remedy is a step that keeps consumers from skipping records after an undeletion.
type Remedy struct {
	Group    string   `json:"group,omitempty"`
	Text     string   `json:"text"`
	Commands []string `json:"commands,omitempty"`
}

// Remedies returns the steps in the order in which to take them. former is the name that the topic had.
// connection is as in Copy.
func Remedies(done *protocol.UndeleteTopicResponse, former, connection string) (all []Remedy) {
	a := done.Advice
	if a == nil {
		return nil
	}
	add := func(r protocol.GroupReset, topic, text string) {
		step := Remedy{Group: r.Group, Text: fmt.Sprintf("Group %q %s", r.Group, text)}
		for some := range slices.Chunk(r.Offsets, protocol.OffsetsPerList) {
			step.Commands = append(step.Commands, resetCommand(r.Group, "--offsets "+protocol.FormatOffsets(some)+connection))
		}
		if len(r.Offsets) == 0 {
			step.Text += " to read that topic from its start"
			step.Commands = []string{resetCommand(r.Group, "--topic "+topic+" --to start"+connection)}
		}
		step.Text += ":"
		all = append(all, step)
	}
	for _, r := range a.Rewind {
		add(r, done.Topic, "may not continue at its committed offsets in "+done.Topic+". Stop it, and run this")
	}
	for _, r := range a.Uncommitted {
		add(r, done.Topic, "has no commit in some partitions of "+done.Topic+", so it can skip new records there. "+
			"If you have deleted the group since, reset it to the start instead. "+
			"Only if its auto.offset.reset is latest, stop it, and run this")
	}
	for _, group := range a.FormerGroups {
		add(protocol.GroupReset{Group: group}, former, "can skip the first records of a new topic named "+former+". "+
			"If it stays with that name, stop it once the topic exists, and run this")
	}
	for _, app := range a.Streams {
		if app.Use == protocol.StreamsChangelog && done.Replaced == "" { // otherwise see Copy
			reason := fmt.Sprintf("The Kafka Streams application %q may have written its newer state to another "+
				"changelog of this name.", app.Group)
			all = append(all, rewind(reason, app, a.Deleted))
		}
	}
	all = append(all, leftBehind(done, connection)...)
	note := func(text, about string) {
		if about != "" {
			all = append(all, Remedy{Text: text + ": " + about + "."})
		}
	}
	note("These clients can skip the first records of a new topic named "+former+". Restart those without a group "+
		"at its start", a.FormerReaders)
	note("These clients have read another topic of the name. Restart any that is only paused, or it can skip records",
		a.Disconnected)
	if readers := a.Disconnected + done.Consumers; len(a.Streams) > 0 || strings.Contains(readers, `-global-consumer"`) {
		note("Kafka Streams may have checkpoints from the other topic, and would restore wrong state",
			"delete the state.dir of every instance before you start the application")
	}
	if a.Disconnected+done.Consumers != "" || done.Replaced != "" && a.Incomplete != "" {
		note("A restart does not help an application that stores its own positions",
			"return it to a checkpoint from before the deletion, as with Flink or Spark, or delete its local state")
	}
	if a.Deleted != 0 {
		to := fmt.Sprintf("--topic %s --to %s%s",
			done.Topic, time.UnixMilli(int64(a.Deleted)).UTC().Format(time.RFC3339), connection)
		note("A stopped group or queue with no position in "+done.Topic+" may be unknown, and begin at its end",
			fmt.Sprintf("only if `troupe group describe` or `troupe queue describe` shows no offset in it, run "+
				"`troupe group reset GROUP %[1]s`, or `troupe queue alter QUEUE --add-topic %[2]s` and "+
				"`troupe queue reset QUEUE %[1]s`, before you start it. Any other would skip its backlog. Use --to start "+
				"if it needs the older records too, or if new ones can have older timestamps", to, done.Topic+connection))
	}
	note("The search for consumers that can skip records was incomplete", a.Incomplete)
	return all
}

// leftBehind returns the steps for the queues and the records that belong to other topics of the name.
func leftBehind(done *protocol.UndeleteTopicResponse, connection string) (all []Remedy) {
	for _, q := range done.Advice.Queues {
		r := Remedy{Group: q.Group, Text: fmt.Sprintf("Queue %q began on a later topic of the name. To give it the new "+
			"records of %s too, stop its workers, and run this (or reset it to the start, for the old ones as well):",
			q.Group, done.Topic)}
		r.Commands = []string{groupCommand("queue alter", q.Group, "--add-topic "+done.Topic+connection)}
		reset := func(to string) {
			r.Commands = append(r.Commands, groupCommand("queue reset", q.Group, "--topic "+done.Topic+to+connection))
		}
		for _, o := range q.Offsets {
			reset(fmt.Sprintf(" -p %d --to %d", o.Partition, o.Offset))
		}
		if len(q.Offsets) == 0 {
			reset(" --to start")
		}
		all = append(all, r)
	}
	for _, topic := range done.Advice.Newer {
		c := Copy{From: catalog.ReplacedName(done.Topic, topic), To: done.Topic, Connection: connection}
		all = append(all, Remedy{
			Text: fmt.Sprintf("A later topic of the name (%s) is deleted too. To save its records, bring it back, "+
				"and follow the steps for several deleted topics that DELETION.md has:", topic),
			Commands: []string{c.command("topic undelete", c.To, "--id "+topic+" --as "+c.From)},
		})
	}
	return all
}

func resetCommand(group, options string) string { return groupCommand("group reset", group, options) }

// groupCommand quotes the name of a group or queue for a shell. Clients choose it, so it can have control
// characters.
func groupCommand(verb, group, options string) string {
	word := group
	if quoted := strconv.Quote(group); quoted != `"`+group+`"` {
		word = "$'" + strings.ReplaceAll(quoted[1:len(quoted)-1], "'", `\x27`) + "'"
	} else if group == "" || strings.Trim(strings.ToLower(group), "abcdefghijklmnopqrstuvwxyz0123456789._-") != "" {
		word = "'" + strings.ReplaceAll(group, "'", `'\''`) + "'"
	}
	if strings.HasPrefix(group, "-") {
		return "troupe " + verb + " " + options + " -- " + word
	}
	return "troupe " + verb + " " + word + " " + options
}
