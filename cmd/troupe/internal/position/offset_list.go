package position

import (
	"cmp"
	"fmt"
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

// Before returns the offsets that bring back a group's position, which a request with Starts has returned. It
// fails if one is unknown.
func Before(offsets []protocol.GroupOffset) (old []protocol.OffsetCommit, err error) {
	for _, o := range offsets {
		if o.Err != nil {
			return nil, o.Err
		}
		old = append(old, protocol.OffsetCommit{Topic: o.Topic, Partition: o.Partition, Offset: o.Offset})
	}
	return old, nil
}

// UndoCommands returns the shell commands that give a group its old offsets again, which it sorts. The
// group's name must be quoted for a shell. flags is empty or starts with a space.
func UndoCommands(group, flags string, old []protocol.OffsetCommit) []string {
	slices.SortFunc(old, func(a, b protocol.OffsetCommit) int {
		return cmp.Or(cmp.Compare(a.Topic, b.Topic), cmp.Compare(a.Partition, b.Partition))
	})
	var commands []string
	for some := range slices.Chunk(old, protocol.OffsetsPerList) {
		options := "--offsets " + protocol.FormatOffsets(some) + flags
		if strings.HasPrefix(strings.TrimLeft(group, "$'"), "-") {
			commands = append(commands, "troupe group reset "+options+" -- "+group)
		} else {
			commands = append(commands, "troupe group reset "+group+" "+options)
		}
	}
	return commands
}
