package main

import (
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"strings"
	"sync"
	"testing"

	"troupe/gateway/client"
	"troupe/simulation/testenv"
)

// restPort is the address of a broker's REST port.
type restPort string

type restResponse struct {
	Cursor  string
	Records []struct{ Receipt string }
}

const (
	restWrite = "POST /v1/topics/t/records?format=lines"
	restRead  = "GET /v1/topics/t/records?from="
	restAck   = "POST /v1/queues/q/acknowledge"
)

// want sends a request, and checks its status and that the body contains part.
func (p restPort) want(t *testing.T, line, body string, status int, part string) (r restResponse) {
	t.Helper()
	method, path, _ := strings.Cut(line, " ")
	req, err := http.NewRequest(method, "http://"+string(p)+path, strings.NewReader(body))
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

// acquire takes the record with a value, and returns the body that accepts it.
func (p restPort) acquire(t *testing.T, value string) string {
	t.Helper()
	r := p.want(t, "POST /v1/queues/q/acquire", "", 200, value)
	return fmt.Sprintf(`{"acks":[{"receipt":%q,"type":"accept"}]}`, r.Records[0].Receipt)
}

// A restore reuses offsets and terms, so an earlier cursor could skip new records, and an earlier receipt
// could finish another job.
func TestRestoreInvalidatesCursorsAndReceipts(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	var port restPort
	var gateway string
	var stop func() []string
	start := func(data string) {
		ready, end := serving(t, "--data", data, "--rest", "127.0.0.1:0")
		port, gateway, stop = restPort(ready.REST), ready.Gateway, end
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
	port.want(t, restWrite, "lost", 200, "")
	cursor, receipt := port.want(t, restRead+"start", "", 200, "lost").Cursor, port.acquire(t, "lost")
	stop()

	must(t, "", "cluster", "readmit", snapshot, "--accept-loss", "--all-brokers")
	start(snapshot)
	port.want(t, restWrite, "first\nsecond", 200, "")
	port.want(t, restRead+cursor, "", 410, "CLUSTER_RESTORED")
	port.want(t, restRead+port.want(t, restRead+"start", "", 200, "first").Cursor, "", 200, `"end":true`)
	current := port.acquire(t, "first")
	port.want(t, restAck, receipt, 409, "LOCK_LOST")
	port.want(t, restAck, current, 200, "")
}

// The broker's partitions without other replicas have a leader before its catalog shows the readmission.
func TestReadmittedBrokerChecksNoCursorAlone(t *testing.T) {
	testenv.Long(t)
	if !besideOthers(t) {
		return
	}
	members := cluster(t, 3)
	awaitGrownCatalog(t, members)
	restored, port := members[0], restPort(freeAddress(t))
	must(t, "", "topic", "create", "t", "--partitions", "1", "--broker", restored.Gateway)
	restored.Kill()
	restored.restart(t, "--rest", string(port))
	cursor := port.want(t, restRead+"end", "", 200, "").Cursor
	for _, m := range members {
		m.Kill()
	}

	must(t, "", "cluster", "readmit", restored.data(), "--accept-loss")
	var starting sync.WaitGroup
	defer starting.Wait()
	gateway := restored.Gateway
	starting.Go(func() { restored.restart(t, "--rest", string(port)) })
	func() {
		defer restartTogether(t, members[1:]...)
		await(t, gateway, "listening", func(*client.Client) (bool, error) {
			conn, err := net.Dial("tcp", string(port))
			if err != nil {
				return false, err
			}
			return true, conn.Close()
		})
		port.want(t, restRead+cursor, "", 503, "restored from a copy")
	}()
	port.want(t, restRead+cursor, "", 410, "CLUSTER_RESTORED")
}
