package position

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"troupe/gateway/protocol"
	"troupe/partitions/id"
)

// OffsetList is the argument of `troupe group reset --offsets`.
type OffsetList struct {
	Offsets       map[string]map[int32]id.Offset // by topic and partition
	IDs           map[string]id.TopicID          // of the topics that are listed with one
	OthersAtStart bool                           // see protocol.OthersAtStart
}

// ParseOffsets parses the result of protocol.FormatOffsets, which may follow protocol.OthersAtStart.
func ParseOffsets(list string) (OffsetList, error) {
	all, topic := OffsetList{Offsets: map[string]map[int32]id.Offset{}, IDs: map[string]id.TopicID{}}, ""
	list, all.OthersAtStart = strings.CutPrefix(list, protocol.OthersAtStart+",")
	for item := range strings.SplitSeq(list, ",") {
		pair := strings.TrimSpace(item)
		if name, rest, found := strings.Cut(pair, ":"); found {
			var err error
			if topic, err = all.addTopic(name); err != nil {
				return OffsetList{}, err
			}
			pair = rest
		}
		key, value, _ := strings.Cut(pair, "=")
		partition, partitionErr := strconv.ParseUint(key, 10, 31)
		n, offsetErr := strconv.ParseUint(value, 10, 63)
		offset := id.Offset(n)
		if value == "none" {
			offset, offsetErr = protocol.NoOffset, nil
		}
		if topic == "" || partitionErr != nil || offsetErr != nil {
			return OffsetList{}, fmt.Errorf("%q must be TOPIC:PARTITION=OFFSET, as in orders:0=40,1=none,refunds:0=7", item)
		}
		if _, repeated := all.Offsets[topic][int32(partition)]; repeated {
			return OffsetList{}, fmt.Errorf("partition %d of topic %q is listed twice", partition, topic)
		}
		all.Offsets[topic][int32(partition)] = offset
	}
	return all, nil
}

// addTopic adds a topic that is written as NAME or NAME@ID, and returns its name.
func (l OffsetList) addTopic(text string) (string, error) {
	name, idText, hasID := strings.Cut(text, "@")
	n, _ := strconv.ParseUint(strings.TrimPrefix(idText, "t"), 10, 32)
	switch topic := id.TopicID(n); {
	case hasID && (topic == 0 || topic.String() != idText):
		return "", fmt.Errorf("in %q, the @ must be followed by a topic ID, such as t16", text)
	case l.Offsets[name] != nil && l.IDs[name] != topic:
		return "", fmt.Errorf("topic %q is listed with different IDs", name)
	case l.Offsets[name] == nil:
		l.Offsets[name] = map[int32]id.Offset{}
		if hasID {
			l.IDs[name] = topic
		}
	}
	return name, nil
}

// Saved is a group's position before a change.
type Saved struct {
	Offsets []protocol.OffsetCommit
	// Deleted has the offsets in topics that can still be undeleted. Several of those may share a name.
	Deleted map[id.TopicID][]protocol.OffsetCommit
	Hidden  bool // the group also has offsets that the user may not see
	// WholeGroup is set before the group is deleted: see protocol.OthersAtStart.
	WholeGroup bool
}

// Save takes the response to a request with Starts. It fails if an offset is unknown.
func Save(offsets []protocol.GroupOffset) (s Saved, err error) {
	s.Deleted = map[id.TopicID][]protocol.OffsetCommit{}
	for _, o := range offsets {
		switch commit := (protocol.OffsetCommit{Topic: o.Topic, TopicID: o.TopicID, Partition: o.Partition, Offset: o.Offset}); {
		case o.Err != nil && o.Topic == "":
			s.Hidden = true
		case o.Err != nil:
			return Saved{}, o.Err
		case o.Deleted:
			s.Deleted[o.TopicID] = append(s.Deleted[o.TopicID], commit)
		default:
			s.Offsets = append(s.Offsets, commit)
		}
	}
	return s, nil
}

// Undo returns the shell lines that bring the position back. Those for deleted topics are comments. The group's
// name must be quoted for a shell. flags is empty or starts with a space.
func (s Saved) Undo(group, flags string) []string {
	lines := resetCommands(group, flags, s.lists())
	for _, topic := range slices.Sorted(maps.Keys(s.Deleted)) {
		lines = append(lines, fmt.Sprintf("# If you undelete topic %s (ID %v), also run:", s.Deleted[topic][0].Topic, topic))
		for _, command := range resetCommands(group, flags, Saved{Offsets: s.Deleted[topic]}.lists()) {
			lines = append(lines, "#   "+command)
		}
	}
	if s.Hidden {
		lines = append(lines, "# The group also read topics that you may not describe. An administrator must undo those, "+
			"from the audit log.")
	}
	return lines
}

// List returns the offsets in existing topics as one list for `troupe group reset --offsets`.
func (s Saved) List() string {
	list := protocol.FormatOffsets(slices.SortedFunc(slices.Values(s.Offsets), compareOffsets))
	if s.WholeGroup && list != "" {
		return protocol.OthersAtStart + "," + list
	}
	return list
}

// lists is List in parts that each fit in a command's argument. They must be applied in order.
func (s Saved) lists() (all []string) {
	for some := range slices.Chunk(slices.SortedFunc(slices.Values(s.Offsets), compareOffsets), protocol.OffsetsPerList) {
		all = append(all, Saved{Offsets: some, WholeGroup: s.WholeGroup && all == nil}.List())
	}
	return all
}

func compareOffsets(a, b protocol.OffsetCommit) int {
	return cmp.Or(cmp.Compare(a.Topic, b.Topic), cmp.Compare(a.Partition, b.Partition))
}

func resetCommands(group, flags string, lists []string) (commands []string) {
	for _, list := range lists {
		if strings.HasPrefix(strings.TrimLeft(group, "$'"), "-") {
			commands = append(commands, "troupe group reset --offsets "+list+flags+" -- "+group)
		} else {
			commands = append(commands, "troupe group reset "+group+" --offsets "+list+flags)
		}
	}
	return commands
}
