package native

import (
	"strings"
	"testing"

	"troupe/gateway/exchange"
	"troupe/gateway/protocol"
	"troupe/partitions/batch"
	"troupe/partitions/catalog"
)

func TestProduceRequiresKeysOnlyInCompactedTopics(t *testing.T) {
	b := newUnraisedBroker(t)
	create := func(name, setting, value string) {
		c := topic(name, 1)
		c.Settings, c.Placements, c.At = map[string]string{setting: value}, catalog.PlaceOn(1, testNode), testStart
		if r := b.apply(c); r.Err != nil {
			t.Fatal(r.Err)
		}
	}
	b.apply(catalog.Raise{Level: catalog.Access})
	create("legacy", catalog.RetentionBytes, "9223372036854775807")
	b.apply(catalog.Raise{Level: catalog.MinLevel})
	create("table", catalog.CleanupPolicy, "compact")
	client := newSessionClient(t, b, exchange.Limits{})
	check := func(name string, second []byte, wantRejected bool) {
		t.Helper()
		for codec := batch.None; codec.Known(); codec++ {
			builder, records := batch.NewBuilder(codec), protocol.NewRecordsWriter()
			for _, key := range [][]byte{[]byte("k"), second} {
				builder.Append(testStart, key, nil, nil)
				records.Append(protocol.Record{Key: key, Timestamp: testStart, Offset: protocol.NoOffset})
			}
			data, err := builder.Build(batch.NoProducer, batch.NoEpoch, batch.NoSequence)
			if err != nil {
				t.Fatal(err)
			}
			loose := produceTo(name, 0, nil)
			loose.Partitions[0].Records = records.Records()
			for form, r := range map[string]*protocol.ProduceRequest{"batch": produceTo(name, 0, data), "records": loose} {
				got := as[*protocol.ProduceResponse](t, client.roundTrip(r)).Partitions[0].Err
				if (got != nil) != wantRejected || got != nil && (got.Code != protocol.CodeInvalidBatch ||
					got.Retriable || !strings.Contains(got.Message, "record 1 of 2 has no key")) {
					t.Errorf("%v %s with key %q to %s: %+v", codec, form, second, name, got)
				}
			}
		}
	}
	check("table", nil, true)
	check("table", []byte{}, false)
	check("legacy", nil, false)
}
