package main

import (
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"testing"

	"troupe/cmd/troupe/internal/cli"
	"troupe/cmd/troupe/internal/objectstore/s3test"
	"troupe/gateway/protocol"
	"troupe/simulation/testenv"
)

func TestEncryptionArguments(t *testing.T) {
	t.Parallel()
	endpoint := "--s3-endpoint=http://" + freeAddress(t)
	for _, command := range [][]string{{"backup", "s3://bucket"}, {"tier", "check", "s3://bucket"}, {"config", "show"}} {
		line := func(flags ...string) []string { return append(append(command, endpoint), flags...) }
		wantExit(t, cli.ExitUsage, "must be AES256, aws:kms or", line("--s3-sse=kms")...)
		wantExit(t, cli.ExitUsage, "requires --s3-sse aws:kms", line("--s3-sse=AES256", "--s3-sse-kms-key-id=k")...)
		wantExit(t, cli.ExitUsage, "without spaces", line("--s3-sse=aws:kms", "--s3-sse-kms-key-id=a\nb")...)
	}
	wantExit(t, cli.ExitUsage, "--s3-sse is empty", "backup", "s3://bucket", endpoint, "--s3-sse=")
	wantExit(t, cli.ExitUsage, "--s3-sse is for a bucket", "backup", t.TempDir(), "--s3-sse=AES256")
}

func TestTieringAndBackupWithRequiredEncryption(t *testing.T) {
	testenv.Long(t)
	if !s3test.UsesMinIO() {
		testenv.Elsewhere(t, "test-minio") // Only the MinIO server has a key.
	}
	if !besideOthers(t) {
		return
	}
	server := s3test.Start(t)
	target, err := url.Parse(server.Endpoint)
	if err != nil {
		t.Fatal(err)
	}
	proxy := httputil.NewSingleHostReverseProxy(target)
	policy := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Method == http.MethodPut && r.Header.Get("X-Amz-Server-Side-Encryption-Aws-Kms-Key-Id") != s3test.KMSKey {
			http.Error(w, "<Error><Code>AccessDenied</Code></Error>", http.StatusForbidden)
			return
		}
		proxy.ServeHTTP(w, r)
	}))
	t.Cleanup(policy.Close)
	endpoint, sse, key := "--s3-endpoint="+policy.URL, "--s3-sse=aws:kms", "--s3-sse-kms-key-id="+s3test.KMSKey

	wantExit(t, cli.ExitFailed, "set --s3-sse", "tier", "check", server.URL("tier"), endpoint)
	must(t, "", "tier", "check", server.URL("tier"), endpoint, sse, key)

	c := newSecuredCluster(t, endpoint, sse, key)
	must(t, "", c.line("cluster", "settings", "--set", "remote.storage.url="+server.URL("tier"))...)
	must(t, "", c.line("topic", "create", "orders", "--partitions=1", "--set=remote.storage.enable=true",
		"--set=local.retention.ms=1", "--set=segment.ms=100")...)
	must(t, "a\nb\n", c.line("produce", "orders")...)
	awaitTopic(t, c.members[0].Gateway, "orders", "uploaded", func(p *protocol.DescribedPartition) bool {
		return p.Tier != nil && p.Tier.End == 2
	})
	must(t, "", c.line("tier", "verify", "orders", endpoint)...)

	wantExit(t, cli.ExitFailed, "set --s3-sse", c.line("backup", server.URL("backups"), endpoint)...)
	must(t, "", c.line("backup", server.URL("backups"), endpoint, sse, key)...)
	must(t, "", "backup", "verify", server.URL("backups"), endpoint)
}
