package real

import (
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"
	"sync"

	"troupe/gateway/client"
	"troupe/simulation/oracle"
)

// increment is an attempt to raise a counter, with a known outcome.
type increment struct {
	Key, ID string
	Floor   int           // the highest acknowledged count before the read
	Seen    client.Offset // the version that was read, or NoOffset
	Count   int           // one more than was read
	Version client.Offset // as acknowledged, or NoOffset after a conflict

	Duplicate, Repeated bool
}

func (i *increment) value() string { return fmt.Sprint(i.Count, " ", i.ID) }

// counterHistory has what the writers of the counters have seen.
type counterHistory struct {
	mu         sync.Mutex
	increments []increment
	counts     map[string]int // the highest acknowledged, by key
}

func (h *counterHistory) add(i increment) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.counts == nil {
		h.counts = map[string]int{}
	}
	if h.increments = append(h.increments, i); i.Version != client.NoOffset {
		h.counts[i.Key] = max(h.counts[i.Key], i.Count)
	}
}

func (h *counterHistory) highest(key string) int {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.counts[key]
}

// check compares the increments, the histories from the index and a scan of the topic. No writer may be running.
func (h *counterHistory) check(histories map[string][]keyRecord, scanned []client.Record) *oracle.Violation {
	stored := map[string][]keyRecord{}
	for _, r := range scanned {
		stored[string(r.Key)] = append(stored[string(r.Key)], keyRecord{r.Offset, string(r.Value)})
	}
	for _, key := range slices.Concat(slices.Sorted(maps.Keys(histories)), slices.Sorted(maps.Keys(stored))) {
		if !slices.Equal(histories[key], stored[key]) {
			return oracle.NewViolation("key-history", "%s has the history %v, but a scan finds %v", key, histories[key], stored[key])
		}
		for n, r := range stored[key] {
			if !strings.HasPrefix(r.Value, fmt.Sprint(n+1, " ")) {
				return oracle.NewViolation("key-condition", "record %d of %s is %v", n+1, key, r)
			}
		}
	}
	for _, i := range h.increments {
		if v := i.check(stored[i.Key]); v != nil {
			return v
		}
	}
	if acknowledged := h.sum().Acknowledged; acknowledged != len(scanned) {
		return oracle.NewViolation("duplicate", "%d increments were acknowledged, but %d are stored", acknowledged, len(scanned))
	}
	return nil
}

// check compares an increment with its key's records, which count from 1.
func (i *increment) check(records []keyRecord) *oracle.Violation {
	at := func(count int) keyRecord {
		if count < 1 || count > len(records) {
			return keyRecord{Offset: client.NoOffset}
		}
		return records[count-1]
	}
	switch got, acknowledged := at(i.Count), i.Version != client.NoOffset; {
	case acknowledged && got != keyRecord{i.Version, i.value()}:
		return oracle.NewViolation("lost-write", "%+v was acknowledged, but its place has %v", *i, got)
	case i.Count <= i.Floor || at(i.Count-1).Offset != i.Seen:
		return oracle.NewViolation("key-read", "%+v has read an outdated record, or one that is not stored", *i)
	case !acknowledged && (got.Offset == client.NoOffset || got.Value == i.value()):
		return oracle.NewViolation("key-conflict", "%+v got a conflict, but no other increment has its place", *i)
	}
	return nil
}

func (h *counterHistory) sum() (c Counting) {
	for _, i := range h.increments {
		if i.Version == client.NoOffset {
			c.Conflicts++
			continue
		}
		if c.Acknowledged++; i.Duplicate {
			c.Duplicates++
		}
		if i.Repeated {
			c.Repeated++
		}
	}
	return c
}

func (h *counterHistory) save(path string) error {
	text, err := json.Marshal(h.increments)
	if err != nil {
		return err
	}
	return os.WriteFile(path, text, 0o644)
}
