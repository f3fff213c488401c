package protocol

// UndeleteAdvice lists the consumers that can skip records after an undeletion.
type UndeleteAdvice struct {
	// Rewind has the groups that may have lost their positions, with their offsets from before the change.
	Rewind []GroupReset
	// Uncommitted has the groups that lack a commit in some partitions, with the ends of those before the change.
	Uncommitted []GroupReset
	// Disconnected describes the readers of another topic of the name whose connections have closed.
	Disconnected string
	// FormerGroups and FormerReaders have used the former name of a topic that has got a new one.
	FormerGroups  []string
	FormerReaders string
	// Incomplete says why something may be missing, or is empty.
	Incomplete string
}

// GroupReset has offsets to which a group can be reset.
type GroupReset struct {
	Group string
	// Offsets is empty if the user may not describe the group and the topic, or if the response is full.
	Offsets []OffsetCommit
}

func (m *UndeleteAdvice) layout() []field {
	return []field{
		listField("rewind", &m.Rewind, maxResponseItems), listField("uncommitted", &m.Uncommitted, maxResponseItems),
		textField("disconnected", &m.Disconnected), textsField("former_groups", &m.FormerGroups, maxResponseItems),
		textField("former_readers", &m.FormerReaders), textField("incomplete", &m.Incomplete),
	}
}

func (m *GroupReset) layout() []field {
	return []field{textField("group", &m.Group), listField("offsets", &m.Offsets, maxResponseItems)}
}
