package console

import (
	"errors"
	"fmt"
	"slices"
	"testing"
	"time"

	"troupe/gateway/client"
	"troupe/gateway/troupetest"
)

func TestTransactions(t *testing.T) {
	t.Parallel()
	b := troupetest.Start(t, troupetest.WithTopic("orders", 1))
	s := serveConsole(t, b)
	topic := s.URL + "/topics/orders"
	expectPage(t, s.URL+"/transactions", nil, 200, "No open transactions")
	c := b.Client(t, client.WithTransactionalID("pay<b>"), client.WithTransactionTimeout(time.Hour))
	errAbort, next := errors.New("abort"), 0
	var committed []int
	transact := func(records int, commit bool, whileOpen func()) {
		t.Helper()
		err := c.Transact(t.Context(), func(tx *client.Tx) error {
			for range records {
				must(t, tx.Produce(t.Context(), &client.Record{Topic: "orders", Value: fmt.Appendf(nil, `{"n":%d}`, next)}))
				if commit {
					committed = append(committed, next)
				}
				next++
			}
			must(t, tx.Flush(t.Context()))
			whileOpen()
			if !commit {
				return errAbort
			}
			return nil
		})
		if commit == (err != nil) {
			t.Fatalf("commit %t: %v", commit, err)
		}
	}
	checkRecords := func() {
		t.Helper()
		want := slices.Clone(committed)
		for _, order := range []string{"oldest", "newest"} {
			got := readAll(t, s, "/topics/orders/records?sort="+order)
			if pages := slices.Collect(slices.Chunk(want, recordsShown)); !slices.EqualFunc(got, pages, slices.Equal) {
				t.Errorf("%s first: got pages %v, want %v", order, got, pages)
			}
			slices.Reverse(want)
		}
	}
	transact(40, true, func() {})
	transact(70, false, func() {})
	transact(20, true, func() {})
	transact(5, false, func() {
		expectPage(t, topic, nil, 200, `id="held"`, "pay&lt;b&gt;", `<td class="n">133</td><td class="n">5</td>`)
		expectPage(t, s.URL+"/transactions", nil, 200, "pay&lt;b&gt;", "Ongoing", ">orders/0<", "1 h")
		expectPage(t, topic+"/records/0-133", nil, 404, "not committed")
		expectPage(t, topic+"/records?field=key&is=is&what=ann&partition=0", nil, 200,
			"transaction of <code>pay&lt;b&gt;</code> holds back partition 0 at offset 133")
		checkRecords()
	})
	checkRecords()
	expectPage(t, topic, nil, 200, `!id="held"`)
	expectPage(t, topic+"/records", nil, 200, `!id="blocked"`)
	expectPage(t, topic+"/records/0-39", nil, 200)
	for _, offset := range []int{40, 41, 111} { // a marker, an aborted record and its marker
		expectPage(t, fmt.Sprint(topic, "/records/0-", offset), nil, 404, "transaction marker")
	}
	expectPage(t, topic+"/records?field=value.n&is=there&what=", nil, 200, "60 records found")
}
