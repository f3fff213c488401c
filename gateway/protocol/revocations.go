package protocol

import "troupe/partitions/id"

// MaxRevocations bounds the revocations in one request.
const MaxRevocations = 1000

// Revocation revokes either one client certificate, by its serial number, or the certificates of
// one user name. Exactly one of Serial and User is set.
type Revocation struct {
	// Serial is the serial number as openssl prints it: upper-case hex, in whole bytes.
	Serial string
	// Issuer is the distinguished name (RFC 2253) of the CA that assigned Serial, or "" for any CA.
	Issuer string
	// Subject and Expires describe the certificate with Serial, for lists. They are zero if unknown.
	Subject string
	Expires id.Timestamp

	// User is a user name. Its certificates are revoked if they were issued before IssuedBefore. In
	// a request, 0 covers all that were issued until now, by the broker's clock.
	User         string
	IssuedBefore id.Timestamp

	// At is the time of the revocation. In a request, 0 means now.
	At id.Timestamp
}

func (r *Revocation) layout() []field {
	return []field{
		textField("serial", &r.Serial), textField("issuer", &r.Issuer), textField("subject", &r.Subject),
		intField("expires", &r.Expires, 0), textField("user", &r.User),
		intField("issued_before", &r.IssuedBefore, 0), intField("at", &r.At, 0),
	}
}

// ListRevocationsRequest requests all revocations.
type ListRevocationsRequest struct{}

// ListRevocationsResponse holds the revocations, sorted by user name and then by serial number.
type ListRevocationsResponse struct{ Revocations []Revocation }

// RevokeCertificatesRequest adds revocations. If a user name is revoked more than once, the latest
// IssuedBefore applies.
type RevokeCertificatesRequest struct{ Revocations []Revocation }

// RevokeCertificatesResponse holds the revocations in effect, one for each in the request.
type RevokeCertificatesResponse struct{ Revocations []Revocation }

// UnrevokeCertificatesRequest removes the revocations with the same User, Serial and Issuer. Those
// that do not exist are ignored.
type UnrevokeCertificatesRequest struct{ Revocations []Revocation }

// UnrevokeCertificatesResponse is sent when the broker has applied the change.
type UnrevokeCertificatesResponse struct{}

// API returns APIListRevocations.
func (*ListRevocationsRequest) API() API { return APIListRevocations }

func (*ListRevocationsRequest) encode(w *writer) { w.put(nil) }
func (*ListRevocationsRequest) decode(r *reader) { r.get(nil) }

// API returns APIListRevocations.
func (*ListRevocationsResponse) API() API { return APIListRevocations }

func (m *ListRevocationsResponse) layout() []field {
	return []field{listField("revocations", &m.Revocations, maxSecurityItems)}
}

func (m *ListRevocationsResponse) encode(w *writer) { w.put(m.layout()) }
func (m *ListRevocationsResponse) decode(r *reader) { readStruct(r, m) }

// API returns APIRevokeCertificates.
func (*RevokeCertificatesRequest) API() API { return APIRevokeCertificates }

func (m *RevokeCertificatesRequest) layout() []field {
	return []field{listField("revocations", &m.Revocations, MaxRevocations).required()}
}

func (m *RevokeCertificatesRequest) encode(w *writer) { w.put(m.layout()) }
func (m *RevokeCertificatesRequest) decode(r *reader) { readStruct(r, m) }

// API returns APIRevokeCertificates.
func (*RevokeCertificatesResponse) API() API { return APIRevokeCertificates }

func (m *RevokeCertificatesResponse) layout() []field {
	return []field{listField("revocations", &m.Revocations, MaxRevocations)}
}

func (m *RevokeCertificatesResponse) encode(w *writer) { w.put(m.layout()) }
func (m *RevokeCertificatesResponse) decode(r *reader) { readStruct(r, m) }

// API returns APIUnrevokeCertificates.
func (*UnrevokeCertificatesRequest) API() API { return APIUnrevokeCertificates }

func (m *UnrevokeCertificatesRequest) layout() []field {
	return []field{listField("revocations", &m.Revocations, MaxRevocations).required()}
}

func (m *UnrevokeCertificatesRequest) encode(w *writer) { w.put(m.layout()) }
func (m *UnrevokeCertificatesRequest) decode(r *reader) { readStruct(r, m) }

// API returns APIUnrevokeCertificates.
func (*UnrevokeCertificatesResponse) API() API { return APIUnrevokeCertificates }

func (*UnrevokeCertificatesResponse) encode(w *writer) { w.put(nil) }
func (*UnrevokeCertificatesResponse) decode(r *reader) { r.get(nil) }
