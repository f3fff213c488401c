package remote

import (
	"crypto/x509"
	"testing"
	"time"
)

func TestCertificateIsRenewedWhenTheClockIsSet(t *testing.T) {
	now := time.Now()
	k := keyring{self: Identity{Cluster: 1, Node: 1}, now: func() time.Time { return now }}
	secrets, err := ParseSecrets([]byte(first))
	if err == nil {
		err = k.setSecrets(secrets)
	}
	if err != nil {
		t.Fatal(err)
	}
	if k.minted != k.minted.Round(0) {
		t.Error("renewal follows the monotonic clock, which ignores a step of the wall clock")
	}
	for _, years := range []int{-1, 2} {
		now = now.AddDate(years, 0, 0)
		c, err := k.certificate()
		if err == nil {
			err = k.verify([]*x509.Certificate{c.Leaf}, x509.ExtKeyUsageClientAuth, "")
		}
		if err != nil {
			t.Errorf("at %v: %v", now, err)
		}
	}
}
