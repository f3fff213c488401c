package real

import (
	"context"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"math/big"
	"os"
	"path/filepath"
	"time"

	"troupe/gateway/client"
)

// ageCertificate restarts a broker with a certificate that expires in three days, and later with
// its own again.
func (r *run) ageCertificate(ctx context.Context, b *broker) error {
	certificate, key := filepath.Join(r.directory, "old.crt"), filepath.Join(r.directory, "old.key")
	if err := writeCertificate(certificate, key, time.Now().Add(3*24*time.Hour)); err != nil {
		return err
	}
	if err := b.stop(); err != nil {
		return err
	}
	if err := b.start(ctx, "--certificate", certificate, "--key", key); err != nil {
		return err
	}
	sleep(ctx, observedTime)
	return r.restart(ctx, b)
}

// writeCertificate writes a certificate that expires at end, and its key.
func writeCertificate(certificate, key string, end time.Time) error {
	private, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return err
	}
	about := &x509.Certificate{SerialNumber: big.NewInt(1), DNSNames: []string{"localhost"}, NotBefore: time.Now().Add(-time.Hour), NotAfter: end}
	signed, err := x509.CreateCertificate(rand.Reader, about, about, private.Public(), private)
	if err != nil {
		return err
	}
	if err := os.WriteFile(certificate, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: signed}), 0o600); err != nil {
		return err
	}
	bytes, err := x509.MarshalPKCS8PrivateKey(private)
	if err != nil {
		return err
	}
	return os.WriteFile(key, pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: bytes}), 0o600)
}

// nearlyFillDisk fills a broker's disk for a while, but leaves more than its reserve.
func (r *run) nearlyFillDisk(ctx context.Context, b *broker) error {
	path := filepath.Join(b.directory, "ballast")
	if err := fill(path, 20<<20); err != nil {
		return err
	}
	sleep(ctx, observedTime)
	return os.Remove(path)
}

const (
	rottenTopic = "rotten"
	// The topic has the smallest possible segments, and more data than fits in one.
	rottenSegment, rottenBytes = "4MiB", 9 << 20
	// scrubTime is longer than a broker waits after its start before it resumes a scrub, and then
	// before it begins the next pass.
	scrubTime = 40 * time.Second
)

// rot flips a byte in an old segment that only the scrubber reads.
func (r *run) rot(ctx context.Context, b *broker) error {
	c, err := r.client()
	if err != nil {
		return err
	}
	defer c.Close()
	settings := map[string]string{"replicas": fmt.Sprint(brokers), "segment.bytes": rottenSegment}
	made, err := c.CreateTopic(ctx, rottenTopic, 1, settings)
	if err != nil {
		return err
	}
	for range rottenBytes >> 18 {
		if err := c.ProduceSync(ctx, &client.Record{Topic: rottenTopic, Value: make([]byte, 1<<18)}); err != nil {
			return err
		}
	}
	if err := b.stop(); err != nil {
		return err
	}
	replicas, err := filepath.Glob(filepath.Join(b.data(), "replicas", fmt.Sprintf("t%d-*", uint64(made.TopicID))))
	if err != nil {
		return err
	}
	for _, replica := range replicas {
		segments, err := filepath.Glob(filepath.Join(replica, "0*"))
		if err != nil {
			return err
		}
		if len(segments) < 2 {
			continue
		}
		r.tracef(b.name, "flipped a byte of %s", segments[0])
		if err := flipByte(segments[0], 1<<20, 1); err != nil {
			return err
		}
	}
	if err := b.start(ctx, frequentScrub...); err != nil {
		return err
	}
	sleep(ctx, scrubTime)
	return c.DeleteTopic(ctx, rottenTopic)
}
