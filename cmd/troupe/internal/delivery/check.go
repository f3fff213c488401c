package delivery

import "fmt"

// Check tracks one producer's records, which are numbered from 0: which were acknowledged,
// how often each was read, and whether they were in order. It is not safe for concurrent use.
type Check struct {
	acknowledged []bool
	failed       int
	Reads        []uint8
	newest       map[string]int // by key: the highest number read
	reordered    int            // read after a higher number of the same key
	altered      int            // read, but never sent with these bytes
}

// NewCheck returns a check without records.
func NewCheck() *Check { return &Check{newest: map[string]int{}} }

// Send counts one more record and returns its number.
func (c *Check) Send() int {
	c.acknowledged = append(c.acknowledged, false)
	c.Reads = append(c.Reads, 0)
	return len(c.acknowledged) - 1
}

// Result records whether a record was acknowledged.
func (c *Check) Result(number int, err error) {
	if err != nil {
		c.failed++
		return
	}
	c.acknowledged[number] = true
}

// Read counts a record that was consumed. genuine means that it has the bytes that were sent.
func (c *Check) Read(key string, number int, genuine bool) {
	if !genuine || number < 0 || number >= len(c.Reads) {
		c.altered++
		return
	}
	if c.Reads[number] < 255 {
		c.Reads[number]++
	}
	if last, seen := c.newest[key]; seen && number < last {
		c.reordered++
	} else {
		c.newest[key] = number
	}
}

// Summary holds the totals of a Check.
type Summary struct {
	Sent, Acknowledged, Failed, Read int
	Lost                             int // acknowledged and not read
	Duplicated                       int // read more than once
	Reordered, Altered, Keys         int
}

// Summary counts the records by outcome.
func (c *Check) Summary() Summary {
	s := Summary{Sent: len(c.Reads), Failed: c.failed, Reordered: c.reordered, Altered: c.altered, Keys: len(c.newest)}
	for number, reads := range c.Reads {
		s.Read += int(reads)
		if c.acknowledged[number] {
			s.Acknowledged++
			if reads == 0 {
				s.Lost++
			}
		}
		if reads > 1 {
			s.Duplicated++
		}
	}
	return s
}

// Err returns an error if any record was lost, duplicated, reordered or altered. An unacknowledged
// record may be present or absent.
func (s Summary) Err() error {
	if s.Lost+s.Duplicated+s.Reordered+s.Altered == 0 {
		return nil
	}
	return fmt.Errorf("delivery check failed: %d records acknowledged, %d lost, %d duplicated, %d out of order, "+
		"%d altered",
		s.Acknowledged, s.Lost, s.Duplicated, s.Reordered, s.Altered)
}
