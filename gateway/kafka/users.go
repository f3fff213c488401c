package kafka

import (
	"errors"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"troupe/gateway/access"
	"troupe/gateway/exchange"
	"troupe/partitions/catalog"
)

var (
	// errMechanism: users cannot log in by the mechanism that is named.
	errMechanism = errors.New("kafka: unknown SCRAM mechanism")
	// errRepeated: one request wants two things of the same.
	errRepeated = errors.New("kafka: duplicate entry in the request")
)

// userBytes is what a user takes in an answer, at most.
const userBytes = 512

var describeUserScramCredentialsAPI = api{
	key: 50, name: "DescribeUserScramCredentials", minVersion: 0, maxVersion: 0, flexible: 0,
	shape:    []field{list(text)},
	needs:    access.Needs{Cluster: catalog.OperationDescribe},
	ordering: reading,
	serve:    by((*Session).describeUsers),
}

// describeUsers tells by which mechanisms users can log in: those that are asked for, or all.
func (s *Session) describeUsers(c *call, r *kmsg.DescribeUserSCRAMCredentialsRequest) {
	answer := r.ResponseKind().(*kmsg.DescribeUserSCRAMCredentialsResponse)
	if err := c.check(); err != nil {
		answer.ErrorCode, answer.ErrorMessage = c.refusal(err)
		c.reply(answer)
		return
	}
	if bytes := userBytes * (s.terms.Broker.Catalog().Security.Users.Len() + len(r.Users)); !c.expect(bytes) {
		c.hangUp(fmt.Errorf("%w: DescribeUserScramCredentials needs %d bytes", errNoRoom, bytes))
		return
	}
	c.secure(func(now *catalog.Security, err error) {
		answer.ErrorCode, answer.ErrorMessage = c.securityRefusal(err)
		if err != nil {
			c.reply(answer)
			return
		}
		if len(r.Users) == 0 {
			for u := range now.Users.Values() {
				answer.Results = append(answer.Results, described(u))
			}
		}
		asked, repeated := once(r.Users, func(u *kmsg.DescribeUserSCRAMCredentialsRequestUser) string { return u.Name })
		for _, u := range asked {
			told := described(&catalog.User{Name: u.Name})
			switch known := now.Users.At(u.Name); {
			case repeated[u.Name]:
				told.ErrorCode, told.ErrorMessage = c.securityRefusal(fmt.Errorf("user %q: %w: %w", u.Name, errRepeated, errInvalidRequest))
			case known == nil:
				told.ErrorCode, told.ErrorMessage = c.refusal(errNoSuchUser(u.Name))
			default:
				told = described(known)
			}
			answer.Results = append(answer.Results, told)
		}
		c.reply(answer)
	})
}

// errNoSuchUser tells whoever has misspelt a user, or takes one with a certificate only for one with a password, where to look.
func errNoSuchUser(name string) error {
	return fmt.Errorf("user %q does not exist or has no password; "+
		"list users with `troupe user list` or `kafka-configs --describe --entity-type users`: %w",
		name, catalog.ErrUnknownUser)
}

func described(u *catalog.User) kmsg.DescribeUserSCRAMCredentialsResponseResult {
	told := kmsg.NewDescribeUserSCRAMCredentialsResponseResult()
	told.User = u.Name
	for _, one := range u.Credentials {
		info := kmsg.NewDescribeUserSCRAMCredentialsResponseResultCredentialInfo()
		info.Mechanism, info.Iterations = int8(one.Mechanism), one.Iterations
		told.CredentialInfos = append(told.CredentialInfos, info)
	}
	return told
}

// userChange is what a request wants of one user.
type userChange struct {
	put    catalog.PutCredentials
	remove catalog.DeleteCredentials
	named  []catalog.Mechanism // in either
	err    error
}

var alterUserScramCredentialsAPI = api{
	key: 51, name: "AlterUserScramCredentials", minVersion: 0, maxVersion: 0, flexible: 0,
	shape:    []field{list(text, fixed(1)), list(text, fixed(5), blob, blob)},
	needs:    access.Needs{Cluster: catalog.OperationAlter},
	ordering: exclusive, needsController: true,
	serve: by((*Session).alterUsers),
}

// alterUsers changes the credentials of users, one user beside another; each succeeds or fails by itself.
func (s *Session) alterUsers(c *call, r *kmsg.AlterUserSCRAMCredentialsRequest) {
	names, changes := userChanges(r)
	denied := c.check()
	answer := r.ResponseKind().(*kmsg.AlterUserSCRAMCredentialsResponse)
	answer.Results = make([]kmsg.AlterUserSCRAMCredentialsResponseResult, len(names))
	all := exchange.NewGather(len(names), func() { c.reply(answer) })
	for i, name := range names {
		told := &answer.Results[i]
		told.Default()
		told.User = name
		if denied != nil {
			changes[name].err = denied
		}
		s.alterUser(changes[name], func(err error) {
			told.ErrorCode, told.ErrorMessage = c.securityRefusal(err)
			all.Done()
		})
	}
}

// userChanges sorts what is asked by users, in the order in which they are named.
func userChanges(r *kmsg.AlterUserSCRAMCredentialsRequest) (names []string, changes map[string]*userChange) {
	changes = map[string]*userChange{}
	of := func(name string, m int8) *userChange {
		u := changes[name]
		if u == nil {
			u = &userChange{put: catalog.PutCredentials{User: name}, remove: catalog.DeleteCredentials{User: name}}
			names, changes[name] = append(names, name), u
		}
		if wanted := catalog.Mechanism(m); wanted.KeyBytes() == 0 {
			u.err = fmt.Errorf("user %q: %v: %w: %w", name, wanted, errMechanism, catalog.ErrInvalidCredential)
		} else if slices.Contains(u.named, wanted) {
			u.err = fmt.Errorf("user %q, %v: %w: %w", name, wanted, errRepeated, errInvalidRequest)
		} else {
			u.named = append(u.named, wanted)
		}
		return u
	}
	for _, d := range r.Deletions {
		u := of(d.Name, d.Mechanism)
		u.remove.Mechanisms = append(u.remove.Mechanisms, catalog.Mechanism(d.Mechanism))
	}
	for i := range r.Upsertions {
		p := &r.Upsertions[i]
		u := of(p.Name, p.Mechanism)
		made, err := access.NewCredential(catalog.Mechanism(p.Mechanism), p.Salt, p.SaltedPassword, p.Iterations)
		if err != nil && u.err == nil {
			u.err = fmt.Errorf("user %q: %w", p.Name, err)
		}
		u.put.Credentials = append(u.put.Credentials, made)
	}
	return names, changes
}

// alterUser adds first and takes away then: the user is there throughout, and connections of his stay.
func (s *Session) alterUser(u *userChange, done func(error)) {
	remove := func(err error) {
		if err != nil || len(u.remove.Mechanisms) == 0 {
			done(err)
			return
		}
		s.terms.Broker.ChangeSecurity(u.remove, func(err error) {
			if errors.Is(err, catalog.ErrUnknownUser) && s.terms.Broker.Catalog().Security.Users.At(u.remove.User) == nil {
				err = errNoSuchUser(u.remove.User)
			}
			done(err)
		})
	}
	if u.err != nil || len(u.put.Credentials) == 0 {
		remove(u.err)
		return
	}
	s.terms.Broker.ChangeSecurity(u.put, remove)
}

var describeClientQuotasAPI = api{
	key: 48, name: "DescribeClientQuotas", minVersion: 0, maxVersion: 1, flexible: 1,
	shape:    []field{list(text, fixed(1), text), fixed(1)},
	needs:    access.Needs{Cluster: catalog.OperationDescribeConfigs},
	ordering: reading,
	serve:    by((*Session).describeClientQuotas),
}

// describeClientQuotas tells that there are no quotas: Kafka's tools ask for them beside users.
func (s *Session) describeClientQuotas(c *call, r *kmsg.DescribeClientQuotasRequest) {
	answer := r.ResponseKind().(*kmsg.DescribeClientQuotasResponse)
	answer.ErrorCode, answer.ErrorMessage = c.refusal(c.check())
	answer.Entries = []kmsg.DescribeClientQuotasResponseEntry{}
	c.reply(answer)
}
