package rest

import (
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"

	"troupe/partitions/id"
)

// cursor is a reader's position in a topic. Its text needs no escaping in a URL:
//
//	c<issuer>.<topic ID>.<offset>_<offset>...                          all partitions, from 0 on
//	c<issuer>.<topic ID>.<partition>-<offset>_<partition>-<offset>...  only these partitions
//
// Clients store cursors, so this format must not change.
type cursor struct {
	issuer issuer
	topic  id.TopicID
	// selected is set if the reader has chosen its partitions. Otherwise it also reads added ones.
	selected   bool
	partitions []int32     // ascending
	offsets    []id.Offset // the next offset of each
}

func (c *cursor) String() string {
	b := append(append([]byte{'c'}, c.issuer.String()...), '.')
	b = strconv.AppendUint(b, uint64(c.topic), 10)
	for i, offset := range c.offsets {
		if b = append(b, '_'); i == 0 {
			b[len(b)-1] = '.'
		}
		if c.selected {
			b = append(strconv.AppendInt(b, int64(c.partitions[i]), 10), '-')
		}
		b = strconv.AppendInt(b, int64(offset), 10)
	}
	return string(b)
}

func parseCursor(text string) (c cursor, ok bool) {
	fields := strings.SplitN(text, ".", 3)
	if len(fields) != 3 || !strings.HasPrefix(text, "c") || strings.Count(text, "_") >= maxCursorPartitions {
		return c, false
	}
	by, issuerOK := parseIssuer(fields[0][1:])
	topic, topicErr := strconv.ParseUint(fields[1], 10, 64)
	c = cursor{issuer: by, topic: id.TopicID(topic), selected: strings.Contains(fields[2], "-")}
	for i, field := range strings.Split(fields[2], "_") {
		if !c.selected {
			field = strconv.Itoa(i) + "-" + field
		}
		partition, offset, ok := parsePosition(field, "-")
		if !ok || i > 0 && partition <= c.partitions[i-1] {
			return c, false
		}
		c.partitions, c.offsets = append(c.partitions, partition), append(c.offsets, offset)
	}
	return c, issuerOK && topicErr == nil && topic != 0 && c.String() == text
}

// parsePosition parses a partition and an offset with a separator between them.
func parsePosition(text, separator string) (partition int32, offset id.Offset, ok bool) {
	left, right, _ := strings.Cut(text, separator)
	p, partitionErr := strconv.ParseUint(left, 10, 31)
	o, offsetErr := strconv.ParseUint(right, 10, 63)
	return int32(p), id.Offset(o), partitionErr == nil && offsetErr == nil
}

// parseOffsets parses PARTITION:OFFSET,...
func parseOffsets(text string) (offsets map[int32]id.Offset, ok bool) {
	offsets = map[int32]id.Offset{}
	for field := range strings.SplitSeq(text, ",") {
		partition, offset, ok := parsePosition(field, ":")
		if _, repeated := offsets[partition]; !ok || repeated {
			return nil, false
		}
		offsets[partition] = offset
	}
	return offsets, true
}

// explicit returns the offsets as parseOffsets reads them.
func (c *cursor) explicit() string {
	fields := make([]string, len(c.offsets))
	for i, offset := range c.offsets {
		fields[i] = strconv.Itoa(int(c.partitions[i])) + ":" + strconv.FormatInt(int64(offset), 10)
	}
	return strings.Join(fields, ",")
}

// query names the parameters that start a read at the same offsets in any cluster. It avoids &, which
// a JSON message would escape.
func (c *cursor) query() string {
	if !c.selected {
		return "from=" + c.explicit()
	}
	return "from=" + c.explicit() + " and partition=" + strings.ReplaceAll(strings.Trim(fmt.Sprint(c.partitions), "[]"), " ", ",")
}

// cover adds a topic's new partitions, from offset 0, unless the reader has chosen its own.
func (c *cursor) cover(partitions int) error {
	if c.selected {
		return nil
	}
	if partitions > maxCursorPartitions {
		f := invalidf("the topic has %d partitions, but one reader is limited to %d; divide them among readers with "+
			"the parameter partition, such as partition=0-255", partitions, maxCursorPartitions)
		f.Resume = c.explicit()
		return f
	}
	for p := len(c.partitions); p < partitions; p++ {
		c.partitions, c.offsets = append(c.partitions, int32(p)), append(c.offsets, 0)
	}
	return nil
}

// parseSelection parses a list of partitions and ranges, such as 0,4-7.
func parseSelection(text string) (partitions []int32, err error) {
	for field := range strings.SplitSeq(text, ",") {
		if !strings.Contains(field, "-") {
			field += "-" + field
		}
		first, last, ok := parsePosition(field, "-")
		if !ok || last < id.Offset(first) || last > math.MaxInt32 {
			return nil, invalidf("invalid value %.64q for partition: must be numbers or ranges, such as 0,4-7", text)
		}
		if len(partitions)+int(last)-int(first) >= maxCursorPartitions {
			return nil, invalidf("one reader is limited to %d partitions", maxCursorPartitions)
		}
		for p := id.Offset(first); p <= last; p++ {
			partitions = append(partitions, int32(p))
		}
	}
	slices.Sort(partitions)
	return slices.Compact(partitions), nil
}
