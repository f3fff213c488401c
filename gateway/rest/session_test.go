package rest

import (
	"strings"
	"testing"

	"troupe/gateway/client"
	"troupe/gateway/tools/oidctest"
	"troupe/gateway/troupetest"
	"troupe/partitions/catalog"
)

// All requests share a connection, as those of a proxy do.
func TestEveryRouteChecksItsACLs(t *testing.T) {
	const password = "a long password"
	p, native := start(t, 1,
		troupetest.WithUser("admin", password, "all"),
		troupetest.WithUser("none", password, "read,write topic:other group:other"),
		troupetest.WithUser("writer", password, "write topic:t topic:e"),
		troupetest.WithUser("reader", password, "read topic:t topic:e"),
		troupetest.WithUser("member", password, "read group:q", "describe topic:t"),
		troupetest.WithUser("worker", password, "read topic:t topic:e group:q"))
	createIndexed(t, native, 1, "cleanup.policy=compact")
	p.want(200, "", postKey+"GET/records", "secret", basic("admin", password))
	p.want(200, "", post, "secret", basic("admin", password))
	job := decode[page](t, p.want(200, "secret", "POST /v1/queues/q/acquire?topic=t", "", basic("admin", password))).Records[0]
	const record, describers = `{"records":[{"value":1}]}`, "writer reader member worker"
	cases := map[string]struct{ query, body, header, allowed string }{
		"POST /v1/topics/{topic}/records":             {"", "x", curl, "writer"},
		"GET /v1/topics/{topic}/records":              {"", "", curl, "reader worker"},
		"GET /v1/topics/{topic}/keys/{key}":           {"", "", curl, "reader worker"},
		"DELETE /v1/topics/{topic}/keys/{key}":        {"", "", curl, "writer"},
		"GET /v1/topics/{topic}/keys/{key}/records":   {"", "", curl, "reader worker"},
		"POST /v1/topics/{topic}/keys/{key}/records":  {"", "x", curl, "writer"},
		"POST /v1/queues/{queue}/acquire":             {"?wait=0&topic=t", "", curl, "worker"},
		"POST /v1/queues/{queue}/acknowledge":         {"", acks(job.Receipt, "renew"), curl, "worker"},
		"POST /topics/{topic}":                        {"", record, v2JSON, "writer"},
		"POST /topics/{topic}/partitions/{partition}": {"", record, v2JSON, "writer"},
		"GET /brokers":                                       {"", "", curl, "none " + describers},
		"GET /topics":                                        {"", "", curl, "none " + describers},
		"GET /topics/{topic}":                                {"", "", curl, describers},
		"GET /topics/{topic}/partitions":                     {"", "", curl, describers},
		"GET /topics/{topic}/partitions/{partition}":         {"", "", curl, describers},
		"GET /topics/{topic}/partitions/{partition}/offsets": {"", "", curl, describers},
	}
	for _, r := range routes {
		c, ok := cases[r.method+" "+r.path]
		if ok == r.public {
			t.Errorf("%s %s needs a case, or a login", r.method, r.path)
		}
		if !ok {
			continue
		}
		request := r.method + " " + strings.NewReplacer("{topic}/keys/{key}", "e/keys/"+r.method, "{topic}", "t", "{queue}", "q", "{partition}", "0").Replace(r.path) + c.query
		for _, user := range strings.Fields("none " + describers) {
			status := 403
			if strings.Contains(c.allowed, user) {
				status = 200
			}
			p.want(status, "", request, c.body, c.header, basic(user, password))
		}
		p.want(401, "log in", request, c.body, c.header)
	}
	for _, header := range []string{ifNew, "If-Match: 0", "Idempotency-Key: x"} { // their outcomes tell about the records
		p.want(403, "read", postKey+"GET/records", "x", header, basic("writer", password))
	}
	p.want(200, "[]", "GET /topics", "", basic("none", password))
	p.want(200, `"configs":{}`, "GET /topics/t", "", basic("reader", password))
	p.want(403, "", "GET /v1/topics/missing/records", "", basic("none", password))
	p.want(403, "", get+"?from=c0000000000000001.16.0", "", basic("none", password))
	p.want(403, "", "GET /v1/topics/__catalog/records", "", basic("admin", password))
	p.want(403, "", post+"?schema=other", "1", basic("writer", password))
	p.want(401, "", get, "", basic("reader", "wrong"))

	listed, err := native.ListClients(t.Context(), client.ClientFilter{User: "writer"})
	if err != nil || len(listed.Clients) != 1 {
		t.Fatalf("clients: %+v, %v", listed, err)
	}
	if c := listed.Clients[0]; c.Protocol != "http" || c.Software != "Go-http-client" || len(c.Writes) != 2 || c.Writes[0].Records+c.Writes[1].Records != 5 {
		t.Errorf("listed %+v", c)
	}

	s := p.stream("from=end", basic("reader", password))
	s.next("cursor")
	check(t, native.DeleteUser(t.Context(), "reader"))
	p.want(200, "", post, "after", basic("writer", password))
	s.fails("reader")
	p.want(401, "", get, "", basic("reader", password))
}

func TestTokenExpires(t *testing.T) {
	t.Parallel()
	b, provider := troupetest.Start(t, troupetest.WithTopic("t", 1)), oidctest.New(t)
	done := make(chan error, 1)
	b.Inside().AlterSettings(catalog.AlterSettings{Scope: catalog.ScopeCluster, Set: map[string]string{
		catalog.OIDCIssuer: provider.URL, catalog.OIDCAudience: oidctest.Audience,
	}}, func(err error) { done <- err })
	check(t, <-done)
	rules, err := client.ParseRules("ann", "read topic:t group:q")
	check(t, err)
	check(t, b.Client(t).PutRules(t.Context(), rules))
	broker := &hookedBroker{Broker: b.Inside()}
	p, ann := listen(t, broker), "Authorization: Bearer "+provider.Token(oidctest.Claims{"sub": "ann"})
	p.want(200, "", get, "", ann)
	p.want(403, "bob", get, "", "Authorization: Bearer "+provider.Token(oidctest.Claims{"sub": "bob"}))
	s := p.stream("", ann)
	s.next("cursor")
	broker.ahead.Store(int64(2 * provider.Lifetime))
	check(t, b.Client(t).ProduceSync(t.Context(), &client.Record{Topic: "t"}))
	s.fails("token expired")

	const acquire = "POST /v1/queues/q/acquire?topic=t"
	slow := &hookedBroker{Broker: broker.Broker}
	slow.acquired = func() { slow.ahead.Store(int64(2 * provider.Lifetime)) }
	listen(t, slow).want(401, "token expired", acquire, "", ann)
	listen(t, b.Inside()).want(200, `"deliveries":1,`, acquire, "", ann)
}

func TestBrowsers(t *testing.T) {
	t.Parallel()
	b := troupetest.Start(t, troupetest.WithTopic("t", 1))
	p := listen(t, b.Inside(), func(o *Options) { o.Origins, o.Hosts = []string{"https://app.example"}, []string{"own.example"} })
	const allowed = "Origin: https://app.example"
	for _, headers := range [][]string{
		{"Origin: https://other.example"}, {"Origin: null"}, {"Origin: " + p.url, "Sec-Fetch-Site: same-origin"},
		{"Sec-Fetch-Site: cross-site"}, {"Sec-Fetch-Site: same-site"}, {"Host: rebound.example"}, {"Host: rebound.example", allowed},
	} {
		for _, request := range []string{post, get, "GET /openapi.json"} {
			p.want(403, "_NOT_ALLOWED", request, "x", headers...)
		}
	}
	p.want(200, `"offset":0`, post, "x", "Host: own.example:8082")
	for request, status := range map[string]int{post: 200, "OPTIONS /v1/topics/t/records": 204, "GET /topics/other": 404} {
		resp := p.open(request, "x", allowed, "Sec-Fetch-Site: cross-site", "Access-Control-Request-Method: POST")
		if resp.StatusCode != status || resp.Header.Get("Access-Control-Allow-Origin") != "https://app.example" {
			t.Errorf("%s: got %s with %v", request, resp.Status, resp.Header)
		}
	}
}

func TestOnlyListedOriginsMayUseStoredLogins(t *testing.T) {
	t.Parallel()
	p := listen(t, troupetest.Start(t).Inside(), func(o *Options) { o.Origins = []string{"*", "https://app.example"} })
	for origin, want := range map[string]string{"https://app.example": "true", "https://other.example": ""} {
		if got := p.open("GET /", "", "Origin: "+origin).Header.Get("Access-Control-Allow-Credentials"); got != want {
			t.Errorf("%s: got %q, want %q", origin, got, want)
		}
	}
}
