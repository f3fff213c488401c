package answers

import (
	"time"

	"troupe/partitions/batch"
	"troupe/partitions/id"
)

// compactionScene covers what cleanup.policy changes at once, before any compaction pass.
func compactionScene() scene {
	key, future := []byte("k"), id.Timestamp(time.Now().Add(48*time.Hour).UnixMilli())
	keyed, keyless := batch.Record{Timestamp: firstTimestamp, Key: key}, batch.Record{Timestamp: firstTimestamp}
	emptyKey := batch.Record{Timestamp: firstTimestamp, Key: []byte{}}
	keyedLate, keylessLate := batch.Record{Timestamp: future, Key: key}, batch.Record{Timestamp: future}
	of := func(codec batch.Codec, producer id.Producer, all ...batch.Record) []byte {
		b := batch.NewBuilder(codec)
		for _, r := range all {
			b.Append(r.Timestamp, r.Key, []byte("v"), nil)
		}
		epoch, sequence := int16(0), int32(0)
		if producer == batch.NoProducer {
			epoch, sequence = batch.NoEpoch, batch.NoSequence
		}
		built, err := b.Build(producer, epoch, sequence)
		if err != nil {
			panic(err) // there is a record
		}
		return built
	}
	plain := func(all ...batch.Record) []byte { return of(batch.None, batch.NoProducer, all...) }
	withPolicy := func(name, policy string) topic {
		return topic{
			name: name, partitions: 1, settings: []string{"cleanup.policy", policy, "retention.ms", "-1"},
			records: [][]byte{plain(keyed)},
		}
	}
	v11 := []int16{11}
	return scene{name: "compaction", topics: []topic{
		withPolicy("table", "compact"), withPolicy("both", "compact,delete"), withPolicy("neither", ""),
	}, requests: []sceneRequest{
		{"without a key", span(3, 13), produce(-1, "table", to(0, plain(keyless)))},
		{"with an empty key", v11, produce(-1, "table", to(0, plain(emptyKey)))},
		{"with some keys", v11, produce(-1, "table", to(0, plain(keyed, keyless, emptyKey, keyless)))},
		{"compressed, with some keys", v11, produce(-1, "table", to(0, of(batch.Gzip, batch.NoProducer, keyed, keyless)))},
		{"without a key or an answer", v11, produce(0, "table", to(0, plain(keyless)))},
		{"without a key, from the future", v11, produce(-1, "table", to(0, plain(keylessLate)))},
		{"with a missing key and a bad time", v11, produce(-1, "table", to(0, plain(keyless, keyed, keyedLate)))},
		{"idempotent, without a key", v11, produce(-1, "table", to(0, of(batch.None, 7000, keyless)))},
		{"idempotent, after a missing key", v11, produce(-1, "table", to(0, of(batch.None, 7000, keyed)))},
		{"without a key, under compact,delete", v11, produce(-1, "both", to(0, plain(keyless)))},
		{"without a key, under no policy", v11, produce(-1, "neither", to(0, plain(keyless)))},
		{"under compact", span(0, 2), deleteRecords("table", before(0, 1))},
		{"under compact, below -1", []int16{2}, deleteRecords("table", before(0, -2))},
		{"under compact, of a missing partition", []int16{2}, deleteRecords("table", before(1, 0))},
		{"under compact,delete", []int16{2}, deleteRecords("both", before(0, 1))},
		{"under no policy", []int16{2}, deleteRecords("neither", before(0, 1))},
	}}
}
