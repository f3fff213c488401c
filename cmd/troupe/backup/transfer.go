package backup

import (
	"errors"
	"fmt"
	"slices"
	"strings"
)

// workers is the number of partitions that are processed concurrently.
const workers = 8

// Observer follows a backup, restore or verification. Its methods are called concurrently.
type Observer interface {
	// Begin announces a step, such as "copying", and estimates the number of its records.
	Begin(step string, records int64)
	// Add counts records and bytes that the step has processed.
	Add(records, bytes int64)
	// Warn reports something that was left out or left unchanged.
	Warn(message string)
}

// silent is an Observer that ignores everything.
type silent struct{}

func (silent) Begin(string, int64) {}
func (silent) Add(int64, int64)    {}
func (silent) Warn(string)         {}

func orSilent(o Observer) Observer {
	if o == nil {
		return silent{}
	}
	return o
}

// Selection chooses topics by name.
type Selection struct {
	Topics  []string `json:"topics,omitempty"` // all if empty
	Exclude []string `json:"exclude,omitempty"`
}

// String returns the selection as flags, in a canonical order. It is empty for all topics.
func (s Selection) String() string {
	var flags []string
	for flag, names := range map[string][]string{"--topic ": s.Topics, "--exclude-topic ": s.Exclude} {
		if len(names) > 0 {
			flags = append(flags, flag+strings.Join(slices.Compact(slices.Sorted(slices.Values(names))), ","))
		}
	}
	slices.Sort(flags)
	return strings.Join(flags, " ")
}

// choose returns the selected items. It fails if Topics names one that does not exist, or only excluded
// ones. It warns if Exclude names one that does not exist.
func choose[T any](s Selection, all []T, name func(T) string, where string, o Observer) (chosen []T, err error) {
	exists := map[string]bool{}
	for _, t := range all {
		exists[name(t)] = true
		if (len(s.Topics) == 0 || slices.Contains(s.Topics, name(t))) && !slices.Contains(s.Exclude, name(t)) {
			chosen = append(chosen, t)
		}
	}
	for _, want := range s.Topics {
		if !exists[want] {
			return nil, fmt.Errorf("topic %q does not exist in %s", want, where)
		}
	}
	if len(s.Topics) > 0 && len(chosen) == 0 {
		return nil, errors.New("--exclude-topic leaves out every topic that --topic selects")
	}
	for _, excluded := range s.Exclude {
		if !exists[excluded] {
			o.Warn(fmt.Sprintf("--exclude-topic %q matches no topic in %s", excluded, where))
		}
	}
	return chosen, nil
}

// pointers returns the address of each item.
func pointers[T any](items []T) []*T {
	all := make([]*T, len(items))
	for i := range items {
		all[i] = &items[i]
	}
	return all
}

// partitionRef is one partition of a topic.
type partitionRef struct {
	topic  *Topic
	number int
}

func (r partitionRef) partition() *Partition { return &r.topic.Partitions[r.number] }
func (r partitionRef) String() string        { return fmt.Sprintf("%s/%d", r.topic.Name, r.number) }

func partitionsOf(topics ...*Topic) (all []partitionRef) {
	for _, t := range topics {
		for number := range t.Partitions {
			all = append(all, partitionRef{t, number})
		}
	}
	return all
}

// chunkBytes returns how much to transfer per request: less at low rates, to avoid long bursts.
func chunkBytes(rate int64) int {
	const largest = 2 << 20
	if rate == 0 {
		return largest
	}
	return int(min(max(rate/(4*workers), 16<<10), largest))
}
