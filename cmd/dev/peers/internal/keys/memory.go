package keys

import (
	"context"

	"troupe/cmd/dev/peers/internal/rig"
)

// memoryRow writes the same keys to new clusters, with and without an index.
func (r *run) memoryRow(ctx context.Context) error {
	const smallValue = 10 // bytes; keys then arrive faster than with valueBytes
	names := map[bool]string{false: "Peak MB of a broker, no index", true: "Peak MB of a broker, index"}
	added := "Added MB of a broker with " + count(r.keys) + " keys"
	for round, order := range rig.Rounds(r.memoryRounds, []bool{false, true}) {
		for _, indexed := range order {
			if err := r.withCluster(ctx, "memory", r.troupe, func(c *cluster) error {
				t := topic{"keys", r.partitions, indexed}
				err := c.prepare(ctx, t, content{records: r.keys, keys: r.keys, valueBytes: smallValue})
				if err == nil && indexed {
					conns, closeAll := c.connect(brokers)
					defer closeAll()
					_, err = read{topic: t, keys: r.keys}.measure(ctx, conns, r.requests, 0)
				}
				r.record(names[indexed], float64(c.PeakRSS())/1e6)
				return err
			}); err != nil {
				return err
			}
		}
		r.record(added, r.Rounds[names[true]][round-1]-r.Rounds[names[false]][round-1])
	}
	r.show(names[false], "%.0f", bound{})
	r.show(added, "%.0f", below(100))
	return nil
}
