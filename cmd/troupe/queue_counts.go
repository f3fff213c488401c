package main

import (
	"strconv"
	"time"

	"github.com/dustin/go-humanize"

	"troupe/gateway/client"
)

// queueCounts are the records of a queue in some partitions, as --output json shows them.
type queueCounts struct {
	Waiting  int64 `json:"waiting"`
	InFlight int64 `json:"in_flight"`
	Delayed  int64 `json:"delayed"`
	// Dead counts the records that have failed permanently since the queue started. DeadPending
	// counts those whose dead letter is not written yet.
	Dead        int64 `json:"dead"`
	DeadPending int64 `json:"dead_pending"`
	Lag         int64 `json:"lag"`           // the unfinished records
	OldestAge   int64 `json:"oldest_age_ms"` // of the oldest unfinished record; -1 without one

	Delivered    int64 `json:"delivered"`
	Accepted     int64 `json:"accepted"`
	Released     int64 `json:"released"`
	Expired      int64 `json:"expired"`
	Rejected     int64 `json:"rejected"`
	Exhausted    int64 `json:"exhausted"`
	DeadLettered int64 `json:"dead_lettered"`
	Redriven     int64 `json:"redriven"`
	Trimmed      int64 `json:"trimmed"`

	Unknown int `json:"unknown_partitions"` // not counted, because their leaders did not respond
}

// countQueue sums the partitions of a topic, or of all topics if topic is empty.
func countQueue(partitions []client.QueuePartition, topic string) queueCounts {
	c := queueCounts{OldestAge: -1}
	for i := range partitions {
		p := &partitions[i]
		if topic != "" && p.Topic != topic {
			continue
		}
		if p.Err != nil {
			c.Unknown++
			continue
		}
		c.Waiting += p.Waiting
		c.InFlight += p.Locked
		c.Delayed += p.Delayed
		c.DeadPending += p.Dead
		c.OldestAge = max(c.OldestAge, p.OldestAgeMillis)
		c.Delivered += p.Delivered
		c.Accepted += p.Accepted
		c.Released += p.Released
		c.Expired += p.Expired
		c.Rejected += p.Rejected
		c.Exhausted += p.Exhausted
		c.DeadLettered += p.DeadLettered
		c.Redriven += p.Redriven
		c.Trimmed += p.Trimmed
	}
	c.Dead, c.Lag = c.Rejected+c.Exhausted, c.Waiting+c.InFlight+c.Delayed+c.DeadPending
	return c
}

// queueCountTitles are the titles of queueCounts.cells.
var queueCountTitles = []string{"WAITING", "IN FLIGHT", "DELAYED", "DEAD", "OLDEST"}

const queueCountsHelp = `  WAITING    records that are waiting to be delivered
  IN FLIGHT  records that are locked by a worker
  DELAYED    records that will be retried after a back-off
  DEAD       records that were rejected or reached the delivery limit, since the queue was created
  OLDEST     age of the oldest unfinished record`

func (c queueCounts) cells() []string {
	waiting, oldest := humanize.Comma(c.Waiting), "-"
	if c.Unknown > 0 {
		waiting = "at least " + waiting
	}
	if c.OldestAge >= 0 {
		oldest = shortDuration(time.Duration(c.OldestAge) * time.Millisecond)
	}
	return []string{waiting, humanize.Comma(c.InFlight), humanize.Comma(c.Delayed), humanize.Comma(c.Dead), oldest}
}

func decimal[T ~int32 | ~int64](n T) string { return strconv.FormatInt(int64(n), 10) }
