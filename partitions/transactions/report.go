package transactions

import (
	"fmt"
	"slices"
)

func (c *Coordinator) describe(q *Describe) Answer {
	r := c.machine.records[q.ID]
	if r == nil {
		return q.Refuse(errNoRecord)
	}
	c.sync(q.ID)
	return &Described{Transaction: r.describe(c.markers.byID[q.ID].unmarked())}
}

// listedBytes is an upper bound for an encoded Transaction without its id and partitions.
const listedBytes = 64

func (c *Coordinator) list(q *List) Answer {
	page, bytes := new(Listed), 0
	for _, name := range c.machine.ids() {
		if name <= q.After {
			continue
		}
		t := c.machine.records[name].describe(c.markers.byID[name].unmarked())
		if len(q.States) > 0 && !slices.Contains(q.States, t.State) {
			continue
		}
		bytes += len(name) + listedBytes
		if bytes > pageBytes {
			page.More = true
			break
		}
		t.Partitions = nil
		page.Transactions = append(page.Transactions, t)
	}
	return page
}

// errNoRecord does not name the transactional id, because the gateway's message begins with it.
var errNoRecord = fmt.Errorf("it was never initialized or has expired: %w", ErrUnknownID)
