package console

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"troupe/gateway/client"
	"troupe/gateway/troupetest"
)

func TestFilterRowsApplyAsLabelled(t *testing.T) {
	t.Parallel()
	b := troupetest.Start(t, troupetest.WithTopic("pets", 1))
	must(t, b.Client(t).ProduceSync(t.Context(), &client.Record{Topic: "pets", Key: []byte("ann"), Value: []byte("first")},
		&client.Record{Topic: "pets", Key: []byte{}, Value: []byte("second")}))
	topic := serveConsole(t, b).URL + "/topics/pets"
	expectPage(t, topic+"/export"+filter("key", "is", ""), nil, 200, "second", "!first")
	expectPage(t, topic+"/records"+filter("key", "is", ""), nil, 200, "1 record found", "Filter 1 compares with empty text")
	expectPage(t, topic+"/records"+filter("key", "is", "ann "), nil, 200, "0 records found", "begins or ends with a space")
	expectPage(t, topic+"/export"+filter("", "is", "ann"), nil, 400, "has no field")
	expectPage(t, topic+"/export"+filter("value", "is", ""), nil, 200, "first", "second") // the blank row
}

func TestFilteredSearchMergesPartitions(t *testing.T) {
	t.Parallel()
	b := troupetest.Start(t, troupetest.WithTopic("numbers", 3))
	c, s := b.Client(t), serveConsole(t, b)
	var want []int
	var records []*client.Record
	for i := range 9000 { // long runs in one partition, and many records that do not match
		r := &client.Record{Topic: "numbers", Key: fmt.Append(nil, i/1500), Timestamp: time.UnixMilli(1_700_000_000_000 + int64(i))}
		if records = append(records, r); i%10 == 0 {
			r.Value, want = fmt.Appendf(nil, `{"n":%d}`, i), append(want, i)
		}
	}
	must(t, c.ProduceSync(t.Context(), records...))
	for _, order := range []string{"oldest", "newest"} {
		got := slices.Concat(readAll(t, s, "/topics/numbers/records"+filter("value.n", "there", "")+"&sort="+order)...)
		if !slices.Equal(got, want) {
			t.Errorf("%s first: got %v", order, got)
		}
		slices.Reverse(want)
	}
}
