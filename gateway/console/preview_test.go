package console

import (
	"fmt"
	"html"
	"net/http"
	"net/url"
	"regexp"
	"strings"
	"testing"

	"troupe/gateway/client"
	"troupe/gateway/troupetest"
	"troupe/partitions/id"
	"troupe/simulation/browsertest"
)

// hiddenFields requests a page, and returns the hidden fields that tie its confirmation to it.
func hiddenFields(t *testing.T, method, address, form string) string {
	t.Helper()
	_, body, _ := request(t, method, address, form)
	fields := url.Values{}
	for _, m := range regexp.MustCompile(`name="(basis|plan|topic-id)" value="(.*?)"`).FindAllStringSubmatch(body, -1) {
		fields.Set(m[1], html.UnescapeString(m[2]))
	}
	return "&" + fields.Encode()
}

func trim(t *testing.T, c *client.Client, topic string, before id.Offset) {
	t.Helper()
	_, err := c.DeleteRecords(t.Context(), topic, map[int32]id.Offset{0: before})
	must(t, err)
}

const staleText = "check the new preview"

func TestResetDoesWhatItsPreviewShowed(t *testing.T) {
	t.Parallel()
	for _, kind := range []string{"group", "queue"} {
		t.Run(kind, func(t *testing.T) {
			b := troupetest.Start(t, troupetest.WithTopic("jobs", 2))
			c := b.Client(t)
			produceTo(t, c, "jobs", 0, 10)
			produceTo(t, c, "jobs", 1, 20)
			_, err := c.SetGroupOffsets(t.Context(), "group", map[string]map[int32]id.Offset{"jobs": {0: 0, 1: 0}})
			must(t, err)
			_, err = c.CreateQueue(t.Context(), "queue", []string{"jobs"}, nil)
			must(t, err)
			_, s := serveWith(t, b, Options{Local: true})
			reset := s + "/" + kind + "/reset?name=" + kind
			previewOf := func(form string) string {
				return hiddenFields(t, http.MethodPost, reset, form) + "&typed=" + kind
			}
			moves := func(from, to int) string { return fmt.Sprintf(`>%d</td><td class="n"><strong>%d<`, from, to) }
			expectPost(t, reset, "to=5"+previewOf("to=5"), nil, 200)

			shown := previewOf("to=6")
			expectPost(t, reset, "to=end"+shown, nil, 400, staleText, moves(5, 10))
			expectPost(t, reset, "to=6&topic=jobs&partitions=1"+shown, nil, 400, staleText, moves(5, 6))
			for _, plan := range []string{"", "6", "6+x", "6+99", "6+-1", "6+6+6"} {
				expectPost(t, reset, "to=6&plan="+plan+shown, nil, 400, staleText)
			}

			end := previewOf("to=end")
			produceTo(t, c, "jobs", 0, 3)
			expectPost(t, reset, "to=end"+end, nil, 200, "Previous offset", moves(5, 10), moves(5, 20))
			expectPost(t, reset, "to=6"+shown, nil, 400, staleText, moves(10, 6), moves(20, 6))

			shown = previewOf("to=start")
			trim(t, c, "jobs", 2)
			expectPost(t, reset, "to=start"+shown, nil, 400, staleText, moves(10, 2))

			if kind == "group" { // a reload, after the group has returned to the offsets of the preview
				expectPost(t, reset, "to=5"+previewOf("to=5"), nil, 200)
				expectPost(t, reset, "to=end"+end, nil, 400, staleText)
			}
		})
	}
}

func TestRedriveDoesWhatItsPreviewShowed(t *testing.T) {
	t.Parallel()
	b := troupetest.Start(t, troupetest.WithTopic("jobs", 1))
	c := b.Client(t)
	worker := rejectAll(t, c, 3)
	_, s := serveWith(t, b, Options{Local: true})
	page, chosen, all := s+"/queue?name=mail", s+"/queue/letters?name=mail", s+"/queue/redrive?name=mail"
	awaitPage(t, page, nil, "<dt>Dead letters</dt><dd>3</dd>")
	previewOf := func(action, form string) string {
		return hiddenFields(t, http.MethodPost, action, form+"&step=preview") + "&typed=mail"
	}
	expectPost(t, all, "copy=yes"+previewOf(all, "copy="), nil, 400, staleText)

	const first = "copy=yes&letter=0-0"
	one, every := previewOf(chosen, first), previewOf(all, "copy=yes")
	trim(t, c, "jobs", 1) // a retry would now become a copy, which all consumers see
	expectPost(t, chosen, first+"&step=redrive"+one, nil, 400, staleText, "produce a copy</span>")
	expectPost(t, all, "copy=yes"+every, nil, 400, staleText, "produce a copy</span> (1 record)")
	expectPost(t, chosen, first+"&step=discard"+previewOf(chosen, first), nil, 200, "Discarded 1 record.")

	every = previewOf(all, "copy=")
	produceTo(t, c, "jobs", 0, 1)
	taken, err := worker.Acquire(t.Context(), 1, testTimeout)
	must(t, err)
	must(t, worker.Acknowledge(t.Context(), client.Ack{Delivery: taken[0], Type: client.AckReject})[0])
	awaitPage(t, page, nil, "<dt>Dead letters</dt><dd>4</dd>")
	expectPost(t, all, "plan="+every, nil, 400, "the preview had no dead records")
	expectPost(t, all, "copy="+every, nil, 200, "Redrove 2 records.", "jobs/0@3<")
}

func TestDeleteSparesARecreatedTopic(t *testing.T) {
	t.Parallel()
	s := serveConsole(t, troupetest.Start(t, troupetest.WithTopic("pets", 1))).URL
	form := "typed=pets" + hiddenFields(t, http.MethodGet, s+"/topics/pets", "")
	expectPost(t, s+"/topics/pets/delete", form, nil, 303)
	expectPost(t, s+"/topics", "name=pets", nil, 303)
	expectPost(t, s+"/topics/pets/delete", form, nil, 400, "created again")
}

func TestEditedResetInABrowser(t *testing.T) {
	p := browsertest.Start(t).Open(t)
	b := troupetest.Start(t, troupetest.WithTopic("pets", 1))
	c := b.Client(t)
	produceTo(t, c, "pets", 0, 10)
	_, err := c.SetGroupOffsets(t.Context(), "vets", map[string]map[int32]id.Offset{"pets": {0: 5}})
	must(t, err)
	p.Visit(serveConsole(t, b).URL + "/group?name=vets")
	for _, step := range []struct {
		to, want string
		offset   id.Offset
	}{{"+1", "Offset reset preview", 5}, {"8", staleText, 5}, {"8", "Offsets reset.", 8}} {
		p.Eval(fmt.Sprintf(`{ const f = document.querySelector("#reset form"); f.to.value = %q;
			if (f.typed) f.typed.value = "vets"; f.submit() }`, step.to))
		p.Load()
		offsets, err := c.GroupOffsets(t.Context(), "vets", nil)
		must(t, err)
		text := p.Eval("document.body.textContent")
		if !strings.Contains(text, step.want) || offsets[0].Offset != step.offset {
			t.Fatalf("%+v: the group is at %d, and the page says\n%s", step, offsets[0].Offset, text)
		}
	}
	for _, text := range p.TakeErrors() {
		if !strings.Contains(text, "status of 400") { // that of the second preview
			t.Error(text)
		}
	}
}
