package scheduled

import "troupe/cmd/dev/peers/internal/rig"

// readProc returns a field of each broker's file in /proc, in bytes. It is 0 for a dead broker.
func readProc(c *rig.Cluster, file, field string) []int64 {
	values := make([]int64, len(c.Brokers))
	for i, b := range c.Brokers {
		values[i] = b.ProcBytes(file, field)
	}
	return values
}

// growth returns the largest increase among the brokers and the sum of the increases, in MB.
func growth(before, after []int64) (largest, sum float64) {
	for i := range before {
		megabytes := float64(max(after[i]-before[i], 0)) / 1e6
		largest, sum = max(largest, megabytes), sum+megabytes
	}
	return largest, sum
}
