package console

import (
	"testing"

	"troupe/gateway/troupetest"
	"troupe/partitions/groups"
	"troupe/partitions/id"
)

func TestStreamsGroupPages(t *testing.T) {
	b := troupetest.Start(t, troupetest.WithTopic("orders", 3), troupetest.WithTopic("counts", 3))
	noDelay := map[string]string{"group.streams.initial.rebalance.delay.ms": "0"}
	_, err := b.Client(t).ClusterSettings(t.Context(), noDelay, nil)
	must(t, err)
	for group, source := range map[string]id.Topic{"<i>app": "orders", "waits": "late"} {
		joined := make(chan error, 1)
		b.Inside().Coordinate(&groups.StreamsBeat{
			Group: group, Member: "m", Process: "<i>p", Endpoint: groups.Endpoint{Host: "<i>h", Port: 80},
			Topology: &groups.Topology{Subtopologies: []groups.Subtopology{
				{ID: "<i>", Sources: []id.Topic{source}, Changelogs: []groups.InternalTopic{{Name: "counts"}}},
			}},
		}, func(a groups.Answer) { joined <- a.Refused() })
		must(t, <-joined)
	}
	at := serveConsole(t, b).URL
	expectPage(t, at+"/groups", nil, 200, `<span class="sign warn">not ready</span>`, "<td>streams</td>")
	expectPage(t, at+groupPath("<i>app"), nil, 200, "!<i>", `!class="refusal"`, `<a href="/topics/orders">`,
		`<td>&lt;i&gt;h:80</td><td class="n">1</td><td>&lt;i&gt;:[0-2]</td>`,
		`<td><code>&lt;i&gt;p</code></td><td>&lt;i&gt;:[0-2]</td><td></td><td class="n">3</td>`)
	expectPage(t, at+groupPath("waits"), nil, 200, `<p class="refusal">source topics are missing`)
	expectPage(t, at+"/topics/counts", nil, 200, "!<i>", "!reads this topic", `application <a href="/group?name=waits">`)
	expectPage(t, at+"/topics/orders", nil, 200, "!Kafka Streams application")
}
