package main

import "fmt"

// deliveryCheck tracks one producer's records, which are numbered from 0: which were acknowledged,
// how often each was read, and whether they were in order. It is not safe for concurrent use.
type deliveryCheck struct {
	acknowledged []bool
	failed       int
	reads        []uint8
	newest       map[string]int // by key: the highest number read
	reordered    int            // read after a higher number of the same key
	altered      int            // read, but never sent with these bytes
}

func newDeliveryCheck() *deliveryCheck { return &deliveryCheck{newest: map[string]int{}} }

// send counts one more record and returns its number.
func (c *deliveryCheck) send() int {
	c.acknowledged = append(c.acknowledged, false)
	c.reads = append(c.reads, 0)
	return len(c.acknowledged) - 1
}

// result records whether a record was acknowledged.
func (c *deliveryCheck) result(number int, err error) {
	if err != nil {
		c.failed++
		return
	}
	c.acknowledged[number] = true
}

// read counts a record that was consumed. genuine means that it has the bytes that were sent.
func (c *deliveryCheck) read(key string, number int, genuine bool) {
	if !genuine || number < 0 || number >= len(c.reads) {
		c.altered++
		return
	}
	if c.reads[number] < 255 {
		c.reads[number]++
	}
	if last, seen := c.newest[key]; seen && number < last {
		c.reordered++
	} else {
		c.newest[key] = number
	}
}

// deliverySummary holds the totals of a deliveryCheck.
type deliverySummary struct {
	sent, acknowledged, failed, read int
	lost                             int // acknowledged and not read
	duplicated                       int // read more than once
	reordered, altered, keys         int
}

func (c *deliveryCheck) summary() deliverySummary {
	s := deliverySummary{sent: len(c.reads), failed: c.failed, reordered: c.reordered, altered: c.altered, keys: len(c.newest)}
	for number, reads := range c.reads {
		s.read += int(reads)
		if c.acknowledged[number] {
			s.acknowledged++
			if reads == 0 {
				s.lost++
			}
		}
		if reads > 1 {
			s.duplicated++
		}
	}
	return s
}

// err returns an error if any record was lost, duplicated, reordered or altered. An unacknowledged
// record may be present or absent.
func (s deliverySummary) err() error {
	if s.lost+s.duplicated+s.reordered+s.altered == 0 {
		return nil
	}
	return fmt.Errorf("delivery check failed: %d records acknowledged, %d lost, %d duplicated, %d out of order, "+
		"%d altered",
		s.acknowledged, s.lost, s.duplicated, s.reordered, s.altered)
}
