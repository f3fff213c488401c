package downloads

import (
	"container/list"
	"time"

	"troupe/partitions/tier"
)

// staleTime is how long a part must be unused before it is evicted ahead of the demoted ones. Its reader
// has then probably stopped.
const staleTime = 10 * time.Second

// lru holds parts up to a total size, and always the newest one. It has one reference to each.
//
// A plain LRU would evict the chunks that were read ahead before those that were already read, because
// those are the more recently used. So the latter are demoted, and evicted first.
type lru struct {
	limit, size int64
	// Each part is in one of these lists of *cached, which have the most recently used first.
	wanted, demoted list.List
	byID            map[tier.PartID]*cached
}

type cached struct {
	part    *tier.Part
	used    time.Duration
	list    *list.List
	element *list.Element
}

func (p *cached) moveTo(l *list.List) {
	if p.list == l {
		l.MoveToFront(p.element)
		return
	}
	if p.list != nil {
		p.list.Remove(p.element)
	}
	p.list, p.element = l, l.PushFront(p)
}

// oldest returns the last part of a list, or nil.
func oldest(l *list.List) *cached {
	if e := l.Back(); e != nil {
		return e.Value.(*cached)
	}
	return nil
}

func (c *lru) has(id tier.PartID) bool { return c.byID[id] != nil }

// get returns a part with a reference for the caller, or nil.
func (c *lru) get(id tier.PartID, now time.Duration) *tier.Part {
	p := c.byID[id]
	if p == nil {
		return nil
	}
	p.used = now
	p.moveTo(&c.wanted)
	p.part.Retain()
	return p.part
}

// demote marks a part as read, until the next get.
func (c *lru) demote(id tier.PartID) {
	if p := c.byID[id]; p != nil {
		p.moveTo(&c.demoted)
	}
}

// add takes over the caller's reference to a part.
func (c *lru) add(part *tier.Part, now time.Duration) {
	if c.byID == nil {
		c.byID = map[tier.PartID]*cached{}
	}
	c.remove(part.ID)
	for c.size+int64(part.Size) > c.limit && len(c.byID) > 0 {
		victim := oldest(&c.wanted)
		if read := oldest(&c.demoted); read != nil && (victim == nil || now-victim.used < staleTime) {
			victim = read
		}
		c.remove(victim.part.ID)
	}
	p := &cached{part: part, used: now}
	p.moveTo(&c.wanted)
	c.byID[part.ID] = p
	c.size += int64(part.Size)
}

func (c *lru) remove(id tier.PartID) {
	if p := c.byID[id]; p != nil {
		p.list.Remove(p.element)
		delete(c.byID, id)
		c.size -= int64(p.part.Size)
		p.part.Release()
	}
}

// expire removes the parts that were last used before a time.
func (c *lru) expire(before time.Duration) {
	for _, l := range []*list.List{&c.wanted, &c.demoted} {
		for p := oldest(l); p != nil && p.used < before; p = oldest(l) {
			c.remove(p.part.ID)
		}
	}
}
