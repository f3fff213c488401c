package protocol

import (
	"fmt"
	"math"
	"slices"
	"sort"
	"strconv"
	"strings"

	"troupe/partitions/id"
)

// This file has the encodings of values that several messages share.

// Bounds of lists within one message.
const (
	// MaxPartitions is how many partitions one Produce, Fetch or ListOffsets may name.
	MaxPartitions = 4096
	// MaxTopics is how many topics one Metadata request may name.
	MaxTopics = 4096
	// MaxSettings is how many settings one CreateTopic may carry.
	MaxSettings = 256
	// maxResponseItems bounds the lists in responses, which can cover everything in the cluster.
	maxResponseItems = MaxElements
)

// NoTimestamp represents a missing timestamp.
const NoTimestamp id.Timestamp = -1

// NoOffset represents a missing offset.
const NoOffset id.Offset = -1

const (
	maxInt64 = math.MaxInt64
	maxInt32 = math.MaxInt32
)

// offset reads an offset, or NoOffset.
func (r *reader) offset() id.Offset { return id.Offset(r.int(int64(NoOffset), maxInt64)) }

// timestamp reads milliseconds since 1970, or NoTimestamp.
func (r *reader) timestamp() id.Timestamp { return id.Timestamp(r.int(int64(NoTimestamp), maxInt64)) }

// partition reads a partition's number.
func (r *reader) partition() int32 { return int32(r.int(0, maxInt32)) }

// topicID reads a topic's id; 0 is none.
func (r *reader) topicID() id.TopicID { return id.TopicID(r.uint(math.MaxUint64)) }

// Node and cluster ids are 64 random bits. They are encoded as 16 hexadecimal digits, the form in
// which they are displayed, because some languages have no 64-bit integers.

func (w *writer) putNode(key string, n id.Node) {
	w.str(key)
	w.node(n)
}

func (w *writer) node(n id.Node) {
	if n == 0 {
		w.str("")
		return
	}
	w.hexNode(n)
}

// hexNode is like node, but writes 0 in digits too.
func (w *writer) hexNode(n id.Node) { w.str(n.String()) }

func (r *reader) hex() uint64 {
	s := r.str()
	if r.err != nil || s == "" {
		return 0
	}
	v, err := strconv.ParseUint(s, 16, 64)
	if err != nil || len(s) != 16 {
		r.fail("want 16 hexadecimal digits, got %q", s)
		return 0
	}
	return v
}

func (r *reader) node() id.Node { return id.Node(r.hex()) }

// strings reads a list of strings.
func (r *reader) strings(max int) []string {
	var list []string
	r.list(max, func(int) { list = append(list, r.str()) })
	return list
}

// replica reads a replica's id; 0 is none.
func (r *reader) replica() id.Replica { return id.Replica(r.uint(math.MaxUint64)) }

// term reads a leader's term.
func (r *reader) term() id.Term { return id.Term(r.uint(math.MaxUint64)) }

// writeWord writes a value of an enumeration as its name.
func writeWord[T fmt.Stringer](w *writer, v T) { w.str(v.String()) }

// oneOf reads a string and returns its index in names.
func (r *reader) oneOf(names []string) int {
	word := r.str()
	i := slices.Index(names, word)
	if i < 0 {
		r.fail("invalid value %q: must be one of %s", word, strings.Join(names, ", "))
	}
	return max(i, 0)
}

// settings writes settings sorted by name, so that equal messages have equal bytes.
func (w *writer) settings(settings map[string]string) {
	names := make([]string, 0, len(settings))
	for name := range settings {
		names = append(names, name)
	}
	sort.Strings(names)
	w.fields(len(names))
	for _, name := range names {
		w.putStr(name, settings[name])
	}
}

func (r *reader) settings() map[string]string {
	settings := make(map[string]string)
	r.fields(func(name string) bool {
		if len(settings) == MaxSettings {
			r.fail("more than %d settings", MaxSettings)
			return true
		}
		settings[strings.Clone(name)] = r.str()
		return true
	})
	if len(settings) == 0 {
		return nil
	}
	return settings
}
