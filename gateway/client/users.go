package client

import (
	"context"
	"crypto/pbkdf2"
	"crypto/rand"
	"crypto/sha256"
	"crypto/sha512"
	"errors"
	"fmt"
	"slices"

	"troupe/gateway/protocol"
)

// SASL/SCRAM mechanisms, for use with [WithMechanism] and [PasswordCredentials].
const (
	ScramSHA256 = "SCRAM-SHA-256"
	ScramSHA512 = "SCRAM-SHA-512"
)

// The minimum and maximum SCRAM iteration counts. A higher count slows down logins and makes it
// harder to guess a password from a stolen credential. The minimum is enough for a password with
// 128 random bits.
const (
	LeastIterations = 4_096
	MostIterations  = 16_384
)

// saltBytes is the length of a new credential's salt.
const saltBytes = 24

// PasswordCredentials derives one SCRAM credential per mechanism from a password, for use with
// [Client.PutUser]. If no mechanisms are given, it uses both [ScramSHA256] and [ScramSHA512]. The
// iteration count must be between [LeastIterations] and [MostIterations].
func PasswordCredentials(password string, iterations int, mechanisms ...string) ([]Credential, error) {
	if password == "" {
		return nil, errors.New("password must not be empty")
	}
	if iterations < LeastIterations || iterations > MostIterations {
		return nil, fmt.Errorf("invalid iteration count %d: must be between %d and %d", iterations, LeastIterations,
			MostIterations)
	}
	if len(mechanisms) == 0 {
		mechanisms = []string{ScramSHA256, ScramSHA512}
	}
	all := make([]Credential, len(mechanisms))
	for i, m := range mechanisms {
		salt := make([]byte, saltBytes)
		_, _ = rand.Read(salt) // it never fails
		var salted []byte
		var err error
		switch m {
		case ScramSHA256:
			salted, err = pbkdf2.Key(sha256.New, password, salt, iterations, sha256.Size)
		case ScramSHA512:
			salted, err = pbkdf2.Key(sha512.New, password, salt, iterations, sha512.Size)
		default:
			err = fmt.Errorf("invalid SASL mechanism %q: must be %s or %s", m, ScramSHA256, ScramSHA512)
		}
		if err != nil {
			return nil, err
		}
		all[i] = Credential{Mechanism: m, Iterations: int32(iterations), Salt: salt, SaltedPassword: salted}
	}
	return all, nil
}

// ListUsers returns the users that have a password, sorted by name.
func (c *Client) ListUsers(ctx context.Context) ([]ListedUser, error) {
	var resp protocol.ListUsersResponse
	if err := c.cluster.query(ctx, "list users", &protocol.ListUsersRequest{}, &resp); err != nil {
		return nil, err
	}
	return resp.Users, nil
}

// PutUser creates a user or updates its credentials; see [PasswordCredentials]. Existing
// credentials for other mechanisms are kept. It is idempotent and retries if a response is lost.
//
// Error codes: INVALID_USER, INVALID_CREDENTIAL, TOO_MANY_USERS, UPGRADE_NEEDED.
func (c *Client) PutUser(ctx context.Context, user string, credentials []Credential) error {
	request := &protocol.PutUserRequest{User: user, Credentials: credentials}
	return c.cluster.callWithRetry(ctx, "create or update user "+user, request, new(protocol.PutUserResponse), retryIdempotent)
}

// DeleteUser deletes a user or, if mechanisms are given, only the user's credentials for those
// mechanisms. Open connections of a deleted user lose all permissions. The user's ACLs are not
// deleted.
//
// Error codes: UNKNOWN_USER, UPGRADE_NEEDED, and OUTCOME_UNKNOWN if the response was lost.
func (c *Client) DeleteUser(ctx context.Context, user string, mechanisms ...string) error {
	request := &protocol.DeleteUserRequest{User: user, Mechanisms: mechanisms}
	return c.cluster.callWithRetry(ctx, "delete user "+user, request, new(protocol.DeleteUserResponse), retryIfNotDone)
}

// ListRules returns all ACLs, grouped by resource.
func (c *Client) ListRules(ctx context.Context) ([]Rule, error) {
	var resp protocol.ListRulesResponse
	if err := c.cluster.query(ctx, "list ACLs", &protocol.ListRulesRequest{}, &resp); err != nil {
		return nil, err
	}
	return resp.Rules, nil
}

// PutRules creates ACLs in addition to the existing ones; see [ParseRules]. It is idempotent and
// retries if a response is lost. The broker refuses ACLs that cannot match, or would lock this client out.
//
// Error codes: INVALID_RULE, TOO_MANY_RULES, UPGRADE_NEEDED.
func (c *Client) PutRules(ctx context.Context, rules []Rule) error {
	return c.putRules(ctx, protocol.PutRulesRequest{Rules: rules})
}

// RestoreRules is [Client.PutRules] for ACLs from a backup or another cluster. It also accepts those that no
// topic, host or user can match.
func (c *Client) RestoreRules(ctx context.Context, rules []Rule) error {
	return c.putRules(ctx, protocol.PutRulesRequest{Rules: rules, Restored: true})
}

func (c *Client) putRules(ctx context.Context, all protocol.PutRulesRequest) error {
	for some := range slices.Chunk(all.Rules, protocol.MaxRules) {
		req := new(all)
		req.Rules = some
		if err := c.cluster.callWithRetry(ctx, "create ACLs", req, new(protocol.PutRulesResponse), retryIdempotent); err != nil {
			return err
		}
	}
	return nil
}

// DeleteRules deletes ACLs, ignoring any that do not exist. It is idempotent and retries if a
// response is lost.
//
// Error codes: INVALID_RULE, UPGRADE_NEEDED.
func (c *Client) DeleteRules(ctx context.Context, rules []Rule) error {
	for some := range slices.Chunk(rules, protocol.MaxRules) {
		req := &protocol.DeleteRulesRequest{Rules: some}
		if err := c.cluster.callWithRetry(ctx, "delete ACLs", req, new(protocol.DeleteRulesResponse), retryIdempotent); err != nil {
			return err
		}
	}
	return nil
}
