package main

import (
	"context"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl/scram"

	"troupe/cmd/troupe/internal/cli"
	"troupe/cmd/troupe/internal/cli/view"
	"troupe/gateway/client"
	"troupe/gateway/troupetest"
	"troupe/simulation/testenv"
)

type listedClients struct {
	Clients []view.JSONClient `json:"clients"`
	Missing []string          `json:"missing_brokers"`
}

func namedKafkaClient(t *testing.T, b *troupetest.Broker, name string, with ...kgo.Opt) *kgo.Client {
	t.Helper()
	c, err := kgo.NewClient(append(with, kgo.SeedBrokers(b.KafkaAddr()), kgo.ClientID(name),
		kgo.SoftwareNameAndVersion("lib", "1.2"), kgo.FetchMaxWait(20*time.Millisecond))...)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(c.Close)
	return c
}

func TestClientListCountsEveryKindOfTraffic(t *testing.T) {
	t.Parallel()
	b := troupetest.Start(t, troupetest.WithTopic("orders", 1))
	at := " --broker " + b.Addr()
	quietly(t, "queue create kafka --topic orders"+at)
	quietly(t, "queue create native --topic orders"+at)
	must(t, "a\nb\n", strings.Fields("produce orders"+at)...)
	writer := namedKafkaClient(t, b, "writer\x1b[2J\n")
	if err := writer.ProduceSync(t.Context(), &kgo.Record{Topic: "orders"}).FirstErr(); err != nil {
		t.Fatal(err)
	}
	writer.Close()
	expectExit(t, "consume orders --until end"+at, cli.ExitOK)
	expectExit(t, "queue work native -n 3"+at+" -- true", cli.ExitOK)
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	for name, option := range map[string]kgo.Opt{"reader": kgo.ConsumerGroup("g"), "worker": kgo.ShareGroup("kafka")} {
		c := namedKafkaClient(t, b, name, kgo.ConsumeTopics("orders"), option)
		for n := 0; n < 3 && ctx.Err() == nil; {
			n += c.PollFetches(ctx).NumRecords()
		}
	}

	out := quietly(t, "topic describe orders --output json"+at)
	want := [][2]int64{{0, 3}, {2, 6}, {0, 3}, {1, 0}} // written and read by reader, troupe, worker and writer
	all := decodeJSON[listedClients](t, out).Clients
	if len(all) != len(want) {
		t.Fatal(out)
	}
	for i, c := range all {
		var got [2]int64
		for _, w := range c.Writes {
			got[0] += w.Records
		}
		for _, r := range c.Reads {
			got[1] += r.Records
		}
		if got != want[i] {
			t.Errorf("%+v: want %v", c, want[i])
		}
	}
	for _, line := range []string{"client list", "topic describe orders"} {
		awaitMatch(t, line+at, `\n"writer\\x1b\[2J\\n" +- +127.0.0.1 +lib 1.2 +closed \d+s ago`)
	}
	expectExit(t, "client list --topic ordres"+at, cli.ExitFailed)
}

func TestClientListShowsErrorsAndObeysACLs(t *testing.T) {
	t.Parallel()
	const password = "a long test password"
	b := troupetest.Start(t, troupetest.WithTopic("orders", 1), troupetest.WithTopic("salaries", 1),
		troupetest.WithUser("admin", password, "all"),
		troupetest.WithUser("app", password, "write topic:orders", "describe topic:salaries"),
		troupetest.WithUser("monitor", password, "describe cluster topic:orders"))
	as := " --broker " + b.Addr() + " --password-file " + privateFile(t, "password", []byte(password)) + " --user "
	must(t, "a\n", strings.Fields("produce salaries"+as+"admin")...)
	expectExit(t, "consume salaries --until end"+as+"admin", cli.ExitOK)
	login := kgo.SASL(scram.Auth{User: "app", Pass: password}.AsSha256Mechanism())
	kafka := namedKafkaClient(t, b, "kafka", login)
	native := b.Client(t, client.WithLogin("app", password), client.WithClientName("native"))
	for _, topic := range []string{"orders", "salaries"} {
		kafka.ProduceSync(t.Context(), &kgo.Record{Topic: topic})
		_ = native.ProduceSync(t.Context(), &client.Record{Topic: topic})
	}
	namedKafkaClient(t, b, "reader", login, kgo.ConsumeTopics("orders"))
	_ = namedKafkaClient(t, b, "no-login").Ping(t.Context())
	_ = namedKafkaClient(t, b, "typo", kgo.SASL(scram.Auth{User: "nobody", Pass: "x"}.AsSha256Mechanism())).Ping(t.Context())

	for name, want := range map[string]string{
		"kafka":    `app .* lib 1.2 +\d +orders \(.* TOPIC_AUTHORIZATION_FAILED \(Produce, salaries, `,
		"native":   `app .* troupe-go .* orders \(.* NOT_AUTHORIZED \(Produce, salaries, `,
		"reader":   `app .* - +- +TOPIC_AUTHORIZATION_FAILED \(Fetch, orders, `,
		"no-login": `- .* LOGIN_REQUIRED \(Metadata, `,
		"typo":     `- .* SASL_AUTHENTICATION_FAILED \(SaslAuthenticate, `,
	} {
		awaitMatch(t, "client list --client-id "+name+as+"admin", `^CLIENT ID.*\n`+name+` +`+want+`.*\n$`)
	}
	expectExit(t, "client list --topic salaries --client-user app"+as+"admin", cli.ExitOK, "TOPIC_AUTHORIZATION_FAILED")
	if out := quietly(t, "client list --output json"+as+"monitor"); strings.Contains(out, "salaries") ||
		!strings.Contains(out, "orders") {
		t.Errorf("without the permission to describe salaries:\n%s", out)
	}
	expectExit(t, "client list --topic salaries"+as+"monitor", cli.ExitFailed)
	expectExit(t, "client list"+as+"app", cli.ExitFailed)
	expectExit(t, "topic describe orders"+as+"app", cli.ExitOK, "clients are not shown")
}

func TestClientListCoversAllBrokers(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	check := func(c *troupetest.Cluster, reporting int) {
		t.Helper()
		out := quietly(t, "client list --client-id app --output json --broker "+c.Broker(0).Addr())
		got := decodeJSON[listedClients](t, out)
		if len(got.Clients) != 1 || int(got.Clients[0].Connections) != reporting || len(got.Missing) != 3-reporting {
			t.Errorf("want the reports of %d brokers:\n%s", reporting, out)
		}
	}
	c := troupetest.StartCluster(t, 3, troupetest.WithTopic("orders", 1))
	for i := range 3 {
		if _, err := c.Broker(i).Client(t, client.WithClientName("app")).ListQuotas(t.Context()); err != nil {
			t.Fatal(err)
		}
	}
	check(c, 3)
	c.Kill(t, 2)
	check(c, 2)
	expectExit(t, "client list --broker "+c.Broker(0).Addr(), cli.ExitOK, "are unknown")
}
