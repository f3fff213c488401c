package config

import (
	"cmp"
	"math"

	"troupe/partitions/sizing"
)

// SmallSizingMemory is the value of serve.sizing_memory that keeps a broker small on any machine.
const SmallSizingMemory = "2GiB"

// SizeFor replaces the defaults that depend on the machine, and returns the sizes in effect.
// Explicit settings take precedence.
func (e *Effective) SizeFor(m sizing.Machine) sizing.Sizes {
	if limit := int64(e.Serve.SizingMemory); limit > 0 {
		m.MemoryBytes = min(cmp.Or(m.MemoryBytes, limit), limit)
	}
	s, given := sizing.For(m), e.given()
	l := given.Gateway.Limits
	// The budget also holds the largest request that the other settings allow.
	clientBytes := int(min(s.ClientBytes, math.MaxInt))
	l.InflightBytesInAll = cmp.Or(l.InflightBytesInAll, max(clientBytes, l.FitInto(clientBytes).InflightBytesInAll))
	s.ClientBytes = int64(l.InflightBytesInAll)
	s.Connections = cmp.Or(l.Connections, s.Connections)
	s.ParkedFetches = cmp.Or(l.ParkedFetchesInAll, s.ParkedFetches)
	s.Decompressions = cmp.Or(l.Decompressions, s.Decompressions)
	s.Reads = cmp.Or(given.Data.Syncs, s.Reads)
	s.Compactions = cmp.Or(given.Data.Compactions, s.Compactions)
	s.Uploads = cmp.Or(given.Tiering.Uploads, s.Uploads)

	l.Connections, l.ParkedFetchesInAll, l.Decompressions = s.Connections, s.ParkedFetches, s.Decompressions
	e.Gateway.Limits, e.Data.Compactions, e.Tiering.Uploads = l.WithDefaults(), s.Compactions, s.Uploads
	for i := range e.Values {
		if v := &e.Values[i]; v.From == fromDefault {
			v.Text = v.text(&e.Config)
		}
	}
	return s
}
