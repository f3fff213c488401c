package gateway

import (
	"fmt"

	"troupe/gateway/access"
	"troupe/gateway/exchange"
	"troupe/gateway/protocol"
)

// missingLogin says why a client has to log in.
func (s *Session) missingLogin(request protocol.API) string {
	s.identity.TellMissingLogin(s.broker.Now().Elapsed, request.String())
	if user := s.identity.User(); user != "" {
		return fmt.Sprintf("user %s was deleted after this connection logged in; log in again", quote(user))
	}
	if err := s.identity.Unnamed(); err != nil {
		return fmt.Sprintf("this listener requires a login, and certificate login failed: %v (see gateway.client_certificate_name)", err)
	}
	return "this listener requires a login; send Authenticate with a user name and password first"
}

var authenticateAPI = api{
	number: protocol.APIAuthenticate, beforeLogin: true,
	needs: access.Needs{Anyone: true}, run: by((*Session).authenticate),
}

// authenticate takes one message of a login. The connection ends with a login that fails.
func (s *Session) authenticate(c call, r *protocol.AuthenticateRequest, _ exchange.CatalogView) {
	answer, failure := s.identity.Login(s.broker.Catalog().Security, s.broker.Now().Elapsed, r.Mechanism, r.Data)
	if failure != nil {
		s.ends, c.late = failure, failure.Wait
		c.refuse(protocol.NewError(protocol.CodeLoginFailed, "%s", failure.Sentence))
		return
	}
	c.reply(&protocol.AuthenticateResponse{Data: answer.Data, Done: answer.Done})
}
