package console

import (
	"cmp"
	"html"
	"net/http"
	"net/url"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"time"

	"troupe/gateway/client"
	"troupe/gateway/troupetest"
	"troupe/partitions/batch"
	"troupe/partitions/id"
)

var (
	postForms    = regexp.MustCompile(`(?s)<form method="post".*?</form>`)
	hiddenInputs = regexp.MustCompile(`type="hidden" name="(.*?)" value="(?s)(.*?)"`)
)

// formWith returns the hidden fields of a page's first form that contains a text. They end with "&".
func formWith(t *testing.T, page, text string) string {
	t.Helper()
	for _, form := range postForms.FindAllString(page, -1) {
		if strings.Contains(form, text) {
			fields := url.Values{}
			for _, m := range hiddenInputs.FindAllStringSubmatch(form, -1) {
				fields.Add(m[1], html.UnescapeString(m[2]))
			}
			return fields.Encode() + "&"
		}
	}
	t.Fatalf("no form contains %q\n%s", text, page)
	return ""
}

// openForm is formWith for the page at an address.
func openForm(t *testing.T, address, text string, header ...string) string {
	t.Helper()
	_, page, _ := get(t, address, header...)
	return formWith(t, page, text)
}

func TestDeletionAsksAgainIfItWouldDeleteMore(t *testing.T) {
	t.Parallel()
	b := troupetest.Start(t, troupetest.WithTopic("pets", 1))
	c, topic := b.Client(t), serveConsole(t, b).URL+"/topics/pets"
	form := openForm(t, topic, "/delete")
	for _, want := range []string{"deletes 10 records", "deletes 20 records"} {
		produceTo(t, c, "pets", 0, 10)
		status, page, _ := request(t, http.MethodPost, topic+"/delete", form+"typed=pets")
		if status != 400 || !strings.Contains(page, want) || !strings.Contains(page, `name="accept-more"`) {
			t.Fatalf("%d, want 400 with %q\n%s", status, want, page)
		}
		form = formWith(t, page, "/delete")
	}
	produceTo(t, c, "pets", 0, 10)
	expectPost(t, topic+"/delete", form+"typed=pets&accept-more=1", nil, 303)
}

func TestSettingAsksAgainIfItWouldDeleteMore(t *testing.T) {
	t.Parallel()
	b := troupetest.Start(t, troupetest.WithTopic("pets", 1))
	topic := serveConsole(t, b).URL + "/topics/pets"
	write(t, b, "pets", 10, 1)
	_, page, _ := request(t, http.MethodPost, topic+"/settings", "setting=retention.ms&value=1")
	write(t, b, "pets", 10, 1)
	status, page, _ := request(t, http.MethodPost, topic+"/settings", formWith(t, page, "topic-id")+"typed=pets")
	if status != 400 || !strings.Contains(page, "of 20 records") {
		t.Fatalf("%d, want 400 with the new count\n%s", status, page)
	}
	expectPost(t, topic+"/settings", formWith(t, page, "topic-id")+"typed=pets", nil, 303)
}

func TestQueueDeletionAsksAgainIfItKeepsMore(t *testing.T) {
	t.Parallel()
	b := troupetest.Start(t, troupetest.WithTopic("jobs", 1))
	c, s := b.Client(t), serveConsole(t, b).URL
	_, err := c.CreateQueue(t.Context(), "mail", []string{"jobs"}, map[string]string{"share.delivery.count.limit": "2"})
	must(t, err)
	form := openForm(t, s+queuePath("mail"), "/queue/delete")
	produceTo(t, c, "jobs", 0, 1)
	worker, err := c.Queue(t.Context(), "mail", []string{"jobs"})
	must(t, err)
	for range 2 {
		taken, err := worker.Acquire(t.Context(), 1, testTimeout)
		must(t, err)
		must(t, worker.Acknowledge(t.Context(), client.Ack{Delivery: taken[0], Type: client.AckRelease, Delay: time.Millisecond})[0])
	}
	awaitPage(t, s+queuePath("mail"), nil, "1 kept")
	expectPost(t, s+"/queue/delete?name=mail", form+"typed=mail", nil, 400, "gives up the 1 dead record")
}

func TestRepeatedFormActsOnce(t *testing.T) {
	t.Parallel()
	b := troupetest.Start(t, troupetest.WithTopic("pets", 1))
	s := serveConsole(t, b).URL
	_, err := b.Client(t).SetGroupOffsets(t.Context(), "vets", map[string]map[int32]id.Offset{"pets": {0: 0}})
	must(t, err)
	for _, c := range []struct{ page, action, input, want string }{
		{"/topics/pets/produce", "/topics/pets/produce", "value=a", "produced=0-0"},
		{"/topics/pets/produce", "/topics/pets/produce", "value=a", "produced=0-1"},
		{"/group?name=vets", "/group/delete?name=vets", "typed=vets", "troupe group reset"},
		{"/users", "/users", "name=ann", `id="password"`}, // the first user, which ends anonymous access
	} {
		form := openForm(t, s+c.page, `action="`+c.action+`"`) + c.input
		var answers [2]string
		for i := range answers {
			_, body, resp := request(t, http.MethodPost, s+c.action, form)
			answers[i] = resp.Header.Get("Location") + body
		}
		if answers[0] != answers[1] || !strings.Contains(answers[0], c.want) {
			t.Errorf("%s: want %q twice, got\n%s\nand\n%s", c.action, c.want, answers[0], answers[1])
		}
	}
}

func TestProduceAgainNeedsTheSameTopic(t *testing.T) {
	t.Parallel()
	b := troupetest.Start(t, troupetest.WithTopic("pets", 1))
	c, record := b.Client(t), serveConsole(t, b).URL+"/topics/pets/records/0-0"
	produceTo(t, c, "pets", 0, 1)
	form := openForm(t, record, "/records/0-0")
	must(t, c.DeleteTopic(t.Context(), "pets"))
	_, err := c.CreateTopic(t.Context(), "pets", 1, nil)
	must(t, err)
	produceTo(t, b.Client(t), "pets", 0, 1)
	expectPost(t, record, form+"topic=pets", nil, 400, "created again")
}

func TestEditedCopyGoesToThePartitionOfItsKey(t *testing.T) {
	t.Parallel()
	b := troupetest.Start(t, troupetest.WithTopic("pets", 3))
	produce := serveConsole(t, b).URL + "/topics/pets/produce"
	own := batch.PartitionFor([]byte("bob"), 3)
	other := strconv.Itoa(int(own+1) % 3)
	expectPost(t, produce, "key=bob&value=&partition="+other, nil, 303)
	for key, want := range map[string]string{"bob": other, "ann": strconv.Itoa(int(batch.PartitionFor([]byte("ann"), 3)))} {
		if key == "ann" && want == other {
			t.Fatal("choose a key of another partition")
		}
		_, page, _ := get(t, produce+"?copy="+other+"-0")
		selected := append(regexp.MustCompile(`<option selected>(\d)<`).FindStringSubmatch(page), "", "")[1]
		form := formWith(t, page, "/produce") + "value=&key-format=text&partition=" + selected + "&key=" + key
		_, body, resp := request(t, http.MethodPost, produce, form)
		if got := cmp.Or(resp.Header.Get("Location"), body); !strings.Contains(got, "produced="+want+"-") {
			t.Errorf("key %s: want partition %s, got %s", key, want, got)
		}
	}
}

func TestCreationSpellsOutDurations(t *testing.T) {
	t.Parallel()
	s := serveConsole(t, troupetest.Start(t)).URL
	_, _, resp := request(t, http.MethodPost, s+"/topics", "name=pets&settings=retention.ms%3D30")
	expectPage(t, s+resp.Header.Get("Location"), nil, 200, "Topic created. retention.ms=30 means 30 milliseconds.")
}

func TestQuotaRowKeepsItsForm(t *testing.T) {
	t.Parallel()
	quotas := serveConsole(t, troupetest.Start(t)).URL + "/quotas"
	expectPost(t, quotas, "user=app&producer_byte_rate=1MiB&consumer_byte_rate=2MiB", nil, 303)
	form := openForm(t, quotas, `value="replace"`) + "action=replace&producer_byte_rate="
	_, page, _ := request(t, http.MethodPost, quotas, form+"5MiBB")
	if !regexp.MustCompile(`(?s)<details class="change" open>.*value="5MiBB".*value="replace"`).MatchString(page) {
		t.Fatalf("the typo is not in the row's form\n%s", page)
	}
	expectPost(t, quotas, formWith(t, page, "5MiBB")+"action=replace&producer_byte_rate=5MiB", nil, 303)
	expectPage(t, quotas, nil, 200, "5MiB", "!2MiB")
	expectPost(t, quotas, form+"7MiB", nil, 400, "changed after you opened", "!7MiB")
}

func TestFormSurvivesTheEndOfItsSession(t *testing.T) {
	t.Parallel()
	b := troupetest.Start(t, troupetest.WithTopic("pets", 1))
	addUser(t, b, "ann", "all")
	produce := serveConsole(t, b).URL + "/topics/pets/produce"
	form := openForm(t, produce, "/produce", as("ann")...) + url.Values{"value": {hostile[2]}}.Encode()
	status, page, resp := request(t, http.MethodPost, produce, form, "Cookie", "troupe-old=1")
	if status != 401 || resp.Header.Get("WWW-Authenticate") != "" || !strings.Contains(page, `href="/login`) {
		t.Fatalf("%d %v\n%s", status, resp.Header, page)
	}
	expectPost(t, produce, formWith(t, page, "/produce"), as("ann"), 303)
	reader := b.Client(t, client.WithLogin("ann", "secret word"))
	must(t, reader.Consume(t.Context(), "pets", client.FromOffset(0), 0))
	if got := reader.Poll(t.Context()).Partitions[0].Records[0].Value; string(got) != hostile[2] {
		t.Errorf("the record has the value %q", got)
	}
	expectPost(t, produce, form, []string{"Origin", "http://other.example"}, 401, "!onerror")
}
