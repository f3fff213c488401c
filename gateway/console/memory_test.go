package console

import (
	"io"
	"net/http"
	"net/http/httptest"
	"testing"

	"troupe/gateway/client"
	"troupe/gateway/exchange"
	"troupe/gateway/troupetest"
)

func TestDownloadCountsAgainstTheBrokersBudget(t *testing.T) {
	t.Parallel()
	const size = 16 << 20 // more than the sockets hold
	b := troupetest.Start(t, troupetest.WithTopic("t", 1))
	_, err := b.Client(t).AlterTopic(t.Context(), "t", map[string]string{"max.message.bytes": "20MiB"}, nil)
	must(t, err)
	must(t, b.Client(t).ProduceSync(t.Context(), &client.Record{Topic: "t", Value: make([]byte, size)}))
	c, budget := New(Options{Broker: func() exchange.Broker { return b.Inside() }, Local: true}), exchange.NewBudget(64<<20)
	c.ShareMemory(budget)
	pages := httptest.NewServer(c.Handler())
	defer pages.Close()
	resp, err := http.Get(pages.URL + "/topics/t/download/0-0")
	must(t, err)
	defer resp.Body.Close()
	if used := budget.Used(); used < size {
		t.Errorf("%s, with %d bytes held", resp.Status, used)
	}
	n, err := io.Copy(io.Discard, resp.Body)
	if pages.Close(); err != nil || n != size || budget.Used() != 0 {
		t.Errorf("%d bytes were sent, and %d are still held: %v", n, budget.Used(), err)
	}
}
