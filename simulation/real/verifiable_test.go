package real

import (
	"bytes"
	"encoding/json"
	"fmt"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"troupe/gateway/client"
	"troupe/partitions/id"
	"troupe/simulation/oracle"
)

// output is what VerifiableProducer printed for 5 records, of which 4 were acknowledged.
const output = `{"timestamp":1766074000000,"name":"startup_complete"}
{"timestamp":1766074000100,"name":"producer_send_success","key":null,"value":"7.0","offset":0,"partition":2,"topic":"torture"}
{"timestamp":1766074000101,"name":"producer_send_success","key":null,"value":"7.1","offset":1,"partition":2,"topic":"torture"}
{"timestamp":1766074000102,"name":"producer_send_success","key":null,"value":"7.2","offset":0,"partition":0,"topic":"torture"}
{"timestamp":1766074000103,"name":"producer_send_success","key":null,"value":"7.4","offset":2,"partition":2,"topic":"torture"}
{"timestamp":1766074000104,"name":"producer_send_error","exception":"class org.apache.kafka.common.errors.TimeoutException","key":null,"message":"late","topic":"torture","value":"7.3"}
{"timestamp":1766074000200,"name":"tool_data","sent":5,"acked":4,"target_throughput":1000,"avg_throughput":50.0}`

func TestVerifiableIsJudged(t *testing.T) {
	for _, test := range []struct {
		name    string
		read    map[int32][]int // the numbers that were read, by partition
		verdict string
	}{
		{"all is there", map[int32][]int{0: {2}, 2: {0, 1, 4}}, ""},
		{"and so is what may be", map[int32][]int{0: {2, 3}, 2: {0, 1, 4}}, ""},
		{"one is lost", map[int32][]int{0: {2}, 2: {0, 1}}, "unseen"},
		{"one is doubled", map[int32][]int{0: {2}, 2: {0, 1, 4, 1}}, "duplicate"},
		{"two have changed places", map[int32][]int{0: {2}, 2: {1, 0, 4}}, "inconsistent-offsets"},
		{"one was never sent", map[int32][]int{0: {2, 9}, 2: {0, 1, 4}}, "invented"},
	} {
		c := newChronicle(func() {})
		v := &verifiable{begun: make(chan struct{}), sends: map[oracle.Value]*oracle.Send{}}
		for line := range bytes.Lines([]byte(output)) {
			var e event
			if err := json.Unmarshal(line, &e); err != nil {
				t.Fatal(err)
			}
			v.handle(&e, c)
		}
		for number := range int32(3) {
			f := client.Fetched{Partition: number, HighWatermark: id.Offset(len(test.read[number]))}
			for at, n := range test.read[number] {
				f.Records = append(f.Records, client.Record{Offset: id.Offset(at), Value: fmt.Appendf(nil, "7.%d", n)})
			}
			c.poll(1, 0, 0, &f)
		}
		if stats := v.account(c); stats.Sent != 5 || stats.Acknowledged != 4 || stats.Failed != 1 {
			t.Errorf("%s: %+v", test.name, stats)
		}
		verdict := ""
		if broken := checkHistory(&c.history, true); broken != nil {
			verdict = broken.Invariant
		}
		if verdict != test.verdict {
			t.Errorf("%s: the verdict is %q, not %q", test.name, verdict, test.verdict)
		}
	}
}

// TestWrongAddressesAreFound checks that impossible Metadata responses are detected.
func TestWrongAddressesAreFound(t *testing.T) {
	response := func(leader, epoch int32, ports ...int32) *kmsg.MetadataResponse {
		m := &kmsg.MetadataResponse{Topics: []kmsg.MetadataResponseTopic{{Partitions: []kmsg.MetadataResponseTopicPartition{{Leader: leader, LeaderEpoch: epoch}}}}}
		for n, port := range ports {
			m.Brokers = append(m.Brokers, kmsg.MetadataResponseBroker{NodeID: int32(n), Host: "here", Port: port})
		}
		return m
	}
	for _, test := range []struct {
		name  string
		then  *kmsg.MetadataResponse
		valid bool
	}{
		{"the same again", response(1, 4, 1, 2), true},
		{"another leads", response(0, 5, 1, 2), true},
		{"a guess", response(0, -1, 1, 2), true},
		{"the one that is asked stands for all", response(0, 4, 2), true},
		{"nobody is there", response(1, 4, 1, 3), false},
		{"they change places", response(1, 4, 2, 1), false},
		{"two lead in one epoch", response(0, 4, 1, 2), false},
	} {
		a := &addresses{run: &run{brokers: []*broker{{kafka: "here:1"}, {kafka: "here:2"}}}, numbers: map[int32]string{}, leaders: map[[2]int32]int32{}}
		if wrong := a.check("here:2", response(1, 4, 1, 2)); wrong != "" {
			t.Fatal(wrong)
		}
		if wrong := a.check("here:2", test.then); (wrong == "") != test.valid {
			t.Errorf("%s: %q", test.name, wrong)
		}
	}
}
