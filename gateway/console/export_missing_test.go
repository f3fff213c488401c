package console

import (
	"html"
	"testing"

	"troupe/gateway/client"
	"troupe/gateway/troupetest"
	"troupe/partitions/batch"
	"troupe/partitions/id"
)

const incompleteExport = "The export is incomplete"

func TestExportBehindAnOpenTransaction(t *testing.T) {
	t.Parallel()
	b := troupetest.Start(t, troupetest.WithTopic("orders", 1))
	_, s := serveWith(t, b, Options{Local: true})
	c, export := b.Client(t), s+"/topics/orders/export"
	produceTo(t, c, "orders", 0, 1)
	must(t, b.Client(t, client.WithTransactionalID("tx")).Transact(t.Context(), func(tx *client.Tx) error {
		must(t, tx.Produce(t.Context(), &client.Record{Topic: "orders"}))
		must(t, tx.Flush(t.Context()))
		produceTo(t, c, "orders", 0, 10)
		for _, query := range []string{"", "?until=5", "?until=2200-01-01"} {
			expectPage(t, export+query, nil, 200, incompleteExport, "open transaction", "Download this part")
		}
		expectPage(t, export+"?until=1", nil, 200, "!"+incompleteExport, `"offset":0`)
		return nil
	}))
}

func TestExportPartsThatHaveChanged(t *testing.T) {
	t.Parallel()
	b := troupetest.Start(t, troupetest.WithTopic("numbers", 1))
	write(t, b, "numbers", 20, 1)
	console, s := serveWith(t, b, Options{Local: true})
	console.exportLimits.records = 10
	_, page, _ := get(t, s+"/topics/numbers/export")
	part := s + html.UnescapeString(downloadPart.FindStringSubmatch(page)[1])
	rest := s + html.UnescapeString(nextPart.FindStringSubmatch(page)[1])

	c := b.Client(t)
	_, err := c.DeleteRecords(t.Context(), "numbers", map[int32]id.Offset{0: 12})
	must(t, err)
	expectPage(t, part, nil, 200, incompleteExport, "offsets 0 to 9 of partition 0 were deleted", "had 10 records")
	expectPage(t, rest, nil, 200, incompleteExport, "offsets 10 to 11 of partition 0 were deleted", "Download this part")
	expectPage(t, s+"/topics/numbers/export?from=11", nil, 200, incompleteExport, "offsets 11 to 11 of partition 0 were deleted")
	expectPage(t, s+"/topics/numbers/export", nil, 200, "!"+incompleteExport, `"offset":12`)

	must(t, c.DeleteTopic(t.Context(), "numbers"))
	_, err = c.CreateTopic(t.Context(), "numbers", 1, nil)
	must(t, err)
	write(t, b, "numbers", 20, 1)
	expectPage(t, part, nil, 410, "created again")
	expectPage(t, rest, nil, 410, "created again")
}

func TestExportAcrossGaps(t *testing.T) {
	t.Parallel()
	b := troupetest.Start(t)
	c := b.Client(t)
	created, err := c.RestoreTopic(t.Context(), client.ExportedTopic{Topic: "t", Partitions: 1, Backup: 7, Mirror: true})
	must(t, err)
	at := func(offset id.Offset) []byte {
		builder := batch.NewBuilder(batch.None)
		builder.Append(1000*id.Timestamp(1+offset), nil, []byte("v"), nil)
		built, err := builder.Build(batch.NoProducer, batch.NoEpoch, batch.NoSequence)
		must(t, err)
		batch.Stamp(built, offset, 1)
		return built
	}
	// Offset 1 was compacted, whereas 3, 4 and 6 are gaps.
	_, err = c.RestoreRecords(t.Context(), &client.RestoreRecordsRequest{
		Topic: "t", TopicID: created.TopicID, Next: 7, Batches: [][]byte{at(0), batch.Hole(1, 2), at(2), at(5)},
	})
	must(t, err)
	_, s := serveWith(t, b, Options{Local: true})
	export := s + "/topics/t/export"
	for _, query := range []string{"", "?from=1970-01-01T00:00:04Z"} {
		expectPage(t, export+query, nil, 200, incompleteExport, "offsets 3 to 4 of partition 0 are a gap", "offsets 6 to 6")
	}
	expectPage(t, export+"?until=3", nil, 200, "!"+incompleteExport, `"offset":2`)
	_, page, _ := get(t, export)
	link := downloadPart.FindStringSubmatch(page)
	if link == nil {
		t.Fatalf("no part is offered:\n%s", page)
	}
	expectPage(t, s+html.UnescapeString(link[1]), nil, 200, "!"+incompleteExport, `"offset":0`, `"offset":5`)
}
