package remote

import (
	"crypto/x509"
	"errors"
	"fmt"
	"time"

	"troupe/partitions/id"
)

// Refusal says why there is no link to a peer although it responds.
type Refusal struct {
	Node  id.Node
	Cause RefusalCause
	// NotBefore and NotAfter are the dates of the certificate, for PeerCertificateDates.
	NotBefore, NotAfter time.Time
}

// RefusalCause is the kind of a Refusal.
type RefusalCause uint8

// The causes of a Refusal.
const (
	PeerOutdated           RefusalCause = iota + 1 // the peer runs on a copied or outdated directory
	SelfOutdated                                   // the peer says that of this broker
	PeerCertificateDates                           // by this broker's clock, it is expired or not yet valid
	PeerUntrusted                                  // its certificate is invalid for another reason
	OwnCertificateRejected                         // TLS does not say why
	PeerForeign                                    // its address is in use by a cluster with another secret or CA
	PeerVersion                                    // it has no peer protocol in common with this broker
)

var (
	errForeignCertificate = errors.New("the peer's certificate names another cluster")
	errDates              = errors.New("the peer's certificate is not valid at this time")
	errOwnCertificate     = errors.New("the peer rejected this broker's certificate")
)

// outOfDate returns the certificate whose dates caused err, or nil.
func outOfDate(err error) *x509.Certificate {
	if invalid, ok := errors.AsType[x509.CertificateInvalidError](err); ok && invalid.Reason == x509.Expired {
		return invalid.Cert
	}
	return nil
}

// markDates wraps errDates around an error that a certificate's dates have caused.
func markDates(err error) error {
	if outOfDate(err) != nil {
		return fmt.Errorf("%w: %w", errDates, err)
	}
	return err
}

// reportRefusal calls Options.Refused if err, from a handshake with a node, is a refusal.
func (l *Link) reportRefusal(node id.Node, err error) {
	r := Refusal{Node: node}
	switch c := outOfDate(err); {
	case errors.Is(err, errTwin):
		r.Cause = PeerOutdated
	case errors.Is(err, errDisowned):
		r.Cause = SelfOutdated
	case c != nil:
		r.Cause, r.NotBefore, r.NotAfter = PeerCertificateDates, c.NotBefore, c.NotAfter
	case errors.Is(err, errForeignCertificate):
		r.Cause = PeerForeign
	case errors.Is(err, errUntrusted):
		r.Cause = PeerUntrusted
	case errors.Is(err, errOwnCertificate):
		r.Cause = OwnCertificateRejected
	case errors.Is(err, errVersion):
		r.Cause = PeerVersion
	}
	if r.Cause != 0 && l.options.Refused != nil {
		l.options.Refused(r)
	}
}
