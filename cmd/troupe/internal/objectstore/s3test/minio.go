package s3test

import (
	"bytes"
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"net"
	"net/http"
	"os/exec"
	"testing"
	"time"

	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/credentials"

	"troupe/cmd/internal/launch"
	"troupe/simulation/seaweed"
)

// KMSKey is the name of a MinIO server's key for server-side encryption.
const KMSKey = "troupe-test-key"

const (
	minioStartTimeout = 2 * time.Minute
	// maxMinIOStarts allows for another process that takes the chosen port before the server does.
	maxMinIOStarts = 3
)

// startMinIO runs MinIO with one empty bucket until the test ends, and returns its address.
func startMinIO(t testing.TB) string {
	t.Helper()
	for n := 1; ; n++ {
		l, err := net.Listen("tcp", "127.0.0.1:0")
		if err != nil {
			t.Fatal(err)
		}
		l.Close()
		if err = runMinIO(t, l.Addr().String()); err == nil {
			return l.Addr().String()
		}
		if n == maxMinIOStarts || errors.Is(err, context.DeadlineExceeded) {
			t.Fatalf("start MinIO (conda-forge has the package minio-server): %v", err)
		}
	}
}

func runMinIO(t testing.TB, address string) error {
	home := t.TempDir()
	command := exec.Command("minio", "server", "--address", address, t.TempDir())
	command.Env = []string{
		// The browser would listen on every interface, and the other two contact MinIO's makers.
		"MINIO_BROWSER=off", "MINIO_UPDATE=off", "MINIO_CALLHOME_ENABLE=off",
		"HOME=" + home, "TMPDIR=" + home, "MINIO_ROOT_USER=" + AccessKey, "MINIO_ROOT_PASSWORD=" + SecretKey,
		"MINIO_KMS_SECRET_KEY=" + KMSKey + ":" + base64.StdEncoding.EncodeToString(make([]byte, 32)),
	}
	var log bytes.Buffer
	command.Stdout, command.Stderr, command.SysProcAttr = &log, &log, launch.Attributes(true)
	if err := command.Start(); err != nil {
		return err
	}
	running, exited := context.WithCancel(context.Background())
	go func() {
		_ = command.Wait() // an early exit shows in the log
		exited()
	}()
	kill := func() {
		_ = command.Process.Kill() // it may have exited
		<-running.Done()
	}
	if err := createBucket(running, address); err != nil {
		kill()
		return fmt.Errorf("%w; its log:\n%s", err, &log)
	}
	t.Cleanup(kill)
	return nil
}

// createBucket retries until a starting server has created the bucket.
func createBucket(ctx context.Context, address string) error {
	c, err := minio.New(address, &minio.Options{
		Creds: credentials.NewStaticV4(AccessKey, SecretKey, ""), Region: seaweed.Region, MaxRetries: 1,
		Transport: &http.Transport{DialContext: dialLoopback, DisableKeepAlives: true},
	})
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, minioStartTimeout)
	defer cancel()
	poll := time.NewTicker(100 * time.Millisecond)
	defer poll.Stop()
	for {
		if err = c.MakeBucket(ctx, Bucket, minio.MakeBucketOptions{}); err == nil {
			return nil
		}
		select {
		case <-poll.C:
		case <-ctx.Done():
			return fmt.Errorf("%w, after %v", ctx.Err(), err)
		}
	}
}
