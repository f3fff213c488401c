package native

import (
	"fmt"

	"troupe/gateway/access"
	"troupe/gateway/aclrule"
	"troupe/gateway/exchange"
	"troupe/gateway/protocol"
	"troupe/partitions/catalog"
)

// Upper bounds on the size of one user and one ACL in a response.
const (
	listedUserBytes = 512
	listedRuleBytes = 1 << 10
)

var listUsersAPI = api{
	number: protocol.APIListUsers, ordering: afterChanges,
	needs: access.Needs{Cluster: catalog.OperationDescribe}, run: by((*Session).listUsers),
	size: sized(func(_ *Session, _ *protocol.ListUsersRequest, state *catalog.State) int {
		return state.Security.Users.Len() * listedUserBytes
	}),
}

// listUsers lists the users that can log in with a password.
func (s *Session) listUsers(c call, _ *protocol.ListUsersRequest, _ exchange.CatalogView) {
	s.listSecurity(c, func(now *catalog.Security) protocol.Message {
		resp := &protocol.ListUsersResponse{Users: make([]protocol.ListedUser, 0, now.Users.Len())}
		for u := range now.Users.Values() {
			user := protocol.ListedUser{User: u.Name}
			for _, one := range u.Credentials {
				user.Credentials = append(user.Credentials, protocol.ListedCredential{Mechanism: one.Mechanism.String(), Iterations: one.Iterations})
			}
			resp.Users = append(resp.Users, user)
		}
		return resp
	})
}

var listRulesAPI = api{
	number: protocol.APIListRules, ordering: afterChanges,
	needs: access.Needs{Cluster: catalog.OperationDescribe}, run: by((*Session).listRules),
	size: sized(func(_ *Session, _ *protocol.ListRulesRequest, state *catalog.State) int {
		return len(state.Security.Rules) * listedRuleBytes
	}),
}

// listRules lists the ACLs.
func (s *Session) listRules(c call, _ *protocol.ListRulesRequest, _ exchange.CatalogView) {
	s.listSecurity(c, func(now *catalog.Security) protocol.Message {
		return &protocol.ListRulesResponse{Rules: listedRules(now.Rules)}
	})
}

// listedRules converts the catalog's ACLs to the protocol's.
func listedRules(all []catalog.Rule) []protocol.Rule {
	listed := make([]protocol.Rule, len(all))
	for i, r := range all {
		listed[i] = listedRule(r)
	}
	return listed
}

func listedRule(r catalog.Rule) protocol.Rule {
	return protocol.Rule{
		User: catalog.ShortPrincipal(r.Principal), Host: r.Host, Deny: r.Permission == catalog.PermissionDeny,
		Operation: r.Operation.String(), Resource: r.Resource.String(), Name: r.Name, Prefixed: r.Pattern == catalog.PatternPrefixed,
	}
}

// listSecurity refreshes the catalog before it responds, because an administrator may just have
// changed it through another broker.
func (s *Session) listSecurity(c call, build func(*catalog.Security) protocol.Message) {
	s.broker.Refresh(func(err error) {
		if err != nil {
			c.reject(s.clientError("users and ACLs", err))
			return
		}
		now := s.broker.Catalog().Security
		c.replyWith(func() (protocol.Message, *protocol.Error) { return build(now), nil })
	})
}

var putUserAPI = api{
	number: protocol.APIPutUser, ordering: changing,
	needs: access.Needs{Cluster: catalog.OperationAlter}, run: by((*Session).putUser),
}

// putUser creates a user, adds mechanisms, or changes a password.
func (s *Session) putUser(c call, r *protocol.PutUserRequest, _ exchange.CatalogView) {
	command := catalog.PutCredentials{User: r.User}
	for _, one := range r.Credentials {
		credential, err := access.NewCredential(catalog.MechanismNamed(one.Mechanism), one.Salt, one.SaltedPassword, one.Iterations)
		if err != nil {
			c.reject(s.clientError(fmt.Sprintf("user %q, mechanism %q", r.User, one.Mechanism), err))
			return
		}
		command.Credentials = append(command.Credentials, credential)
	}
	s.changeSecurity(c, command, &protocol.PutUserResponse{})
}

var deleteUserAPI = api{
	number: protocol.APIDeleteUser, ordering: changing,
	needs: access.Needs{Cluster: catalog.OperationAlter}, run: by((*Session).deleteUser),
}

// deleteUser deletes a user, or some of the user's credentials.
func (s *Session) deleteUser(c call, r *protocol.DeleteUserRequest, _ exchange.CatalogView) {
	command := catalog.DeleteCredentials{User: r.User}
	for _, name := range r.Mechanisms {
		command.Mechanisms = append(command.Mechanisms, catalog.MechanismNamed(name))
	}
	s.changeSecurity(c, command, &protocol.DeleteUserResponse{})
}

var putRulesAPI = api{
	number: protocol.APIPutRules, ordering: changing,
	needs: access.Needs{Cluster: catalog.OperationAlter}, run: by((*Session).putRules),
}

func (s *Session) putRules(c call, r *protocol.PutRulesRequest, seen exchange.CatalogView) {
	command := catalog.PutRules{Rules: aclrule.ToCatalog(r.Rules)}
	for i := 0; i < len(command.Rules) && !r.Restored; i++ {
		if err := seen.Security.CheckNewRule(command.Rules[i]); err != nil {
			c.reject(s.clientError("users and ACLs", err))
			return
		}
	}
	if r.Source != 0 {
		s.changeSecurity(c, catalog.CopyRules{Source: r.Source, Rules: command.Rules}, &protocol.PutRulesResponse{})
		return
	}
	s.changeSecurity(c, command, &protocol.PutRulesResponse{})
}

var deleteRulesAPI = api{
	number: protocol.APIDeleteRules, ordering: changing,
	needs: access.Needs{Cluster: catalog.OperationAlter}, run: by((*Session).deleteRules),
}

func (s *Session) deleteRules(c call, r *protocol.DeleteRulesRequest, _ exchange.CatalogView) {
	s.changeSecurity(c, catalog.DeleteRules{Rules: aclrule.ToCatalog(r.Rules)}, &protocol.DeleteRulesResponse{})
}

func (s *Session) changeSecurity(c call, command catalog.SecurityCommand, resp protocol.Message) {
	s.broker.ChangeSecurity(command, func(err error) {
		if err != nil {
			c.reject(s.clientError("users and ACLs", err))
			return
		}
		c.reply(resp)
	})
}
