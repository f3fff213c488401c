package tiercheck

import (
	"bytes"
	"cmp"
	"crypto/md5"
	"encoding/base64"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"testing"
	"time"

	"troupe/cmd/troupe/internal/objectstore"
	"troupe/cmd/troupe/internal/objectstore/s3test"
)

// faultyServer is an S3 server that holds one object. The zero value has no fault.
type faultyServer struct {
	ignoresChecksums, returnsZeros, listsNothing, ignoresDeletes, hidesConfiguration bool
	rule, versioning                                                                 string

	mu      sync.Mutex
	key     string
	content []byte
}

func (s *faultyServer) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	s.mu.Lock()
	defer s.mu.Unlock()
	fail := func(status int, code string) {
		w.WriteHeader(status)
		fmt.Fprintf(w, "<Error><Code>%s</Code><Message>no</Message></Error>", code)
	}
	body, _ := io.ReadAll(r.Body)
	sum, query := md5.Sum(body), r.URL.Query()
	switch {
	case s.hidesConfiguration && (query.Has("lifecycle") || query.Has("versioning")):
		fail(http.StatusForbidden, "AccessDenied")
	case query.Has("lifecycle") && s.rule == "":
		fail(http.StatusNotFound, "NoSuchLifecycleConfiguration")
	case query.Has("lifecycle"):
		fmt.Fprintf(w, "<LifecycleConfiguration><Rule><ID>r</ID>%s</Rule></LifecycleConfiguration>", s.rule)
	case query.Has("versioning"):
		fmt.Fprintf(w, "<VersioningConfiguration><Status>%s</Status></VersioningConfiguration>", s.versioning)
	case query.Has("list-type") && s.listsNothing:
		fmt.Fprint(w, "<ListBucketResult/>")
	case query.Has("list-type"):
		fmt.Fprintf(w, "<ListBucketResult><Contents><Key>%s</Key><Size>%d</Size></Contents></ListBucketResult>",
			s.key, len(s.content))
	case r.Method == http.MethodDelete:
		if w.WriteHeader(http.StatusNoContent); !s.ignoresDeletes {
			s.content = nil
		}
	case r.Method == http.MethodPut && !s.ignoresChecksums &&
		r.Header.Get("Content-Md5") != base64.StdEncoding.EncodeToString(sum[:]):
		fail(http.StatusBadRequest, "BadDigest")
	case r.Method == http.MethodPut:
		if s.key, s.content = strings.TrimPrefix(r.URL.Path, "/bucket/"), body; s.returnsZeros {
			clear(s.content)
		}
	case s.content == nil:
		fail(http.StatusNotFound, "NoSuchKey")
	default:
		http.ServeContent(w, r, "", time.Now(), bytes.NewReader(s.content))
	}
}

func TestBucket(t *testing.T) {
	const enabled, expires = "<Status>Enabled</Status>", "<Expiration><Days>30</Days></Expiration>"
	transition := func(class string) string {
		return "<Transition><Days>1</Days><StorageClass>" + class + "</StorageClass></Transition>"
	}
	for n, c := range []struct {
		server *faultyServer
		want   string
	}{
		{&faultyServer{}, ""},
		{&faultyServer{ignoresChecksums: true}, "checksum failed;"},
		{&faultyServer{returnsZeros: true}, "ranged get failed;"},
		{&faultyServer{listsNothing: true}, "list failed;"},
		{&faultyServer{ignoresDeletes: true}, "delete failed;"},
		{&faultyServer{hidesConfiguration: true}, "lifecycle rules unknown;versioning unknown;"},
		{&faultyServer{rule: enabled + expires}, "lifecycle rules warning;"},
		{&faultyServer{rule: enabled + expires + "<Filter><Prefix>prod/1</Prefix></Filter>"}, "lifecycle rules warning;"},
		{&faultyServer{rule: enabled + expires + "<Filter><Prefix>production/</Prefix></Filter>"}, ""},
		{&faultyServer{rule: enabled + expires + "<Filter><Tag><Key>a</Key><Value>b</Value></Tag></Filter>"}, ""},
		{&faultyServer{rule: "<Status>Disabled</Status>" + expires}, ""},
		{&faultyServer{rule: enabled + "<Transition><Days>1</Days><StorageClass>GLACIER</StorageClass></Transition>"},
			"lifecycle rules warning;"},
		{&faultyServer{rule: enabled + transition("GLACIER") + transition("STANDARD_IA")}, "lifecycle rules warning;"},
		{&faultyServer{rule: enabled + transition("STANDARD_IA") + "<AbortIncompleteMultipartUpload/>"}, ""},
		{&faultyServer{rule: enabled + transition("ColdArchive")}, "lifecycle rules unknown;"},
		{&faultyServer{rule: expires}, "lifecycle rules warning;"},
		{&faultyServer{rule: "<Action><Delete/></Action>"}, "lifecycle rules unknown;"},
		{&faultyServer{rule: "<Action/></Rule><Rule>" + enabled + expires}, "lifecycle rules warning;"},
		{&faultyServer{rule: enabled + "<Expiration><Hours>1</Hours></Expiration>"}, "lifecycle rules unknown;"},
		{&faultyServer{rule: enabled + "<AllVersionsExpiration><Days>1</Days></AllVersionsExpiration>"},
			"lifecycle rules warning;"},
		{&faultyServer{versioning: "Enabled"}, "versioning warning;"},
		{&faultyServer{versioning: "Enabled", rule: enabled +
			"<NoncurrentVersionExpiration><NoncurrentDays>7</NoncurrentDays></NoncurrentVersionExpiration>"}, ""},
	} {
		server := httptest.NewServer(c.server)
		store, err := objectstore.OpenProber("s3://bucket/prod", s3test.Options(s3test.Environment(server.URL)))
		must(t, err)
		checks, got := Bucket(t.Context(), store), ""
		server.Close()
		for _, check := range checks {
			if check.Result != OK {
				got += check.Name + " " + check.Result + ";"
			}
		}
		if got != c.want || len(checks) != 7 || c.server.content != nil && !c.server.ignoresDeletes {
			t.Errorf("case %d: want %s, got %+v, and %d bytes are left", n, cmp.Or(c.want, "all ok"), checks, len(c.server.content))
		}
	}
}

func TestMissingBucketIsNotWritten(t *testing.T) {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Method != http.MethodGet {
			t.Errorf("the check sent %s", r.Method)
		}
		http.Error(w, "<Error><Code>NoSuchBucket</Code></Error>", http.StatusNotFound)
	}))
	defer server.Close()
	store, err := objectstore.OpenProber("s3://bucket", s3test.Options(s3test.Environment(server.URL)))
	must(t, err)
	if c := Bucket(t.Context(), store); len(c) != 1 || c[0].Result != Failed || !strings.Contains(c[0].Detail, "no bucket") {
		t.Errorf("%+v", c)
	}
}
