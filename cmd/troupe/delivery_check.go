package main

import "fmt"

// deliveryCheck counts the fate of one producer's records, which are numbered from 0: which were acknowledged, how often each was read, and whether
// they were in order. One goroutine at a time may use it.
type deliveryCheck struct {
	acknowledged []bool
	failed       int
	reads        []uint8
	newest       map[string]int // by key: the highest number read
	disordered   int            // read after a higher number of the same key
	foreign      int            // read, but never sent with these bytes
}

func newDeliveryCheck() *deliveryCheck { return &deliveryCheck{newest: map[string]int{}} }

// send counts one more record and returns its number.
func (c *deliveryCheck) send() int {
	c.acknowledged = append(c.acknowledged, false)
	c.reads = append(c.reads, 0)
	return len(c.acknowledged) - 1
}

// answer notes whether a record was acknowledged.
func (c *deliveryCheck) answer(number int, err error) {
	if err != nil {
		c.failed++
		return
	}
	c.acknowledged[number] = true
}

// read notes a record that was read. genuine says that it has the bytes that were sent.
func (c *deliveryCheck) read(key string, number int, genuine bool) {
	if !genuine || number < 0 || number >= len(c.reads) {
		c.foreign++
		return
	}
	if c.reads[number] < 255 {
		c.reads[number]++
	}
	if last, seen := c.newest[key]; seen && number < last {
		c.disordered++
	} else {
		c.newest[key] = number
	}
}

// deliverySummary is what a deliveryCheck has found.
type deliverySummary struct {
	sent, acknowledged, failed, read int
	lost                             int // acknowledged and not read
	duplicated                       int // read more than once
	disordered, foreign, keys        int
}

func (c *deliveryCheck) summary() deliverySummary {
	s := deliverySummary{sent: len(c.reads), failed: c.failed, disordered: c.disordered, foreign: c.foreign, keys: len(c.newest)}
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

// err returns an error that names what is wrong; nil if nothing was lost, doubled, out of order or foreign. A record without an acknowledgement may
// be there or not.
func (s deliverySummary) err() error {
	if s.lost+s.duplicated+s.disordered+s.foreign == 0 {
		return nil
	}
	return fmt.Errorf("delivery check failed: %d records acknowledged, %d lost, %d duplicated, %d out of order, "+
		"%d altered",
		s.acknowledged, s.lost, s.duplicated, s.disordered, s.foreign)
}
