package broker

import (
	"crypto/x509"
	"fmt"
	"maps"
	"slices"
	"time"

	"troupe/actors/remote"
	"troupe/cmd/troupe/certificates"
)

// certificateStores holds a store for each named Kafka listener that has its own certificate. The
// store of all other listeners has the empty name. The map does not change after startup.
type certificateStores map[string]*certificates.Store

func (b *service) openCertificates() (_ certificateStores, err error) {
	c, stores := b.config.Gateway, certificateStores{}
	o := certificates.Options{Hosts: b.clientHosts, Log: b.log, Files: certificates.Files{
		Certificate: c.Certificate, Key: c.Key, Clients: c.ClientAuthority, Brokers: b.config.Cluster.Authority,
	}}
	if stores[""], err = certificates.Open(o, nil); err != nil {
		return nil, err
	}
	for _, l := range b.config.Kafka.All() {
		if o.Files.Certificate, o.Files.Key = b.config.Kafka.CertificateOf(l.Name); o.Files.Certificate == "" {
			continue
		}
		o.Log = b.log.With("listener", l.Name)
		if stores[l.Name], err = certificates.Open(o, nil); err != nil {
			return nil, fmt.Errorf("listener %s: %w", l.Name, err)
		}
	}
	return stores, nil
}

// shared returns the store of the listeners without their own certificate.
func (all certificateStores) shared() *certificates.Store { return all[""] }

// trusts reports whether any store accepts a client CA. They read the same file, but not at the same moment.
func (all certificateStores) trusts(authority *x509.Certificate) bool {
	for _, s := range all {
		if s.Trusts(authority) {
			return true
		}
	}
	return false
}

func (all certificateStores) setSecrets(secrets []remote.Secret) error {
	for _, s := range all {
		if err := s.SetSecrets(secrets); err != nil {
			return err
		}
	}
	return nil
}

// review reloads changed files. It returns when the first of the operator's certificates expires, or
// the zero time if there is none.
func (all certificateStores) review() (first time.Time) {
	for _, s := range all {
		s.Review()
		if ends := s.Ends(); !ends.IsZero() && (first.IsZero() || ends.Before(first)) {
			first = ends
		}
	}
	return first
}

func (all certificateStores) problems() (problems []string) {
	for _, name := range slices.Sorted(maps.Keys(all)) {
		problems = append(problems, all[name].Problems()...)
	}
	return slices.Compact(problems) // they share the client CAs
}
