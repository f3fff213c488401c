package main

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"os"
	"strings"
	"testing"

	"troupe/simulation/testenv"
)

// A restore reuses offsets and locks, so an earlier cursor would skip new records, and an earlier receipt
// would finish another job.
func TestRestoreInvalidatesCursorsAndReceipts(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	var address, gateway string
	var stop func() []string
	start := func(data string) {
		ready, end := serving(t, "--data", data, "--rest", "127.0.0.1:0")
		address, gateway, stop = ready.REST, ready.Gateway, end
	}
	type response struct {
		Cursor  string
		Records []struct{ Receipt string }
	}
	request := func(line, body string, status int, part string) (r response) {
		t.Helper()
		method, path, _ := strings.Cut(line, " ")
		req, err := http.NewRequest(method, "http://"+address+path, strings.NewReader(body))
		if err != nil {
			t.Fatal(err)
		}
		req.Close = true
		resp, err := http.DefaultClient.Do(req)
		if err != nil {
			t.Fatal(err)
		}
		defer resp.Body.Close()
		text, _ := io.ReadAll(resp.Body)
		if resp.StatusCode != status || !strings.Contains(string(text), part) || json.Unmarshal(text, &r) != nil {
			t.Fatalf("%s: got %d %s, want %d and %q", line, resp.StatusCode, text, status, part)
		}
		return r
	}
	const write, read = "POST /v1/topics/t/records?format=lines", "GET /v1/topics/t/records?from="
	acquire := func(value string) string {
		t.Helper()
		r := request("POST /v1/queues/q/acquire", "", 200, value)
		return fmt.Sprintf(`{"acks":[{"receipt":%q,"type":"accept"}]}`, r.Records[0].Receipt)
	}

	data, snapshot := t.TempDir(), t.TempDir()
	start(data)
	must(t, "", "topic", "create", "t", "--partitions", "1", "--broker", gateway)
	must(t, "", "queue", "create", "q", "--topic", "t", "--from", "start", "--broker", gateway)
	stop()
	if err := os.CopyFS(snapshot, os.DirFS(data)); err != nil {
		t.Fatal(err)
	}
	start(data)
	request(write, "lost", 200, "")
	cursor, receipt := request(read+"start", "", 200, "lost").Cursor, acquire("lost")
	stop()

	must(t, "", "cluster", "readmit", snapshot, "--accept-loss", "--all-brokers")
	start(snapshot)
	request(write, "first\nsecond", 200, "")
	request(read+cursor, "", 410, "CLUSTER_RESTORED")
	request(read+request(read+"start", "", 200, "first").Cursor, "", 200, `"end":true`)
	current := acquire("first")
	request("POST /v1/queues/q/acknowledge", receipt, 409, "LOCK_LOST")
	request("POST /v1/queues/q/acknowledge", current, 200, "")
}
