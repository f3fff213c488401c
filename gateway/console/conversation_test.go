package console

import (
	"errors"
	"testing"
	"time"

	"troupe/gateway/access"
	"troupe/gateway/exchange"
	"troupe/gateway/protocol"
	"troupe/gateway/tools/oidc"
	"troupe/gateway/tools/oidctest"
)

// A page goes on after some errors, so the next request must fail too, and not block.
func TestRequestsAfterTheTokenHasExpired(t *testing.T) {
	t.Parallel()
	cluster, keys := startSSOCluster(t), oidc.NewProvider(oidc.Options{})
	defer keys.Close()
	broker, limits := &advancedBroker{Broker: cluster.Inside()}, exchange.Limits{}.WithDefaults()
	identity := (&access.Policy{Tokens: &access.Tokens{Keys: keys, Now: time.Now}}).Begin(access.Peer{Host: "127.0.0.1"})
	token := cluster.provider.Token(oidctest.Claims{"sub": "ann"})
	if failure := identity.Token(broker.Catalog().Security, broker.Now().Elapsed, token); failure != nil {
		t.Fatal(failure)
	}
	c, err := openConversation(t.Context(), exchange.ConnConfig{
		Broker: broker, Limits: limits, Shared: exchange.NewShared(limits, 2), Identity: identity,
	})
	must(t, err)
	defer c.close()
	broker.ahead.Store(int64(2 * cluster.provider.Lifetime))
	for range 3 {
		err := c.request(t.Context(), new(protocol.MetadataRequest), new(protocol.MetadataResponse))
		if !errors.Is(err, access.ErrSessionExpired) {
			t.Fatalf("got %v", err)
		}
	}
}
