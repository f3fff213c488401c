package simulation

import (
	"bytes"
	"fmt"
	"strings"

	"troupe/gateway/protocol"
	"troupe/partitions/batch"
	"troupe/partitions/id"
	"troupe/simulation/oracle"
	"troupe/wal"
)

// checkDurable checks that a batch is durable at the moment it is acknowledged: on a quorum of
// replicas, or on one if the request asked for less.
func (c *Cluster) checkDurable(to string, acks protocol.Acks, p id.Partition, base id.Offset, sent []byte) {
	w := c.world
	// A write to the leader alone may be overwritten by the next leader while the response is in
	// flight.
	if acks == protocol.AcksNone || acks == protocol.AcksLeader && w.several() || w.deleted[id.Partition{Topic: p.Topic}] {
		return
	}
	quorum := 1
	if acks == protocol.AcksQuorum {
		// The batch may have been durable on the replicas that were damaged since.
		quorum = w.replicas.quorum(p) - len(w.damageMap.damaged(p))
	}
	c.checkHolders(to, quorum, p, base, sent)
}

// checkHolders checks that a batch is durable on at least quorum brokers.
func (c *Cluster) checkHolders(to string, quorum int, p id.Partition, base id.Offset, sent []byte) {
	holders := 0
	var why []string
	for _, b := range c.brokers {
		if holders >= quorum {
			return // searching a disk is slow
		}
		if missing := b.disk.missing(p, base, sent); missing == "" {
			holders++
		} else {
			why = append(why, b.name+": "+missing)
		}
	}
	if holders < quorum {
		c.world.violate(oracle.NewViolation("ack-before-durable",
			"partition %v acknowledged %s's batch at offset %d, but the batch is durable on only %d of the %d required "+
				"brokers: %s",
			p, to, base, holders, quorum, strings.Join(why, "; ")))
	}
}

// missing implements brokerDisk.
func (d *Disk) missing(p id.Partition, base id.Offset, sent []byte) string {
	why := "the partition has no log"
	for _, logs := range []map[id.Replica]*Twin{d.newest, d.earlier} {
		for _, t := range logs { // any order: one of them is enough
			if t.partition != p {
				continue
			}
			why = d.lacks(t, base, sent)
			if why == "" {
				return ""
			}
		}
	}
	return why
}

// lacks is like missing for one replica's log.
func (d *Disk) lacks(t *Twin, base id.Offset, sent []byte) string {
	if base < t.front {
		return "" // it was durable, and has been deleted since
	}
	i := t.holding(base)
	if i == len(t.entries) || t.entries[i].base != base {
		return fmt.Sprintf("replica %d has no batch that starts at that offset", t.owner)
	}
	e := t.entries[i]
	b := d.device.volume.Synced(t.path(e.segment))
	if e.at+e.size > int64(len(b)) {
		return fmt.Sprintf("segment %s is synced only up to byte %d, but the batch ends at byte %d",
			segmentFile(e.segment), len(b), e.at+e.size)
	}
	frame, err := wal.ParseFrame(b[e.at:e.at+e.size], t.owner)
	if err != nil {
		return "the synced data at that offset is corrupt"
	}
	if !bytes.Equal(frame.Entry.Payload[batch.HeaderSize:], sent[batch.HeaderSize:]) {
		return "the disk has different records at that offset"
	}
	return ""
}
