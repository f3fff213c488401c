package migrate

import (
	_ "embed"
	"encoding/hex"
	"fmt"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// Each line has a topic's message.format.version, message.timestamp.type and compression.type, the segment
// that Kafka 2.8.2 wrote for a producer of version 0.10.2, and the records that Kafka's Java client reads.
//
//go:embed testdata/legacy.txt
var legacySegments string

func TestOldFormatsAreReadAsKafkaReadsThem(t *testing.T) {
	for line := range strings.SplitSeq(strings.TrimSpace(legacySegments), "\n") {
		fields := strings.Fields(line)
		data, err := hex.DecodeString(fields[1])
		if err != nil {
			t.Fatal(err)
		}
		resp, want := &kmsg.FetchResponseTopicPartition{RecordBatches: data}, strings.Join(fields[3:], " ")+" next 4"
		copied, err := new(translator).translate(resp, 1, 0)
		if got := chunkText(t, copied); err != nil || got != want {
			t.Errorf("%s: copied %s (%v), want %s", fields[0], got, err, want)
		}
		verified, err := (&verifiedSource{decompressor: newDecompressor()}).decode(resp, 1)
		got := ""
		for _, r := range verified.Records {
			got += fmt.Sprintf("%d:%s@%d ", r.Offset, r.Value, r.Timestamp)
		}
		if got += fmt.Sprint("next ", verified.Next); err != nil || got != want {
			t.Errorf("%s: verified %s (%v), want %s", fields[0], got, err, want)
		}
	}
}
