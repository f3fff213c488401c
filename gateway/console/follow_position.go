package console

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"
)

// This file decides where a live tail reads, and tells the page, so that it can resume there.

// placeInterval is the time between two requests for the end of a partition that was unavailable.
const placeInterval = 2 * time.Second

// begin starts at the end of each range. A resumed tail's URL has the topic and partition count that it had seen.
func (t *tail) begin(p *recordsPage) error {
	query := t.r.URL.Query()
	if query.Has("topic-id") && query.Get("topic-id") != fmt.Sprintf("%d", t.topicID) {
		return &formError{"the topic was created again; start a new live tail"}
	}
	if seen, err := strconv.Atoi(query.Get("partitions")); err == nil && query.Get("left") != "" {
		t.count = min(max(seen, 0), t.count)
	}
	placed := map[int32]bool{}
	for i, one := range t.s.left {
		t.s.left[i].From, placed[one.Partition] = one.Until, true
	}
	for _, n := range p.Partitions[:t.count] {
		if placed[n] || !t.whole && p.Partition != strconv.Itoa(int(n)) {
			continue
		}
		t.unplaced = append(t.unplaced, n)
		if err := t.note("Partition %d is unavailable. It is read from its end when it is back.", n); err != nil {
			return err
		}
	}
	return nil
}

// extend adds the partitions that the topic has gained, and those that have come back.
func (t *tail) extend() error {
	if topic := t.broker.Catalog().Topics.At(t.topicID); t.whole && topic != nil {
		if len(topic.Partitions) > maxPartitionsPerRequest {
			return tooManyToFollow(len(topic.Partitions))
		}
		for ; t.count < len(topic.Partitions); t.count++ {
			t.s.left = append(t.s.left, offsetRange{Partition: int32(t.count)})
		}
	}
	if len(t.unplaced) == 0 || time.Since(t.looked) < placeInterval {
		return nil
	}
	topic, err := t.describeTopic(t.s.topic) // unlike ListOffsets, it does not wait for a leader
	if t.looked = time.Now(); err != nil {
		return err
	}
	t.unplaced = slices.DeleteFunc(t.unplaced, func(n int32) bool {
		if err != nil || topic.TopicID != t.topicID || topic.Partitions[n].Offline() {
			return false
		}
		end := topic.Partitions[n].ReadableEnd()
		t.s.left = append(t.s.left, offsetRange{Partition: n, From: end})
		err = t.note("Partition %d is read from offset %d on.", n, end)
		return true
	})
	return err
}

func tooManyToFollow(partitions int) error {
	return &formError{fmt.Sprintf("live tail supports at most %d partitions, but the topic has %d; select a single partition",
		maxPartitionsPerRequest, partitions)}
}

// tailMark follows the rows of a fetch. The page's script resumes a paused tail from it.
type tailMark struct {
	Next   string // the ranges that have moved since the last mark
	Resume string // the URL that takes them in the parameter left; "" if it has not changed
}

// mark sends a tailMark if the position has changed.
func (t *tail) mark() error {
	var moved []string
	for _, one := range t.s.left {
		if at, known := t.marked[one.Partition]; !known || at != one.From {
			t.marked[one.Partition], moved = one.From, append(moved, one.position())
		}
	}
	m := tailMark{Next: strings.Join(moved, ",")}
	if t.markedCount != t.count {
		t.markedCount, m.Resume = t.count, t.resumeURL()
	}
	if m == (tailMark{}) {
		return send(t.w, "\n") // proxies close a response that stays silent; nginx does after 60 s
	}
	return t.sendFragment("tail-mark", m)
}

// position encodes the start of a range for readLeft.
func (r offsetRange) position() string { return fmt.Sprintf("%d:%d-%[2]d", r.Partition, r.From) }

// resumeURL returns the tail's URL, up to the value of the parameter left.
func (t *tail) resumeURL() string {
	query := t.r.URL.Query()
	query.Del("left")
	query.Set("topic-id", fmt.Sprintf("%d", t.topicID))
	query.Set("partitions", strconv.Itoa(t.count))
	return t.r.URL.Path + "?" + query.Encode() + "&left="
}

// resumeAt returns the URL that continues the tail where it is.
func (t *tail) resumeAt() string {
	positions := make([]string, len(t.s.left))
	for i, one := range t.s.left {
		positions[i] = one.position()
	}
	return t.resumeURL() + strings.Join(positions, ",")
}
