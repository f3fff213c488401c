package gateway

import (
	"troupe/gateway/internal/handover"
	"troupe/gateway/protocol"
)

// reportClients responds to a broker's query for the clients of this server.
func (s *Server) reportClients(query []byte) ([]byte, error) {
	header, body, err := protocol.ParseRequest(query)
	if err != nil {
		return nil, err
	}
	if report, err := handover.Respond(header.API, body, s.clients, s.broker.Catalog()); report != nil || err != nil {
		return report, err
	}
	var filter protocol.ListClientsRequest
	if err := body.Decode(&filter); err != nil {
		return nil, err
	}
	return protocol.EncodeResponse(0, s.clients.Report(&filter, s.broker.Catalog())).Payload(), nil
}
