package loss

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"troupe/gateway/protocol"
	"troupe/partitions/id"
)

// Copy describes how to append a replaced topic's records to the undeleted one.
type Copy struct {
	From, To  string
	SameCount bool                     // of partitions
	Compacted bool                     // To is, or may be
	Indexed   bool                     // To is, and so places keys itself
	Advice    *protocol.UndeleteAdvice // may be nil
	// Connection is empty, or flags that start with a space.
	Connection string
}

// Choices returns the ways to go on, of which the user must take one. There are several only for Kafka
// Streams, whose state already has the effect of the records that it has processed.
func (c Copy) Choices() []Remedy {
	choices := []Remedy{{Text: "To copy its records over, run:", Commands: []string{c.pipeline(nil)}}}
	if c.Advice == nil {
		return choices
	}
	if len(c.Advice.Newer) > 0 {
		choices[0].Text = "First copy the older records of the other deleted topics of this name. " + choices[0].Text
	}
	var owner protocol.StreamsApplication
	for _, app := range c.Advice.Streams {
		if app.Use == protocol.StreamsInput {
			choices = append(choices, c.remainder(app,
				"Unless you rewind it, it reads the topic as a table or with auto.offset.reset=latest, "+
					"or another consumer needs those records, copy only the rest instead"))
		} else if len(app.Group) > len(owner.Group) { // one application's ID can be a prefix of another's
			owner = app
		}
	}
	switch owner.Use {
	case protocol.StreamsChangelog:
		return c.changelog(owner)
	case protocol.StreamsRepartition:
		return []Remedy{c.remainder(owner, "If you rewind it, copy nothing. Otherwise copy only the rest")}
	}
	return choices
}

// remainder copies the records that an application has not processed.
func (c Copy) remainder(app protocol.StreamsApplication, action string) Remedy {
	r := Remedy{Group: app.Group, Text: fmt.Sprintf(
		"The Kafka Streams application %q has processed some of its records, and would count copies again. "+
			"First undelete any of its changelogs, which tells you whether to rewind it. %s",
		app.Group, action)}
	if len(app.Processed) == 0 || len(c.Advice.Newer) > 0 { // it may have kept a position from one of those
		r.Text += ". It is not known which those are, so this copies everything"
		app.Processed = nil
	} else if slices.Contains(app.Processed, 0) {
		r.Text += ". Partitions in which it may have skipped records are copied from their start"
	}
	r.Text, r.Commands = r.Text+":", []string{c.pipeline(app.Processed)}
	return r
}

// changelog has two choices, because brokers cannot tell whether the replaced changelog continues the state
// from before the deletion.
func (c Copy) changelog(app protocol.StreamsApplication) []Remedy {
	c.SameCount = true // a changelog's partition is its task's number
	kept := Remedy{Group: app.Group, Commands: []string{c.pipeline(nil)}, Text: fmt.Sprintf(
		"It is a changelog of the Kafka Streams application %q. Only if that has kept its state since the deletion, "+
			"so that its results were right, copy the records over:", app.Group)}
	const lost = "If it went on from empty state, a copy would overwrite good values, so copy nothing."
	return []Remedy{kept, rewind(lost, app, c.Advice.Deleted)}
}

// rewind says how an application regains the state that it has lost since a deletion. There is no command
// for that: brokers do not know which input offsets go with the changelog, and a guess could skip records.
func rewind(reason string, app protocol.StreamsApplication, deleted id.Timestamp) Remedy {
	return Remedy{Group: app.Group, Text: reason + " The changelog has its state as of " +
		time.UnixMilli(int64(deleted)).UTC().Format(time.RFC3339) + ". Undelete and fully copy any deleted inputs, and " +
		"then rewind the application: with kafka-streams-application-reset if its inputs have all their history, and " +
		"otherwise to the offsets that it had reached by then."}
}

// pipeline copies each partition from its offset in from, or everything if that is empty.
func (c Copy) pipeline(from []id.Offset) string {
	const read = "--until end --format json"
	source, flags := c.command("consume", c.From, read), "--format json"
	if len(from) > 0 {
		var each []string
		for n, offset := range from {
			start := "start" // offset 0 may be gone
			if offset > 0 {
				start = fmt.Sprintf("%d", offset)
			}
			each = append(each, c.command("consume", c.From, fmt.Sprintf("-p %d --from %s %s", n, start, read)))
		}
		source = "(" + strings.Join(each, " && ") + ")"
	}
	if c.SameCount && !c.Indexed { // a key's hash may not reproduce the producer's choice
		flags += " --keep-partition"
	}
	return source + " | " + c.command("produce", c.To, flags)
}

// command returns a command line. Valid topic names need no quotes.
func (c Copy) command(verb, topic, flags string) string {
	if strings.HasPrefix(topic, "-") {
		return fmt.Sprintf("troupe %s %s%s -- %s", verb, flags, c.Connection, topic)
	}
	return fmt.Sprintf("troupe %s %s %s%s", verb, topic, flags, c.Connection)
}

// Caveats returns the sentences that go with Choices.
func (c Copy) Caveats() []string {
	const acl = "An ACL for the exact name does not cover the renamed topic, which its queues keep reading."
	const keep = "First undelete all other topics of the accident, because a copy that fills a disk can purge them, " +
		"and let open transactions end.\nKeep the topic until a copy has ended without a warning."
	if c.Choices()[0].Group != "" { // the topic is internal to that application
		return []string{"Do this before you start the application.", keep, acl}
	}
	placement := "If the producers use librdkafka or Sarama, give troupe produce their --partitioner."
	switch {
	case c.Indexed:
		placement = "The copies go to the partitions that the topic's key.index names."
	case c.SameCount:
		placement = "If the producers chose partitions by key before some were added, leave out --keep-partition."
	}
	caveats := []string{
		keep, "The copies follow any newer records, and consumers that have read the originals get them again.",
		placement, acl,
	}
	if c.Compacted {
		caveats = append(caveats, "In a compacted topic, a copy replaces a newer value of its key.")
	}
	return caveats
}
