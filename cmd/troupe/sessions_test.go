package main

import (
	"bufio"
	"context"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"io"
	"net/http"
	"net/http/cookiejar"
	"net/url"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"troupe/cmd/troupe/internal/cli"
	"troupe/gateway/client"
	"troupe/gateway/tools/task"
	"troupe/simulation/testenv"
)

// openPage sends a GET request, with a password unless it is "". The caller closes the body.
func openPage(t *testing.T, c *http.Client, address, accept, user, password string) *http.Response {
	t.Helper()
	req, err := http.NewRequestWithContext(t.Context(), http.MethodGet, address, nil)
	if err != nil {
		t.Fatal(err)
	}
	if req.Header.Set("Accept", accept); password != "" {
		req.SetBasicAuth(user, password)
	}
	resp, err := c.Do(req)
	if err != nil {
		t.Fatal(err)
	}
	return resp
}

// restOf reads a response to its end.
func restOf(t *testing.T, resp *http.Response) string {
	t.Helper()
	defer resp.Body.Close()
	body, err := io.ReadAll(resp.Body)
	if err != nil {
		t.Errorf("%s did not end: %v", resp.Request.URL, err)
	}
	return string(body)
}

func TestPasswordChangeEndsSessions(t *testing.T) {
	testenv.Long(t)
	directory, rest := t.TempDir(), freeAddress(t)
	p := processAt(t, directory, "127.0.0.1:0", "--http", "127.0.0.1:0", "--rest", rest)
	if p == nil {
		t.FailNow()
	}
	operator := " --broker " + p.Gateway + " --secret-file " + filepath.Join(directory, "data", "secret")
	password := writePrivate(t, "password", []byte("the first one"))
	expectExit(t, "topic create pets"+operator, cli.ExitOK)
	expectExit(t, "user create ann --admin --new-password-file "+password+operator, cli.ExitOK)

	native, err := client.New(client.WithBroker(p.Gateway), client.WithLogin("ann", "the first one"))
	if err != nil {
		t.Fatal(err)
	}
	defer native.Close()
	if _, err := native.ListUsers(t.Context()); err != nil {
		t.Fatal(err)
	}
	jar, _ := cookiejar.New(nil)
	browser, script := &http.Client{Jar: jar, Timeout: testTimeout}, &http.Client{Timeout: testTimeout}
	loggedIn, err := browser.PostForm("http://"+p.HTTP+"/login?to=/topics", url.Values{"user": {"ann"}, "password": {"the first one"}})
	if err != nil || !strings.Contains(restOf(t, loggedIn), "pets") {
		t.Fatalf("cannot log in to the console: %v", err)
	}
	const events, tail = "text/event-stream", "/topics/pets/records?follow=1"
	streams := []*http.Response{
		openPage(t, browser, "http://"+p.HTTP+tail, "text/html", "", ""),
		openPage(t, browser, "http://"+p.HTTP+"/topics", events, "", ""),
		openPage(t, script, "http://"+p.HTTP+tail, "text/html", "ann", "the first one"),
		openPage(t, script, "http://"+rest+"/v1/topics/pets/records", events, "ann", "the first one"),
	}

	expectExit(t, "user password ann --broker "+p.Gateway+" --user ann --password-file "+password, cli.ExitOK, "shown only once")
	must(t, "axolotl\n", strings.Fields("produce pets"+operator)...)
	for _, s := range streams {
		if body := restOf(t, s); s.StatusCode != http.StatusOK || strings.Contains(body, "axolotl") {
			t.Errorf("%s: status %d, or it went on:\n%s", s.Request.URL, s.StatusCode, body)
		}
	}
	if page := restOf(t, openPage(t, browser, "http://"+p.HTTP+"/topics", "text/html", "", "")); !strings.Contains(page, `type="password"`) {
		t.Errorf("the browser need not log in again:\n%s", page)
	}
	if _, err := native.ListUsers(t.Context()); err == nil || !strings.Contains(err.Error(), "invalid user name or password") {
		t.Errorf("the native connection got %v", err)
	}
}

func TestCertificateExpiryEndsSessions(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	directory, ca := t.TempDir(), newCertificate(t, nil, "Example CA", 1, time.Now().Add(time.Hour))
	kafka, rest := freeAddress(t), freeAddress(t)
	p := processAt(t, directory, "127.0.0.1:0", "--http", "127.0.0.1:0", "--registry", "127.0.0.1:0", "--kafka", kafka,
		"--rest", rest, "--client-authority", publicFile(t, "ca.pem", certificatePEM(ca)))
	if p == nil {
		t.FailNow()
	}
	must(t, "", "topic", "create", "pets", "--broker", p.Gateway)
	must(t, "", "acl", "allow", "ann", "all", "--broker", p.Gateway)
	config := &tls.Config{RootCAs: x509.NewCertPool()}
	config.RootCAs.AppendCertsFromPEM([]byte(must(t, "", "cert", "authority", "--secret-file", filepath.Join(directory, "data", "secret"))))
	config.Certificates = []tls.Certificate{*newCertificate(t, ca, "ann", 2, time.Now().Add(5*time.Second))}
	dial := func(address string) *tls.Conn {
		conn, err := tls.Dial("tcp", address, config)
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { conn.Close() })
		_ = conn.SetDeadline(time.Now().Add(testTimeout))
		return conn
	}
	idle, waiting := dial(kafka), dial(kafka)
	kept := map[string]*tls.Conn{"/subjects": dial(p.Registry), "/topics": dial(rest), "/metrics": dial(p.HTTP)}
	askAll := func(valid bool) {
		if err := kafkaMetadata(idle); (err == nil) != valid {
			t.Errorf("Kafka, with a certificate that is valid (%v): %v", valid, err)
		}
		for path, conn := range kept {
			fmt.Fprintf(conn, "GET %s HTTP/1.1\r\nHost: 127.0.0.1\r\n\r\n", path)
			resp, err := http.ReadResponse(bufio.NewReader(conn), nil)
			if err != nil {
				t.Fatalf("%s: %v", path, err)
			}
			body, _ := io.ReadAll(resp.Body)
			refused := resp.Close && strings.Contains(string(body), "certificate expired")
			if resp.Body.Close(); (resp.StatusCode == http.StatusOK) != valid || refused == valid {
				t.Errorf("%s, with a certificate that is valid (%v): %d %.200s", path, valid, resp.StatusCode, body)
			}
		}
	}
	askAll(true)

	fetch := &kmsg.FetchRequest{Version: 4, ReplicaID: -1, MaxWaitMillis: 3_600_000, MinBytes: 1, MaxBytes: 1000,
		Topics: []kmsg.FetchRequestTopic{{Topic: "pets", Partitions: []kmsg.FetchRequestTopicPartition{{PartitionMaxBytes: 1000}}}}}
	if _, err := waiting.Write(kmsg.NewRequestFormatter().AppendRequest(nil, fetch, 1)); err != nil {
		t.Fatal(err)
	}
	if answer, err := io.ReadAll(waiting); err != nil || !strings.Contains(string(answer), "pets") {
		t.Fatalf("a waiting fetch must get its response, and then lose its connection: %q, %v", answer, err)
	}
	askAll(false)
}

// A broker that was down has an outdated catalog on its disk: first one without users, and then one with a
// replaced password.
func TestStartingBrokerAdmitsNobody(t *testing.T) {
	testenv.Long(t)
	secret := writePrivate(t, "secret", []byte(must(t, "", "secret", "new")))
	web := freeAddress(t)
	members := cluster(t, 3, "--secret-file", secret)
	awaitTopic(t, members[0].Gateway, "__catalog", "replicated", fullyInSync)
	operator := " --broker " + members[0].Gateway + " --secret-file " + secret
	for _, step := range []struct{ change, stale string }{
		{"user create ann --admin --new-password-file " + writePrivate(t, "password", []byte("the first one")), ""},
		{"user password ann", "the first one"},
	} {
		members[2].Kill()
		expectExit(t, step.change+operator, cli.ExitOK)
		ctx, cancel := context.WithTimeout(t.Context(), testTimeout)
		var asking sync.WaitGroup
		for _, path := range []string{"/topics", "/metrics", "/cluster"} {
			asking.Go(func() {
				if got := firstDecision(ctx, "http://"+web+path, step.stale); got != http.StatusUnauthorized {
					t.Errorf("%s with the password %q: status %d", path, step.stale, got)
				}
			})
		}
		members[2].restart(t, "--secret-file", secret, "--http", web)
		asking.Wait()
		cancel()
	}
}

// firstDecision repeats a request until a broker has started to admit or refuse it, and returns the status.
func firstDecision(ctx context.Context, address, password string) int {
	for task.Sleep(ctx, time.Millisecond) == nil {
		req, _ := http.NewRequestWithContext(ctx, http.MethodGet, address, nil)
		if password != "" {
			req.SetBasicAuth("ann", password)
		}
		if resp, err := http.DefaultClient.Do(req); err == nil {
			if resp.Body.Close(); resp.StatusCode != http.StatusServiceUnavailable {
				return resp.StatusCode
			}
		}
	}
	return 0
}
