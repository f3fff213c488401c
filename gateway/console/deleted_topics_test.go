package console

import (
	"net/http"
	"strings"
	"testing"

	"troupe/gateway/client"
	"troupe/gateway/protocol"
	"troupe/gateway/troupetest"
	"troupe/partitions/catalog"
)

func TestUndeleteAndPurge(t *testing.T) {
	t.Parallel()
	b := troupetest.Start(t, troupetest.WithTopic("pets", 1), troupetest.WithTopic("vets", 1))
	c, s := b.Client(t), serveConsole(t, b)
	_, err := c.ClusterSettings(t.Context(), map[string]string{catalog.DeletedTopicRetention: "1d"}, nil)
	must(t, err)
	must(t, c.ProduceSync(t.Context(), &client.Record{Topic: "pets"}, &client.Record{Topic: "vets"}))
	must(t, c.PutRules(t.Context(), []protocol.Rule{{User: "ann", Host: "*", Operation: "read", Resource: "topic", Name: "open"}}))
	const list, pets = "/deleted-topics", "topic=pets&topic-id=16&"
	for _, step := range []struct {
		path, form string
		status     int
		want       string // the redirect target, or a part of the page
	}{
		{"/topics/pets", "", 200, "can undelete the topic"},
		{"/topics/pets/delete", "typed=pets", 303, "done=deleted"},
		{"/topics/pets", "", 404, "troupe topic undelete pets"},
		{"/topics/pets/records", "", 404, "troupe topic undelete pets"},
		{list, "", 200, "pets <small>t16</small>"},
		{list, "topic=pets&topic-id=x", 400, "invalid topic ID"},
		{list, pets + "name=vets", 400, "already exists"},
		{list, pets + "name=open&accept-readers-of=other", 400, "Accept the new readers"},
		{list, pets + "name=open&accept-readers-of=open", 303, "/topics/open?done=undeleted"},
		{"/topics/open/delete", "typed=open&purge=1", 303, "done=deleted"},
		{"/topics/vets/delete", "typed=vets", 303, "done=deleted"},
		{list, "action=purge&topic=vets&topic-id=17&typed=pets", 400, "topic not purged"},
		{list, "action=purge&topic=vets&topic-id=17&typed=vets", 303, "done=purged"},
		{list, "", 200, "No deleted topics"},
	} {
		method := http.MethodPost
		if step.form == "" {
			method = http.MethodGet
		}
		status, body, resp := request(t, method, s.URL+step.path, step.form)
		if got := resp.Header.Get("Location") + body; status != step.status || !strings.Contains(got, step.want) {
			t.Fatalf("%s %s: %d, want %d with %q\n%s", step.path, step.form, status, step.status, step.want, got)
		}
	}
}

func TestFormsLeaveARecreatedTopicAlone(t *testing.T) {
	t.Parallel()
	b := troupetest.Start(t, troupetest.WithTopic("pets", 1))
	c, s := b.Client(t), serveConsole(t, b)
	for _, page := range []string{"", "/produce"} {
		expectPage(t, s.URL+"/topics/pets"+page, nil, 200, `name="topic-id" value="16"`)
	}
	must(t, c.DeleteTopic(t.Context(), "pets"))
	_, err := c.CreateTopic(t.Context(), "pets", 1, nil)
	must(t, err)
	for action, form := range map[string]string{
		"partitions": "partitions=5", "settings": "setting=max.message.bytes&value=1000", "compact": "", "produce": "value=x",
	} {
		status, body, _ := request(t, http.MethodPost, s.URL+"/topics/pets/"+action, "topic-id=16&"+form)
		if status != 400 || !strings.Contains(body, "created again") {
			t.Errorf("%s: status %d", action, status)
		}
	}
}

func TestUndeleteReplacesATopic(t *testing.T) {
	t.Parallel()
	b := troupetest.Start(t, troupetest.WithTopic("pets", 1))
	c, s, ctx := b.Client(t), serveConsole(t, b), t.Context()
	_, err := c.ClusterSettings(ctx, map[string]string{catalog.DeletedTopicRetention: "1d"}, nil)
	must(t, err)
	must(t, c.ProduceSync(ctx, &client.Record{Topic: "pets"}))
	must(t, c.DeleteTopic(ctx, "pets"))
	_, err = c.CreateTopic(ctx, "pets", 1, nil)
	must(t, err)
	must(t, c.ProduceSync(ctx, &client.Record{Topic: "pets"}))
	member, err := c.Group(ctx, "<b>", []string{"pets"})
	must(t, err)
	must(t, member.Poll(ctx).Err())
	form := "topic=pets&topic-id=16&name=pets"
	for _, step := range [][]string{
		{"", "Take the name back"},
		{"&replace=pets", "&lt;b&gt;", `value="pets" checked`, "Accept that running consumers", "--topic pets --to 2"},
		{"&accept-skips-in=pets", "&lt;b&gt;", "troupe consume pets-replaced-t17", "--offsets pets@t16:0=0"},
	} {
		form += step[0]
		_, body, _ := request(t, http.MethodPost, s.URL+"/deleted-topics", form)
		for _, want := range step[1:] {
			if !strings.Contains(body, want) {
				t.Fatalf("%s: the page lacks %q\n%s", form, want, body)
			}
		}
	}
}
