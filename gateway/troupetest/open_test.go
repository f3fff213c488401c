package troupetest_test

import (
	"testing"

	"troupe/gateway/client"
	"troupe/gateway/troupetest"
)

// A broker from Open works like one from Start, and can be closed.
func TestOpen(t *testing.T) {
	b, err := troupetest.Open(troupetest.WithTopic("t", 1))
	if err != nil {
		t.Fatal(err)
	}
	if err := b.Client(t).ProduceSync(t.Context(), &client.Record{Topic: "t"}); err != nil {
		t.Error(err)
	}
	if err := b.Close(); err != nil {
		t.Error(err)
	}
}
