package native

import (
	"fmt"

	"troupe/gateway/access"
	"troupe/gateway/exchange"
	"troupe/gateway/protocol"
	"troupe/partitions/catalog"
)

// missingLogin audits a request that lacks a login, and returns the explanation for the client.
func (s *Session) missingLogin(request protocol.API) string {
	s.identity.TellMissingLogin(s.broker.Now().Elapsed, request.String())
	if err := s.identity.Unnamed(); err != nil {
		return fmt.Sprintf("this listener requires a login, and certificate login failed: %v (see gateway.client_certificate_name)", err)
	}
	return "this listener requires a login; send Authenticate with a user name and password first"
}

var authenticateAPI = api{
	number: protocol.APIAuthenticate, beforeLogin: true,
	needs: access.Needs{Anyone: true}, run: by((*Session).authenticate),
}

// authenticate handles one message of a login. A failed login closes the connection.
func (s *Session) authenticate(c call, r *protocol.AuthenticateRequest, _ exchange.CatalogView) {
	resp, failure := s.identity.Login(s.broker.Catalog().Security, s.broker.Now().Elapsed, r.Mechanism, r.Data)
	if failure != nil {
		code := protocol.CodeLoginFailed
		if failure.Temporary {
			code = protocol.CodeNotReady
		}
		s.closeErr, c.delay = failure, failure.Wait
		c.reject(protocol.NewError(code, "%s", failure.Sentence))
		return
	}
	c.delay = resp.Wait
	c.reply(&protocol.AuthenticateResponse{Data: resp.Data, Done: resp.Done, LifetimeMillis: resp.Lifetime.Milliseconds()})
}

// checkSession rejects a request, other than one for logging in, if the client's session has ended.
// The connection must then be closed.
func (s *Session) checkSession(c *call, row *api, security *catalog.Security) error {
	if !s.identity.HasCredential() || row != nil && row.beforeLogin {
		return nil
	}
	err := s.identity.CheckSession(security, s.broker.Now().Elapsed)
	if err != nil {
		c.reject(protocol.NewError(protocol.CodeLoginRequired, "%v: %v", c.api, err))
	}
	return err
}
