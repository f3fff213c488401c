package troupetest_test

import (
	"errors"
	"strings"
	"testing"

	"troupe/gateway/client"
	"troupe/gateway/troupetest"
	"troupe/simulation/testenv"
)

// startSecured starts a broker with TLS and a user that may use the topic orders and the group
// billing.
func startSecured(t *testing.T) *troupetest.Broker {
	t.Helper()
	return troupetest.Start(t, troupetest.WithTLS(), troupetest.WithTopic("orders", 1), troupetest.WithTopic("wages", 1),
		troupetest.WithUser("ann", "anns password", "read,write topic:orders", "read group:billing"))
}

func TestUserIsHeldToRules(t *testing.T) {
	b := startSecured(t)
	ann := b.Client(t, client.WithLogin("ann", "anns password"))
	if err := ann.ProduceSync(t.Context(), &client.Record{Topic: "orders", Value: []byte("v")}); err != nil {
		t.Fatal(err)
	}
	g, err := ann.Group(t.Context(), "billing", []string{"orders"})
	if err != nil {
		t.Fatal(err)
	}
	for r, err := range g.Records(t.Context()) {
		if err != nil || string(r.Value) != "v" {
			t.Errorf("%v, %v", r, err)
		}
		break
	}
	if err := g.Close(); err != nil {
		t.Error(err)
	}
	for what, err := range map[string]error{
		"write": ann.ProduceSync(t.Context(), &client.Record{Topic: "wages", Value: []byte("v")}),
		"read":  ann.Consume(t.Context(), "wages", client.FromStart()),
	} {
		if !errors.Is(err, client.CodeNotAuthorized) || client.Retriable(err) || !strings.Contains(err.Error(), "wages") {
			t.Errorf("%s: %v", what, err)
		}
	}
	if _, err := ann.CreateTopic(t.Context(), "more", 1, nil); !errors.Is(err, client.CodeNotAuthorized) {
		t.Errorf("create: %v", err)
	}
	if topics, err := ann.ListTopics(t.Context()); err != nil || len(topics) != 1 {
		t.Errorf("ann sees %v, %v", topics, err)
	}
	if _, err := b.Client(t).CreateTopic(t.Context(), "more", 1, nil); err != nil {
		t.Errorf("an administrator: %v", err)
	}
}

func TestWhoIsNotLetIn(t *testing.T) {
	b := startSecured(t)
	open := func(options ...client.Option) error {
		c, err := client.New(append([]client.Option{client.WithBroker(b.Addr())}, options...)...)
		if err != nil {
			t.Fatal(err)
		}
		defer c.Close()
		_, err = c.ListTopics(t.Context())
		return err
	}
	trust := client.WithAuthority(b.Authority())
	for _, test := range []struct {
		name    string
		want    error
		options []client.Option
	}{
		{"without TLS", client.ErrTLS, nil},
		{"with an authority that has not signed", client.ErrTLS, []client.Option{client.WithTLS(nil)}},
		{"without a login", client.CodeLoginRequired, []client.Option{trust}},
		{"with a wrong password", client.ErrLogin, []client.Option{trust, client.WithLogin("ann", "guess")}},
		{"as nobody", client.ErrLogin, []client.Option{trust, client.WithLogin("eve", "guess")}},
		{"as ann", nil, []client.Option{trust, client.WithLogin("ann", "anns password")}},
		{"as ann, by SHA-512", nil, []client.Option{trust, client.WithLogin("ann", "anns password"), client.WithMechanism(client.ScramSHA512)}},
		{"as ann, by PLAIN", nil, []client.Option{trust, client.WithLogin("ann", "anns password"), client.WithMechanism(client.Plain)}},
	} {
		if err := open(test.options...); !errors.Is(err, test.want) {
			t.Errorf("%s: %v", test.name, err)
		} else {
			t.Logf("%s: %v", test.name, err)
		}
	}
}

// Users are valid on every broker of a cluster, and after restarts.
func TestUsersOfACluster(t *testing.T) {
	testenv.Long(t)
	c := troupetest.StartCluster(t, 3, troupetest.WithTLS(), troupetest.WithTopic("orders", 3), troupetest.WithUser("ann", "secret", "write topic:orders"))
	c.Broker(1).Restart(t)
	ann := c.Client(t, client.WithLogin("ann", "secret"))
	for _, key := range []string{"a", "b", "c", "d"} {
		if err := ann.ProduceSync(t.Context(), &client.Record{Topic: "orders", Key: []byte(key)}); err != nil {
			t.Fatal(err)
		}
	}
}
