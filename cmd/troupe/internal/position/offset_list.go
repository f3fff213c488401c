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

// ParseOffsets parses the result of protocol.FormatOffsets into offsets by topic and partition.
func ParseOffsets(list string) (map[string]map[int32]id.Offset, error) {
	all, topic := map[string]map[int32]id.Offset{}, ""
	for item := range strings.SplitSeq(list, ",") {
		pair := strings.TrimSpace(item)
		if name, rest, found := strings.Cut(pair, ":"); found {
			topic, pair = name, rest
		}
		key, value, _ := strings.Cut(pair, "=")
		partition, partitionErr := strconv.ParseUint(key, 10, 31)
		n, offsetErr := strconv.ParseUint(value, 10, 63)
		offset := id.Offset(n)
		if value == "none" {
			offset, offsetErr = protocol.NoOffset, nil
		}
		if topic == "" || partitionErr != nil || offsetErr != nil {
			return nil, fmt.Errorf("%q must be TOPIC:PARTITION=OFFSET, as in orders:0=40,1=none,refunds:0=7", item)
		}
		if _, repeated := all[topic][int32(partition)]; repeated {
			return nil, fmt.Errorf("partition %d of topic %q is listed twice", partition, topic)
		}
		if all[topic] == nil {
			all[topic] = map[int32]id.Offset{}
		}
		all[topic][int32(partition)] = offset
	}
	return all, nil
}

// Saved is a group's position before a change.
type Saved struct {
	Offsets []protocol.OffsetCommit
	// Deleted has the offsets in topics that can still be undeleted. Several of those may share a name.
	Deleted map[id.TopicID][]protocol.OffsetCommit
	Hidden  bool // the group also has offsets that the user may not see
	// WholeGroup is set before the group is deleted. Its consumers may then run as a new group until the undo,
	// and commit in partitions that were added meanwhile.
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

// Undo returns the shell lines that bring the position back: see UndoCommands. Those for deleted topics are
// comments, because their names may stand for other topics by now.
func (s Saved) Undo(group, flags string) []string {
	lines := s.commands(group, flags, s.Offsets)
	for _, topic := range slices.Sorted(maps.Keys(s.Deleted)) {
		lines = append(lines, fmt.Sprintf("# If you undelete topic %s (ID %v), also run:", s.Deleted[topic][0].Topic, topic))
		for _, command := range s.commands(group, flags, s.Deleted[topic]) {
			lines = append(lines, "#   "+command)
		}
	}
	if s.Hidden {
		lines = append(lines, "# The group also read topics that you may not describe. An administrator must undo those, "+
			"from the audit log.")
	}
	return lines
}

func (s Saved) commands(group, flags string, offsets []protocol.OffsetCommit) (lines []string) {
	list := UndoCommands(group, flags, offsets)
	for i, o := range offsets {
		if s.WholeGroup && (i == 0 || o.Topic != offsets[i-1].Topic) {
			lines = append(lines, resetCommand(group, "--topic="+o.Topic+" --to start"+flags))
		}
	}
	return append(lines, list...)
}

// UndoCommands returns the shell commands that give a group its old offsets again, which it sorts. The
// group's name must be quoted for a shell. flags is empty or starts with a space.
func UndoCommands(group, flags string, old []protocol.OffsetCommit) []string {
	slices.SortFunc(old, func(a, b protocol.OffsetCommit) int {
		return cmp.Or(cmp.Compare(a.Topic, b.Topic), cmp.Compare(a.Partition, b.Partition))
	})
	var commands []string
	for some := range slices.Chunk(old, protocol.OffsetsPerList) {
		var ids []string
		for _, o := range some {
			ids = append(ids, o.TopicID.String())
		}
		options := "--offsets " + protocol.FormatOffsets(some) + flags + " --topic-ids " + strings.Join(slices.Compact(ids), ",")
		commands = append(commands, resetCommand(group, options))
	}
	return commands
}

func resetCommand(group, options string) string {
	if strings.HasPrefix(strings.TrimLeft(group, "$'"), "-") {
		return "troupe group reset " + options + " -- " + group
	}
	return "troupe group reset " + group + " " + options
}
