package console

import (
	"strings"
	"testing"
)

func TestSuggestedCommandsNameTheBroker(t *testing.T) {
	v := &visit{gateway: "127.0.0.1:9642"}
	var page strings.Builder
	must(t, templates.ExecuteTemplate(&page, "message", &pageData{Data: "run `troupe topic purge a`", brokerFlag: v.brokerFlag}))
	if !strings.Contains(page.String(), "<code>troupe topic purge a --broker 127.0.0.1:9642</code>") {
		t.Error(page.String())
	}
}
