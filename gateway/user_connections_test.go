package gateway

import (
	"strings"
	"testing"
	"testing/synctest"

	"troupe/gateway/access"
	"troupe/gateway/exchange"
	"troupe/gateway/native"
	"troupe/gateway/protocol"
	"troupe/partitions/catalog"
)

func TestConnectionsPerUser(t *testing.T) {
	for name, c := range map[string]struct {
		principals       []string
		configured, want int
	}{
		"one user":   {[]string{"User:ann", "User:*"}, 0, 10},
		"two users":  {[]string{"User:ann", "User:bob"}, 0, 9},
		"configured": {nil, 2, 2},
		"turned off": {[]string{"User:ann", "User:bob"}, 10, 10},
	} {
		synctest.Test(t, func(t *testing.T) {
			b := newFakeBroker(t)
			addUser(t, b)
			for _, principal := range c.principals {
				rule := catalog.Rule{
					Resource: catalog.ResourceTopic, Pattern: catalog.PatternLiteral, Name: "orders", Principal: principal,
					Host: "*", Operation: catalog.OperationRead, Permission: catalog.PermissionAllow,
				}
				b.apply(catalog.PutRules{Rules: []catalog.Rule{rule}})
			}
			s := secure(t, b, Limits{Connections: 10}, true, native.Protocol{})
			s.from.policy = &access.Policy{}
			s.LimitUserConnections(c.configured)
			logIn := func(user string) *wireClient {
				synctest.Wait()
				l := s.dial().hello()
				l.send(&protocol.AuthenticateRequest{Mechanism: "PLAIN", Data: []byte("\x00" + user + "\x00right")})
				l.receive()
				return l
			}
			admit := func(user string) *wireClient {
				l := logIn(user)
				l.send(&protocol.PingRequest{})
				if _, a := l.receive(); a.err != nil {
					t.Fatalf("%s: %s: %v", name, user, a.err)
				}
				return l
			}
			admit("ann").conn.Close() // a closed connection does not count
			for range c.want {
				admit("ann")
			}
			if c.want < 10 {
				l := logIn("ann")
				if _, a := l.receive(); codeOf(a.err) != protocol.CodeThrottled {
					t.Errorf("%s: over the limit: %v, want THROTTLED", name, a.err)
				}
				l.ends()
			}
			synctest.Wait()
			if got := s.Problems(); len(got) != 1 || !strings.Contains(got[0], exchange.Quote("ann")) {
				t.Errorf("%s: problems %q do not name the user", name, got)
			}
			if c.want < 10 {
				b.apply(catalog.PutCredentials{User: "bob", Credentials: b.Catalog().Security.Users.At("ann").Credentials})
				admit("bob")
			}
		})
	}
}
