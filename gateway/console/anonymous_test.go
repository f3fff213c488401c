package console

import (
	"net/http"
	"net/http/httptest"
	"testing"

	"troupe/gateway/client"
	"troupe/gateway/troupetest"
	"troupe/partitions/catalog"
)

func TestDenyRuleWithoutUsers(t *testing.T) {
	b := troupetest.Start(t, troupetest.WithTopic("pets", 1), troupetest.WithTopic("salaries", 1))
	for _, topic := range []string{"pets", "salaries"} {
		must(t, b.Client(t).ProduceSync(t.Context(), &client.Record{Topic: topic, Value: []byte("a")}))
	}
	pages := serveConsole(t, b)
	private := httptest.NewServer(New(Options{Broker: b.Inside, Local: true}).Private(notFound))
	defer private.Close()
	deny := func(op catalog.Operation, of catalog.ResourceType, name string) {
		change(t, b, catalog.PutRules{Rules: []catalog.Rule{{
			Resource: of, Pattern: catalog.PatternLiteral, Name: name,
			Principal: "User:*", Host: "*", Operation: op, Permission: catalog.PermissionDeny,
		}}})
	}
	expect := func(url string, want int) {
		t.Helper()
		if status, _, _ := get(t, url); status != want {
			t.Errorf("GET %s returned %d, want %d", url, status, want)
		}
	}
	deny(catalog.OperationRead, catalog.ResourceTopic, "salaries")
	expect(pages.URL+"/topics/salaries/download/0-0", http.StatusForbidden)
	expect(pages.URL+"/topics/pets/download/0-0", http.StatusOK)
	expect(private.URL, http.StatusNotFound)
	deny(catalog.OperationDescribe, catalog.ResourceCluster, catalog.ClusterName)
	expect(private.URL, http.StatusForbidden)
}
