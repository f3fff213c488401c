package main

import (
	"fmt"
	"html"
	"io"
	"net/http"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"troupe/cmd/troupe/accesslog"
	"troupe/gateway/troupetest"
	"troupe/simulation/testenv"
)

// TestConsumeFilter checks that -n counts matches, and that a group resumes after the last one.
func TestConsumeFilter(t *testing.T) {
	at := "--broker=" + troupetest.Start(t, troupetest.WithTopic("numbers", 1)).Addr()
	must(t, "1\n20\nnull\n30\n4\n50\n", "produce", "numbers", at)
	for _, c := range [][2]string{
		{"--filter value>9 --no-wait", "20\n30\n50\n"},
		{"--filter value>9 -n 2", "20\n30\n"},
		{"--filter value>9 -n 2 --group g", "20\n30\n"},
		{"-n 1 --group g", "4\n"},
	} {
		if got := must(t, "", append(strings.Fields("consume numbers "+c[0]), at)...); got != c[1] {
			t.Errorf("%s: got %q, want %q", c[0], got, c[1])
		}
	}
}

// TestCLIEquivalentOfSearch runs the command that a search shows, and compares its records with the
// search's export. The records are the access log in Avro.
func TestCLIEquivalentOfSearch(t *testing.T) {
	testenv.Long(t)
	broker := consoleBroker(t)
	produceAccessLogAsAvro(t, "--broker="+broker.Gateway)
	topic := "http://" + broker.HTTP + "/topics/access"
	command := regexp.MustCompile(`CLI equivalent</span> <code data-copy>troupe ([^<]*)`)
	expression := func(text string) string { return "filter=" + url.QueryEscape(text) }
	const some = -1
	for query, count := range map[string]int{
		"field=value.bytes&is=more&what=1000000": 154,
		"field=value.bytes&is=is&what=null":      669,
		"field=value.status&is=not&what=200&" + expression(`value.path matches '(?i)\.PHP$' or key = "66.249.73.135"`): 74,

		"from=2015-05-17T10:10&until=2015-05-17T10:20":             600,
		"from=2015-05-17T12:46&until=2999-01-01":                   40,
		"from=3000&until=3334&" + expression("value.status < 400"): some, // not all partitions are that long
		"partition=1&from=5&until=15":                              10,
		"partition=1&from=99999":                                   0,
		"from=99999":                                               0,
		"until=start":                                              0,
	} {
		shown := html.UnescapeString(command.FindStringSubmatch(consolePage(t, topic+"/records?"+query))[1])
		words, err := exec.CommandContext(t.Context(), "sh", "-c", `printf '%s\n' `+shown).Output()
		if err != nil {
			t.Fatal(err)
		}
		arguments := strings.Split(string(words)+"--format=json\n--broker="+broker.Gateway, "\n")
		for _, raw := range []string{"", "&raw=1"} {
			if raw != "" {
				arguments = append(arguments, "--decode=false")
			}
			got := slices.Sorted(strings.Lines(must(t, "", arguments...)))
			want := slices.Sorted(strings.Lines(consolePage(t, topic+"/export?"+query+raw)))
			if !slices.Equal(got, want) || len(got) != count && (count != some || len(got) == 0) {
				t.Errorf("%s%s exports %d records, and %s prints %d; want %d",
					query, raw, len(want), shown, len(got), count)
			}
		}
	}
}

// produceAccessLogAsAvro fills the topic access with one record a second, from 10:00 UTC on.
func produceAccessLogAsAvro(t *testing.T, at string) {
	log, err := accesslog.Read()
	if err != nil {
		t.Fatal(err)
	}
	var input strings.Builder
	for i, line := range slices.Collect(strings.Lines(string(log))) {
		f := strings.Fields(line)
		fmt.Fprintf(&input, `{"key":%q,"time":%d000,"value":{"path":%q,"status":%s,"bytes":%s}}`+"\n",
			f[0], 1431856800+i, f[6], f[8], strings.Replace(f[9], "-", "null", 1))
	}
	file := filepath.Join(t.TempDir(), "request.avsc")
	if err := os.WriteFile(file, []byte(`{"type":"record","name":"Request","fields":[{"name":"path","type":"string"},
		{"name":"status","type":"int"},{"name":"bytes","type":["null","long"]}]}`), 0o644); err != nil {
		t.Fatal(err)
	}
	must(t, "", "topic", "create", "access", "--partitions=3", at)
	must(t, "", "schema", "register", "access-value", file, at)
	must(t, input.String(), "produce", "access", "--format=json", "--schema=access-value", at)
}

func consolePage(t *testing.T, address string) string {
	t.Helper()
	resp, err := http.Get(address)
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	body, err := io.ReadAll(resp.Body)
	if err != nil || resp.StatusCode != http.StatusOK {
		t.Fatalf("%s: %s, %v", address, resp.Status, err)
	}
	return string(body)
}
