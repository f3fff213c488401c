package console

import (
	"net/http"
	"strings"
	"testing"
	"time"

	"troupe/gateway/client"
	"troupe/gateway/troupetest"
)

func TestSettingsThatDeleteRecordsAreConfirmed(t *testing.T) {
	b := troupetest.Start(t, troupetest.WithTopic("pets", 1))
	produceAll(t, b, "pets", &client.Record{Timestamp: time.Now().Add(-time.Hour)}, &client.Record{})
	topic := serveConsole(t, b).URL + "/topics/pets"
	post := func(form string, want int, texts ...string) {
		t.Helper()
		status, body, _ := request(t, http.MethodPost, topic+"/settings", form)
		for _, text := range append(texts, "") {
			if status != want || !strings.Contains(body, text) {
				t.Fatalf("%s: %d, want %d with %q\n%s", form, status, want, text, body)
			}
		}
	}
	const typo = "setting=retention.ms&value=6m"
	post("setting=retention.ms&value=6d", 303)
	post("setting=retention.ms&value=6M", 400, "write 6m for minutes")
	post(typo, 200, "means 6 minutes", "1 of 2 records", "<li>written ")
	post(typo+"&typed=cats", 400, "does not match", "1 of 2 records")
	expectPage(t, topic, nil, 200, "518400000", "Protect topic", "<li>written ")
	post("setting=deletion.protection&value=true", 303)
	expectPage(t, topic, nil, 200, "Lift protection", "!/topics/pets/delete")
	post(typo, 400, "is protected")
	post(typo+"&typed=pets&topic-id=16", 400, "is protected")
	post("setting=deletion.protection&value=false", 303)
	post(typo+"&typed=pets&topic-id=15", 400, "created again", `name="topic-id" value="16"`)
	post(typo+"&typed=pets&topic-id=16", 303)
}
