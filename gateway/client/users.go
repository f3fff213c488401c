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

// The mechanisms that a user can log in by with a password.
const (
	ScramSHA256 = "SCRAM-SHA-256"
	ScramSHA512 = "SCRAM-SHA-512"
)

// The iterations of a credential. A login takes time in proportion: that is what holds up who guesses passwords from a stolen one. Few are plenty
// for a password of 128 random bits.
const (
	LeastIterations = 4_096
	MostIterations  = 16_384
)

// saltBytes is what a new credential's salt has.
const saltBytes = 24

// PasswordCredentials makes credentials of a password, for PutUser: one for each mechanism; none named: for every one there is.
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

// ListUsers lists who can log in with a password, by name.
func (c *Client) ListUsers(ctx context.Context) ([]ListedUser, error) {
	var answer protocol.ListUsersResponse
	if err := c.cluster.look(ctx, "list users", &protocol.ListUsersRequest{}, &answer); err != nil {
		return nil, err
	}
	return answer.Users, nil
}

// PutUser lets a user log in by mechanisms, beside those there are for the user already, and makes a user that is not there: see
// PasswordCredentials. It may be repeated without harm, and repeats itself where an answer is lost. Codes of its errors: INVALID_USER,
// INVALID_CREDENTIAL, TOO_MANY_USERS, UPGRADE_NEEDED.
func (c *Client) PutUser(ctx context.Context, user string, credentials []Credential) error {
	request := &protocol.PutUserRequest{User: user, Credentials: credentials}
	return c.cluster.persist(ctx, "create or update user "+user, request, new(protocol.PutUserResponse), askAgain)
}

// DeleteUser deletes a user; or, where mechanisms are named, the user's credentials for these. Connections of a user who is deleted have no
// rights from then on. Rules about the name stay. Codes of its errors: UNKNOWN_USER, UPGRADE_NEEDED; OUTCOME_UNKNOWN if the answer was lost.
func (c *Client) DeleteUser(ctx context.Context, user string, mechanisms ...string) error {
	request := &protocol.DeleteUserRequest{User: user, Mechanisms: mechanisms}
	return c.cluster.persist(ctx, "delete user "+user, request, new(protocol.DeleteUserResponse), doAgain)
}

// ListRules lists who may do what. Rules about one resource stand together.
func (c *Client) ListRules(ctx context.Context) ([]Rule, error) {
	var answer protocol.ListRulesResponse
	if err := c.cluster.look(ctx, "list ACLs", &protocol.ListRulesRequest{}, &answer); err != nil {
		return nil, err
	}
	return answer.Rules, nil
}

// PutRules has rules hold, beside those there are. It may be repeated without harm, and repeats itself where an answer is lost. Codes of its
// errors: INVALID_RULE, TOO_MANY_RULES, UPGRADE_NEEDED.
func (c *Client) PutRules(ctx context.Context, rules []Rule) error {
	for some := range slices.Chunk(rules, protocol.MaxRules) {
		req := &protocol.PutRulesRequest{Rules: some}
		if err := c.cluster.persist(ctx, "create ACLs", req, new(protocol.PutRulesResponse), askAgain); err != nil {
			return err
		}
	}
	return nil
}

// DeleteRules has rules hold no more, and passes over those that are not there. It may be repeated without harm, and repeats itself where an
// answer is lost. Codes of its errors: INVALID_RULE, UPGRADE_NEEDED.
func (c *Client) DeleteRules(ctx context.Context, rules []Rule) error {
	for some := range slices.Chunk(rules, protocol.MaxRules) {
		req := &protocol.DeleteRulesRequest{Rules: some}
		if err := c.cluster.persist(ctx, "delete ACLs", req, new(protocol.DeleteRulesResponse), askAgain); err != nil {
			return err
		}
	}
	return nil
}
