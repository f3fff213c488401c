package broker

import (
	"crypto/x509"
	"fmt"
	"slices"
	"time"

	"troupe/actors/remote"
	"troupe/gateway/certfile"
)

// loadPeerCertificates loads the files that secure connections between brokers. Expiry is only a
// warning, so that a broker with an expired certificate starts and loads the renewed one.
func loadPeerCertificates(chain, key, ca certfile.File) (_ *remote.Certificates, warnings []error, err error) {
	own, err := certfile.KeyPair(chain, key)
	if err != nil {
		return nil, nil, fmt.Errorf("cannot load the peer certificate: %w", err)
	}
	authorities, unusable := certfile.Authorities(ca)
	if len(authorities) == 0 {
		return nil, nil, fmt.Errorf("cannot load the peer CA certificates: %w", unusable)
	}
	roots := x509.NewCertPool()
	for _, c := range authorities {
		roots.AddCert(c)
	}
	now := time.Now()
	warnings = slices.DeleteFunc([]error{
		unusable, certfile.Damage(chain), certfile.Damage(ca),
		certfile.CheckValidity(chain.Path, now, own.Leaf), certfile.CheckValidity(ca.Path, now, authorities...),
	}, func(err error) bool { return err == nil })
	return &remote.Certificates{Own: own, Roots: roots}, warnings, nil
}

// checkReplacement returns an error if next has another certificate than current, and other brokers
// would reject it for its validity period.
func checkReplacement(path string, current, next *remote.Certificates) error {
	if current == nil || next == nil || next.Own.Leaf.Equal(current.Own.Leaf) {
		return nil
	}
	return certfile.CheckValidity(path, time.Now(), next.Own.Leaf)
}

func (b *service) warnOfPeerCertificates() {
	for _, err := range b.credentials.warnings {
		b.log.Warn("problem with the peer certificates; connections to other brokers may fail",
			"error", err, "next", "replace the file; it is reloaded automatically")
	}
}
