package client

import (
	"context"
	"slices"

	"troupe/gateway/protocol"
)

// Revocation revokes one client certificate, or the certificates of one user name.
type Revocation = protocol.Revocation

// ListRevocations returns all certificate revocations.
func (c *Client) ListRevocations(ctx context.Context) ([]Revocation, error) {
	var resp protocol.ListRevocationsResponse
	if err := c.cluster.query(ctx, "list revocations", &protocol.ListRevocationsRequest{}, &resp); err != nil {
		return nil, err
	}
	return resp.Revocations, nil
}

// RevokeCertificates revokes client certificates, and returns the revocation in effect for each
// one given. Connections that have presented such a certificate are closed at their next request.
// It retries if a response is lost.
//
// Error codes: INVALID_REVOCATION, INVALID_USER, TOO_MANY_REVOCATIONS, UPGRADE_NEEDED.
func (c *Client) RevokeCertificates(ctx context.Context, revocations []Revocation) ([]Revocation, error) {
	var effective []Revocation
	for some := range slices.Chunk(revocations, protocol.MaxRevocations) {
		req, resp := &protocol.RevokeCertificatesRequest{Revocations: some}, new(protocol.RevokeCertificatesResponse)
		if err := c.cluster.callWithRetry(ctx, "revoke certificates", req, resp, retryIdempotent); err != nil {
			return nil, err
		}
		effective = append(effective, resp.Revocations...)
	}
	return effective, nil
}

// UnrevokeCertificates removes revocations, ignoring any that do not exist. It is idempotent and
// retries if a response is lost.
//
// Error codes: INVALID_REVOCATION, INVALID_USER, UPGRADE_NEEDED.
func (c *Client) UnrevokeCertificates(ctx context.Context, revocations []Revocation) error {
	for some := range slices.Chunk(revocations, protocol.MaxRevocations) {
		req, resp := &protocol.UnrevokeCertificatesRequest{Revocations: some}, new(protocol.UnrevokeCertificatesResponse)
		if err := c.cluster.callWithRetry(ctx, "remove revocations", req, resp, retryIdempotent); err != nil {
			return err
		}
	}
	return nil
}
