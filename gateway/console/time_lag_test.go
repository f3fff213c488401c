package console

import (
	"testing"
	"time"

	"troupe/gateway/client"
	"troupe/gateway/troupetest"
	"troupe/partitions/id"
)

func TestTimeLag(t *testing.T) {
	t.Parallel()
	b := troupetest.Start(t, troupetest.WithTopic("pets", 3))
	c := b.Client(t)
	record := func(partition int32, at time.Time) *client.Record {
		return (&client.Record{Topic: "pets", Value: []byte("a"), Timestamp: at}).ToPartition(partition)
	}
	must(t, c.Transact(t.Context(), func(tx *client.Tx) error { return tx.Produce(t.Context(), record(0, time.Now())) }))
	// A second transaction begins only after the first one's marker, at which the group waits.
	must(t, c.Transact(t.Context(), func(tx *client.Tx) error {
		return tx.Produce(t.Context(), record(0, time.Now().Add(-50*time.Hour)))
	}))
	must(t, c.ProduceSync(t.Context(), record(1, time.UnixMilli(-1)), record(2, time.Now())))
	_, err := c.SetGroupOffsets(t.Context(), "vets", map[string]map[int32]id.Offset{"pets": {0: 1, 2: 1}})
	must(t, err)
	_, s := serveWith(t, b, Options{Local: true})
	page := s + "/group?name=vets"
	awaitPage(t, page, nil, `>2 d 2 h</td><td class="n"><a href="/topics/pets/records/0-2">`)
	awaitPage(t, page, nil, `>no timestamp</td><td class="n"><a href="/topics/pets/records/1-0">`)
	expectPage(t, page, nil, 200, "!/records/2-", "!/records?partition=2")

	addUser(t, b, "ann", "describe group:vets topic:pets")
	expectPage(t, page, as("ann"), 200, "Time lag", "!2 d 2 h", "!/records")
}
