package actors

import (
	"errors"
	"strings"
	"testing"

	"troupe/actors/admin"

	"troupe/partitions/catalog"
)

func testUser(name string) catalog.PutCredentials {
	return catalog.PutCredentials{User: name, Credentials: []catalog.Credential{{
		Mechanism: catalog.ScramSHA256, Salt: make([]byte, 16), StoredKey: make([]byte, 32), ServerKey: make([]byte, 32), Iterations: catalog.MinIterations,
	}}}
}

// Copying a user fails, naming the broker to upgrade, until all brokers support that. Every broker
// learns of a new user, including one that was down.
func TestUsersAreKnownToEveryBroker(t *testing.T) {
	c := newMixedCluster(t, Limits{}, catalog.NewestLevel, catalog.NewestLevel, catalog.SafeDefaults-1)
	change := func(b *testBroker, command catalog.SecurityCommand) error {
		t.Helper()
		var results []error
		admin.New(b.node.Router()).ChangeSecurity(command, func(err error) { results = append(results, err) })
		c.until("an answer", func() bool { return len(results) > 0 })
		return results[0]
	}
	err := change(c.brokers[0], catalog.CopyUser{Source: 1, User: "ann", Credentials: testUser("ann").Credentials})
	if !errors.Is(err, catalog.ErrLevel) || !strings.Contains(err.Error(), "first upgrade these brokers, or decommission those that are lost: broker 0000000000000003 (broker-3:1), which runs an older version") {
		t.Fatalf("while a broker is too old: %v", err)
	}
	if err := change(c.brokers[1], testUser("*")); !errors.Is(err, catalog.ErrInvalidUser) {
		t.Errorf("a name that is none: %v", err)
	}
	c.brokers[2].kill()
	for _, b := range c.brokers[:2] { // a leader and a follower
		if err := change(b, testUser("ann")); err != nil {
			t.Fatal(err)
		}
		if b.node.Router().Catalog().Security.Users.At("ann") == nil {
			t.Error("the broker that answered does not show it")
		}
	}
	c.brokers[2].start()
	c.until("that all know her", func() bool {
		known := 0
		for _, b := range c.brokers {
			if b.node.Router().Catalog().Security.Users.At("ann") != nil {
				known++
			}
		}
		return known == 3
	})
	if err := change(c.brokers[2], catalog.DeleteCredentials{User: "bob"}); !errors.Is(err, catalog.ErrUnknownUser) {
		t.Errorf("an unknown user, asked of another broker: %v", err)
	}
}

func TestRevocationAndDeletingTheLastUserReachEveryBroker(t *testing.T) {
	c := newCluster(t, 3, Limits{})
	change := func(b *testBroker, command catalog.SecurityCommand) {
		t.Helper()
		var results []error
		admin.New(b.node.Router()).ChangeSecurity(command, func(err error) { results = append(results, err) })
		c.until("a response", func() bool { return len(results) > 0 })
		if err := results[0]; err != nil {
			t.Fatalf("%v: %v", command, err)
		}
	}
	first := c.brokers[0]
	revoke := catalog.RevokeCertificates{Revocations: []catalog.Revocation{{Serial: "0A"}}}
	change(first, testUser("ann"))
	change(first, testUser("ben"))
	change(first, catalog.DeleteCredentials{User: "ben"})
	c.brokers[2].kill()
	change(first, catalog.DeleteCredentials{User: "ann"})
	change(first, revoke)
	c.brokers[2].start()
	for _, b := range c.brokers {
		c.until("both changes on every broker", func() bool {
			s := b.node.Router().Catalog().Security
			return len(s.Revocations) == 1 && s.Users.Len() == 0 && s.RequiresLogin()
		})
	}
}

func TestSecurityChangeIsVisibleOnCompletion(t *testing.T) {
	c := newMixedCluster(t, Limits{}, catalog.NewestLevel, catalog.NewestLevel, catalog.NewestLevel)
	for i, name := range []string{"ann", "ben", "cat"} {
		router, done := c.brokers[i].node.Router(), false
		admin.New(router).ChangeSecurity(testUser(name), func(err error) {
			done = true
			if err != nil || router.Catalog().Security.Users.At(name) == nil {
				t.Errorf("broker %d completed with %v, and its catalog lacks the user", i, err)
			}
		})
		c.until("a response", func() bool { return done })
	}
}
