package console

import (
	"net/http"
	"strings"
	"testing"

	"troupe/gateway/tools/quotatext"
	"troupe/gateway/troupetest"
)

func TestQuotaForms(t *testing.T) {
	t.Parallel()
	b := troupetest.Start(t)
	s, admin := serveConsole(t, b), b.Client(t)
	const entity, words = "default_user=1&client_id=%3Cb%3E", "default-user client-id:<b> "
	for _, c := range []struct{ form, problem, stored string }{
		{entity + "&producer_byte_rate=1.5MiB", "", words + "producer_byte_rate=1536KiB"},
		{entity + "&request_percentage=0.5", "", words + "producer_byte_rate=1536KiB request_percentage=0.5"},
		{entity + "&action=replace&consumer_byte_rate=1000", "", words + "consumer_byte_rate=1000"},
		{entity + "&action=replace&producer_byte_rate=1,5MB", "must be bytes per second", words + "consumer_byte_rate=1000"},
		{entity + "&user=ann&producer_byte_rate=1", "cannot be for both", words + "consumer_byte_rate=1000"},
		{entity, "at least one quota", words + "consumer_byte_rate=1000"},
		{entity + "&action=delete&consumer_byte_rate=1000", "", ""},
	} {
		status, body, _ := request(t, http.MethodPost, s.URL+"/quotas", c.form)
		if (status == http.StatusSeeOther) != (c.problem == "") || !strings.Contains(body, c.problem) {
			t.Errorf("%s: %d, want %q\n%s", c.form, status, c.problem, body)
		}
		quotas, err := admin.ListQuotas(t.Context())
		stored := ""
		for _, q := range quotas {
			stored += quotatext.Describe(q)
		}
		if err != nil || stored != c.stored {
			t.Errorf("%s: stored %q, %v; want %q", c.form, stored, err, c.stored)
		}
		_, body, _ = get(t, s.URL+"/quotas")
		if strings.Contains(body, "<td>&lt;b&gt;</td>") != (c.stored != "") || !strings.Contains(body, `href="/quotas"`) {
			t.Errorf("after %s, the page is\n%s", c.form, body)
		}
	}
}
