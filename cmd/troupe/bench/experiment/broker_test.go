package experiment

import (
	"os"
	"strings"
	"testing"

	"troupe/cmd/troupe/local"
	"troupe/gateway/troupetest"
)

// TestALossKeepsTheData checks that if acknowledged records are missing, the error names the data
// directory and Remove keeps it.
func TestALossKeepsTheData(t *testing.T) {
	for missing := range int64(2) {
		broker := troupetest.Start(t)
		one := &local.Broker{Gateway: broker.Addr()}
		b := &Broker{Broker: one, cluster: &local.Cluster{Brokers: []*local.Broker{one}}, Temporary: t.TempDir(), Partitions: 1}
		if err := b.Fill(t.Context(), 3*RecordBytes); err != nil {
			t.Fatal(err)
		}
		b.Written += missing
		err := b.awaitRecords(t.Context())
		if lost := err != nil && strings.Contains(err.Error(), "keep "+b.Temporary); lost != (missing > 0) {
			t.Errorf("%d missing: %v", missing, err)
		}
		if err := b.Remove(); err != nil {
			t.Error(err)
		}
		if _, err := os.Stat(b.Temporary); (err == nil) != (missing > 0) {
			t.Errorf("%d missing; its data after Remove: %v", missing, err)
		}
	}
}
