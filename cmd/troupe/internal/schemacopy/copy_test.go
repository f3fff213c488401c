package schemacopy

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"

	"troupe/cmd/troupe/internal/clientconfig"
	"troupe/gateway/client"
	"troupe/gateway/troupetest"
)

// registry is a test's access to one of Troupe's registries.
type registry struct {
	t *testing.T
	c *client.Client
}

// want sends a request such as "GET /subjects", and expects a text in its status and response.
func (r registry) want(request, body, text string) string {
	r.t.Helper()
	method, path, _ := strings.Cut(request, " ")
	status, response, err := r.c.CallRegistry(r.t.Context(), method, path, []byte(body))
	got := fmt.Sprintf("%d %s", status, response)
	if err != nil || !strings.Contains(got, text) {
		r.t.Fatalf("%s: got %s, %v; want %q", request, got, err, text)
	}
	return got
}

func (r registry) do(request, body string) string { r.t.Helper(); return r.want(request, body, "200 ") }

func newTarget(t *testing.T, url string) (registry, *Copier) {
	target := registry{t, troupetest.Start(t).Client(t)}
	source, err := clientconfig.LoadRegistry(url, nil)
	if err != nil {
		t.Fatal(err)
	}
	c := New(source, target.c.CallRegistry)
	c.transport.backoff = 0
	t.Cleanup(c.Close)
	return target, c
}

func newPair(t *testing.T) (source, target registry, c *Copier) {
	b := troupetest.Start(t)
	target, c = newTarget(t, b.RegistryURL())
	return registry{t, b.Client(t)}, target, c
}

// expect returns a check of a report's state, and of its problems and pending changes in order.
func expect(t *testing.T, state string, texts ...string) func(*Report, error) {
	return func(r *Report, err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
		got := append(r.Problems(), r.Pending...)
		ok := r.State == state && len(got) == len(texts)
		for i := 0; ok && i < len(texts); i++ {
			ok = strings.Contains(got[i], texts[i])
		}
		if !ok {
			t.Fatalf("got %s with %q, want %s with %q", r.State, got, state, texts)
		}
	}
}

func titled(title string) string {
	return `{"schemaType":"JSON","schema":"{\"title\":\"` + title + `\"}"}`
}

func TestCopyFollowAndCutOver(t *testing.T) {
	t.Parallel()
	ctx := t.Context()
	source, target, c := newPair(t)
	same := func() {
		t.Helper()
		for _, path := range []string{"/schemas?deleted=true", "/config", "/config/a%2Fb?defaultToGlobal=true"} {
			target.want("GET "+path, "", source.do("GET "+path, ""))
		}
	}
	source.do("PUT /config", `{"compatibility":"NONE"}`)
	source.do("POST /subjects/z/versions", titled("z"))
	source.do("POST /subjects/a%2Fb/versions", `{"schemaType":"JSON","schema":"{\"$ref\":\"z.json\"}",
		"references":[{"name":"z.json","subject":"z","version":1}],
		"metadata":{"tags":{"f":["b","a"]}},"ruleSet":{"domainRules":[{"name":"r","type":"CEL"}]}}`)
	source.do("POST /subjects/old/versions", titled("old"))
	source.do("DELETE /subjects/old", "")
	source.do("PUT /config/a%2Fb", `{"compatibility":"NONE","normalize":true}`)
	expect(t, StatePending, `"a/b"`, `"old"`, `"z"`, "global config", `config of subject "a/b"`)(c.Compare(ctx))
	target.want("GET /mode", "", "READWRITE")
	expect(t, StateMirroring)(c.Sync(ctx))
	same()
	target.want("POST /subjects/z/versions", titled("z"), `"id":1`)
	target.want("POST /subjects/new/versions", titled("new"), "IMPORT mode")

	source.do("POST /subjects/a%2Fb/versions", titled("second"))
	source.do("DELETE /subjects/a%2Fb/versions/1", "")
	source.do("DELETE /subjects/z", "")
	source.do("DELETE /config/a%2Fb", "")
	expect(t, StateMirroring)(c.Sync(ctx))
	same()

	source.do("POST /subjects/last/versions", titled("last"))
	source.do("PUT /mode/last", `{"mode":"READONLY"}`)
	source.want("POST /subjects/gone/versions", titled("gone"), `"id":6`)
	source.do("DELETE /subjects/gone", "")
	source.do("DELETE /subjects/gone?permanent=true", "")
	expect(t, StateCutOver)(c.Cutover(ctx, false))
	same()
	target.want("GET /mode/last", "", "READONLY")

	source.do("PUT /config", `{"compatibility":"FULL"}`)
	source.do("POST /subjects/late/versions", titled("late"))
	expect(t, StateCutOver, "(schema ID 7) is missing")(c.Sync(ctx))
	target.want("GET /config", "", "NONE")
	target.want("POST /subjects/new/versions", titled("new"), `"id":7`)
	expect(t, StateCutOver, "schema ID 7 has another schema")(c.Sync(ctx))
}

func TestConflictsStopTheCopy(t *testing.T) {
	t.Parallel()
	ctx := t.Context()
	source, target, c := newPair(t)
	source.do("POST /subjects/s/versions", titled("theirs"))
	target.do("POST /subjects/own/versions", titled("ours"))
	expect(t, StatePending, "schema ID 1 has another schema", "global config")(c.Cutover(ctx, true))
	target.want("GET /mode", "", "READWRITE")
	target.do("DELETE /subjects/own", "")
	target.do("DELETE /subjects/own?permanent=true", "")
	expect(t, StateMirroring, "schema ID 1 belonged to another schema", "not copied yet")(c.Cutover(ctx, true))
}

func TestReusedVersionNumberAndFailover(t *testing.T) {
	t.Parallel()
	ctx := t.Context()
	source, target, c := newPair(t)
	if _, err := c.Failover(ctx); err == nil {
		t.Error("a registry that is not being migrated was cut over")
	}
	source.do("POST /subjects/s/versions", titled("first"))
	expect(t, StateMirroring)(c.Sync(ctx))
	source.do("DELETE /subjects/s", "")
	source.do("DELETE /subjects/s?permanent=true", "")
	source.do("POST /subjects/s/versions", titled("second"))
	expect(t, StateMirroring, "(schema ID 2) has schema ID 1 in the target")(c.Sync(ctx))
	for range 2 {
		expect(t, StateCutOver)(New(nil, target.c.CallRegistry).Failover(ctx))
	}
	target.want("POST /subjects/new/versions", titled("new"), `"id":1000002`)
}

func TestOldRegistryWithOddAnswers(t *testing.T) {
	t.Parallel()
	responses := map[string]string{
		"/subjects":                 `["a",":.other:b","broken","dangling"]`,
		"/config":                   `{"compatibilityLevel":"FULL","alias":null,"validateFields":true}`,
		"/subjects/a/versions":      `[3]`,
		"/subjects/a/versions/3":    `{"subject":"a","version":3,"id":100001,"schema":"{ not avro","metadata":{"tags":{}}}`,
		"/subjects/broken/versions": `[1]`, "/subjects/broken/versions/1": `{}`,
		"/subjects/dangling/versions": `[1]`,
		"/subjects/dangling/versions/1": `{"version":1,"id":2,"schema":"\"x\"",` +
			`"references":[{"name":"x","subject":"x","version":1}]}`,
	}
	var requests atomic.Int64
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		user, password, _ := r.BasicAuth()
		response, found := responses[strings.TrimPrefix(r.URL.Path, "/api")]
		switch {
		case r.Method != http.MethodGet || user != "ann" || password != "s/cret":
			t.Errorf("got %s %s from %q", r.Method, r.URL, user)
		case requests.Add(1) == 1:
			w.WriteHeader(http.StatusTooManyRequests)
		case !found:
			http.Error(w, "<html>", http.StatusNotFound)
		default:
			fmt.Fprint(w, response)
		}
	}))
	defer server.Close()
	target, c := newTarget(t, strings.Replace(server.URL, "://", "://ann:s%2Fcret@", 1)+"/api/")
	gaps := []string{"contexts", `"broken"`, `refers to version 1 of subject "x"`}
	expect(t, StateMirroring, gaps...)(c.Cutover(t.Context(), false))
	target.want("GET /subjects/a/versions/3", "", `"id":100001`)
	expect(t, StateCutOver, gaps...)(c.Cutover(t.Context(), true))
	target.want("GET /config", "", "FULL")
}

func TestSourceErrorsNameTheCauseWithoutSecrets(t *testing.T) {
	t.Parallel()
	for status, want := range map[int]string{
		200: "not that of a schema registry", 302: "redirects are not followed", 401: "check the login", 503: "***",
	} {
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			w.Header().Set("Location", "/elsewhere")
			w.WriteHeader(status)
			fmt.Fprintf(w, `{"message":"hunter2 in %s\u001b"}`, r.Header.Get("Authorization"))
		}))
		_, c := newTarget(t, strings.Replace(server.URL, "://", "://ann:hunter2@", 1))
		_, err := c.Sync(t.Context())
		server.Close()
		text := fmt.Sprint(err)
		if !strings.Contains(text, want) || strings.Contains(text, "hunter2") || strings.Contains(text, "YW5u") ||
			strings.Contains(text, "\x1b") {
			t.Errorf("status %d: got %q, want %q", status, text, want)
		}
	}
}

func TestPlanListsSchemasThatDoNotCompile(t *testing.T) {
	t.Parallel()
	source, _, c := newPair(t)
	source.do("POST /subjects/z/versions", titled("z"))
	source.do("POST /subjects/a/versions", `{"schemaType":"JSON","schema":"{\"$ref\":\"z.json\"}",
		"references":[{"name":"z.json","subject":"z","version":1}]}`)
	source.do("PUT /mode/odd", `{"mode":"IMPORT"}`)
	source.do("POST /subjects/odd/versions", `{"id":9,"version":1,"schemaType":"PROTOBUF","schema":"message {"}`)
	r, err := c.Plan(t.Context())
	if err != nil || len(r.Warnings) != 1 || !strings.Contains(r.Warnings[0], `cannot compile version 1 of subject "odd"`) {
		t.Errorf("got %+v, %v", r, err)
	}
}
