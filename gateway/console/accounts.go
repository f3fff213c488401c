package console

import (
	"context"
	"slices"

	"troupe/gateway/protocol"
)

// accountRequests implements accounts.Cluster with the visitor's permissions.
type accountRequests struct{ v *visit }

func (a accountRequests) ListUsers(ctx context.Context) ([]protocol.ListedUser, error) {
	var resp protocol.ListUsersResponse
	err := a.v.request(ctx, &protocol.ListUsersRequest{}, &resp)
	return resp.Users, err
}

func (a accountRequests) PutUser(ctx context.Context, user string, credentials []protocol.Credential) error {
	return a.v.request(ctx, &protocol.PutUserRequest{User: user, Credentials: credentials}, new(protocol.PutUserResponse))
}

func (a accountRequests) DeleteUser(ctx context.Context, user string, mechanisms ...string) error {
	return a.v.request(ctx, &protocol.DeleteUserRequest{User: user, Mechanisms: mechanisms}, new(protocol.DeleteUserResponse))
}

func (a accountRequests) ListRules(ctx context.Context) ([]protocol.Rule, error) {
	var resp protocol.ListRulesResponse
	err := a.v.request(ctx, &protocol.ListRulesRequest{}, &resp)
	return resp.Rules, err
}

func (a accountRequests) PutRules(ctx context.Context, rules []protocol.Rule) error {
	if len(rules) == 0 {
		return nil
	}
	return a.v.request(ctx, &protocol.PutRulesRequest{Rules: rules}, new(protocol.PutRulesResponse))
}

func (a accountRequests) DeleteRules(ctx context.Context, rules []protocol.Rule) error {
	for some := range slices.Chunk(rules, protocol.MaxRules) {
		if err := a.v.request(ctx, &protocol.DeleteRulesRequest{Rules: some}, new(protocol.DeleteRulesResponse)); err != nil {
			return err
		}
	}
	return nil
}
