package batch

import "testing"

// The table has the partitions, of 7 and of 12, to which real producers wrote: confluent-kafka with
// murmur2_random and with its default, and Sarama 1.62 with its default.
func TestPartitionsOfRealClients(t *testing.T) {
	for key, want := range map[string][3][2]int32{
		"ann":           {{0, 2}, {5, 3}, {5, 8}},
		"ben":           {{0, 1}, {5, 5}, {0, 10}},
		"cat":           {{2, 5}, {5, 4}, {4, 11}},
		"dog":           {{1, 8}, {3, 1}, {5, 3}},
		"Größe":         {{5, 7}, {6, 9}, {4, 10}},
		"order-1234567": {{6, 9}, {0, 5}, {5, 2}},
	} {
		for i, name := range PartitionerNames() {
			p, err := ParsePartitioner(name)
			if err != nil {
				t.Fatal(err)
			}
			if got := [2]int32{p.Partition([]byte(key), 7), p.Partition([]byte(key), 12)}; got != want[i] {
				t.Errorf("%s maps %q to %v, want %v", name, key, got, want[i])
			}
		}
	}
}
