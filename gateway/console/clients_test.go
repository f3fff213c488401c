package console

import (
	"strings"
	"testing"

	"troupe/gateway/client"
	"troupe/gateway/troupetest"
)

func TestTopicPageShowsClientsAsText(t *testing.T) {
	t.Parallel()
	b := troupetest.Start(t, troupetest.WithTopic("orders", 1), troupetest.WithTopic("unused", 1))
	s, producer := serveConsole(t, b), b.Client(t, client.WithClientName("<b>billing\u202e"))
	if err := producer.ProduceSync(t.Context(), &client.Record{Topic: "orders"}); err != nil {
		t.Fatal(err)
	}
	for topic, want := range map[string]string{"orders": `&lt;b&gt;billing\u202e`, "unused": "No clients found"} {
		_, body, _ := get(t, s.URL+topicPath(topic))
		if !strings.Contains(body, want) || strings.Contains(body, "<b>billing") || strings.Contains(body, "\u202e") {
			t.Errorf("want %s in\n%s", want, body)
		}
	}
}
