package broker

import (
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"troupe/actors/remote"
	"troupe/cmd/troupe/config"
	"troupe/cmd/troupe/metrics"
	"troupe/gateway/certfile"
)

func TestPeerCertificateFiles(t *testing.T) {
	check := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	secrets, err := remote.ParseSecrets([]byte(strings.Repeat("s", remote.SecretBytes)))
	check(err)
	ca, err := secrets[0].ClientAuthority()
	check(err)
	dir := t.TempDir()
	files := config.Cluster{Certificate: filepath.Join(dir, "pair"), Key: filepath.Join(dir, "pair"), Authority: filepath.Join(dir, "ca")}
	load := func(notAfter time.Time, caFile []byte) (*tls.Certificate, credentials, error) {
		t.Helper()
		pair, err := ca.MintBroker([]string{"127.0.0.1"}, time.Now().Add(-2*time.Hour), notAfter)
		check(err)
		text, err := remote.EncodePEM(pair)
		check(err)
		utf16 := "\xff\xfe" + strings.Join(strings.Split(string(text), ""), "\x00") + "\x00"
		check(os.WriteFile(files.Certificate, []byte(utf16), 0o600))
		check(os.WriteFile(files.Authority, caFile, 0o600))
		creds, err := readCredentials(files)
		return pair, creds, err
	}

	pair, valid, err := load(time.Now().Add(time.Hour), ca.Certificate().Raw)
	check(err)
	_, err = valid.certificates.Own.Leaf.Verify(x509.VerifyOptions{Roots: valid.certificates.Roots})
	if err != nil || !valid.certificates.Own.Leaf.Equal(pair.Leaf) || len(valid.warnings) > 0 {
		t.Errorf("a UTF-16 pair with a DER CA: error %v, warnings %v", err, valid.warnings)
	}

	// An expired certificate and an unusable CA beside a good one do not stop the start.
	bundle := slices.Concat([]byte("-----BEGIN CERTIFICATE-----\nAAAA\n-----END CERTIFICATE-----\n"),
		certfile.EncodeAuthorities([]*x509.Certificate{ca.Certificate()}))
	_, expired, err := load(time.Now().Add(-time.Hour), bundle)
	check(err)
	if got := fmt.Sprint(expired.warnings); !strings.Contains(got, "is expired") || !strings.Contains(got, "certificate 1 in") {
		t.Errorf("warnings: %s", got)
	}
	b := &service{log: slog.New(slog.DiscardHandler), clients: &clients{}, http: &httpServer{metrics: metrics.New("", 0)}}
	for i, creds := range []credentials{valid, expired, valid} {
		b.credentials = creds
		if b.reviewExpiry(); len(b.expiry.Problems()) != i%2 {
			t.Errorf("certificate %d: problems %q", i, b.expiry.Problems())
		}
	}
	if checkReplacement("pair", valid.certificates, expired.certificates) == nil {
		t.Error("an expired certificate replaces a valid one")
	}
	check(checkReplacement("pair", expired.certificates, expired.certificates))
	check(checkReplacement("pair", expired.certificates, valid.certificates))

	if _, _, err := load(time.Now().Add(time.Hour), []byte("\xfe\xed\xfe\xed")); !strings.Contains(fmt.Sprint(err), "keytool") {
		t.Errorf("a Java truststore: %v", err)
	}
}
