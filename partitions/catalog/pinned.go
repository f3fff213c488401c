package catalog

import "slices"

// A pinned partition has the brokers that a client chose for it: see Assignment.Pinned.
// CreateTopic, AddPartitions and Assign each have a field Pinned. If it is set, the command is
// wrapped in one of kindPinned, which needs feature level KafkaParity.

// storedKind returns the kind that a command's bytes begin with.
func storedKind(c Command) commandKind {
	if _, pinned := withPin(c, false); pinned {
		return kindPinned
	}
	return c.kind()
}

// withPin sets the Pinned flag of a command and returns its old value. Commands without such a flag
// are returned as they are.
func withPin(c Command, pin bool) (changed Command, was bool) {
	switch c := c.(type) {
	case CreateTopic:
		c.Pinned, was = pin, c.Pinned
		return c, was
	case AddPartitions:
		c.Pinned, was = pin, c.Pinned
		return c, was
	case Assign:
		c.Pinned, was = pin, c.Pinned
		return c, was
	}
	return c, false
}

// decodePinned reads the body of a command of kindPinned.
func decodePinned(r *reader) Command {
	switch kind := commandKind(r.byte()); kind {
	case kindCreateTopic, kindCreateInheriting, kindAddPartitions, kindAssign:
		c, _ := withPin(decodeBody(kind, r), true)
		return c
	}
	return nil
}

// unpinForReplicas returns assignments without the pins that would keep a partition from getting
// the replication factor that its topic was just given.
func unpinForReplicas(all []Assignment, replicas int) []Assignment {
	all = slices.Clone(all)
	for i := range all {
		all[i].Pinned = all[i].Pinned && len(all[i].Replicas)|1 == replicas
	}
	return all
}
