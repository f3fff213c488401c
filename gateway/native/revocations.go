package native

import (
	"cmp"

	"troupe/gateway/access"
	"troupe/gateway/exchange"
	"troupe/gateway/protocol"
	"troupe/partitions/catalog"
)

// listedRevocationBytes bounds the size of one revocation in a response.
const listedRevocationBytes = 1 << 10

var listRevocationsAPI = api{
	number: protocol.APIListRevocations, ordering: afterChanges,
	needs: access.Needs{Cluster: catalog.OperationDescribe},
	run:   by((*Session).listRevocations),
	size: sized(func(_ *Session, _ *protocol.ListRevocationsRequest, state *catalog.State) int {
		return len(state.Security.Revocations) * listedRevocationBytes
	}),
}

func (s *Session) listRevocations(c call, _ *protocol.ListRevocationsRequest, _ exchange.CatalogView) {
	s.listSecurity(c, func(now *catalog.Security) protocol.Message {
		return &protocol.ListRevocationsResponse{Revocations: listedRevocations(now)}
	})
}

func listedRevocations(s *catalog.Security) (all []protocol.Revocation) {
	for _, r := range s.Revocations {
		all = append(all, protocol.Revocation(r))
	}
	return all
}

var revokeCertificatesAPI = api{
	number: protocol.APIRevokeCertificates, ordering: changing,
	needs: access.Needs{Cluster: catalog.OperationAlter},
	run:   by((*Session).revokeCertificates),
	size: sized(func(_ *Session, r *protocol.RevokeCertificatesRequest, _ *catalog.State) int {
		return len(r.Revocations) * listedRevocationBytes
	}),
}

func (s *Session) revokeCertificates(c call, req *protocol.RevokeCertificatesRequest, _ exchange.CatalogView) {
	var command catalog.RevokeCertificates
	now := s.broker.Now().Time
	for _, r := range req.Revocations {
		r.At = cmp.Or(r.At, now)
		if r.User != "" {
			r.IssuedBefore = cmp.Or(r.IssuedBefore, access.RevocationCutoff(now))
		}
		command.Revocations = append(command.Revocations, catalog.Revocation(r))
	}
	s.broker.ChangeSecurity(command, func(err error) {
		if err != nil {
			c.reject(s.clientError("revoke certificates", err))
			return
		}
		resp, security := new(protocol.RevokeCertificatesResponse), s.broker.Catalog().Security
		for _, r := range command.Revocations {
			effective, _ := security.Revocation(r) // zero if it was removed again in the meantime
			resp.Revocations = append(resp.Revocations, protocol.Revocation(cmp.Or(effective, r)))
		}
		c.reply(resp)
	})
}

var unrevokeCertificatesAPI = api{
	number: protocol.APIUnrevokeCertificates, ordering: changing,
	needs: access.Needs{Cluster: catalog.OperationAlter},
	run:   by((*Session).unrevokeCertificates),
}

func (s *Session) unrevokeCertificates(c call, req *protocol.UnrevokeCertificatesRequest, _ exchange.CatalogView) {
	var command catalog.UnrevokeCertificates
	for _, r := range req.Revocations {
		command.Revocations = append(command.Revocations, catalog.Revocation{Serial: r.Serial, Issuer: r.Issuer, User: r.User})
	}
	s.changeSecurity(c, command, &protocol.UnrevokeCertificatesResponse{})
}
