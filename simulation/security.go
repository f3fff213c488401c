package simulation

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"troupe/gateway/access"
	"troupe/partitions/catalog"
	"troupe/partitions/id"
	"troupe/simulation/internal/engine"
	"troupe/simulation/oracle"
)

// securityAdmin creates and deletes users and ACLs through random brokers, under load and faults.
// In the end, every broker must have applied every acknowledged change. Without faults, a deletion
// must take effect on all open connections within effectiveWithin.
type securityAdmin struct {
	world    *World
	random   *rand.Rand
	instance *engine.Life
	grants   []*grant
	tested   bool // the final test of deletions has finished
}

// effectiveWithin is how long an acknowledged deletion may take to reach a broker.
const effectiveWithin = time.Second

// grant is a user or an ACL, with the commands that create and delete it and a test for its
// presence.
type grant struct {
	put, remove catalog.SecurityCommand
	in          func(*catalog.Security) bool
	there       bool // its creation was acknowledged
	ending      bool // its deletion was requested
	gone        bool // its deletion was acknowledged
}

func newSecurityAdmin(w *World) *securityAdmin {
	return &securityAdmin{world: w, random: w.streams.Named("users and rules"), instance: &engine.Life{}}
}

// Start periodically creates or deletes a grant until the load ends.
func (a *securityAdmin) Start() {
	a.world.scheduler.At(a.instance, time.Duration(engine.Between(a.random, 200, 2500))*time.Millisecond, func() {
		if !a.world.load {
			return
		}
		if a.world.plan.Turn("security") {
			a.act()
		}
		a.Start()
	})
}

func (a *securityAdmin) act() {
	s := a.world.operator.catalog()
	existing := slices.DeleteFunc(slices.Clone(a.grants), func(g *grant) bool {
		if a.world.long != nil && s != nil { // those with a lost response would pile up
			return g.gone || !g.in(s.Security)
		}
		return !g.there || g.ending
	})
	if len(existing) > 0 && engine.Chance(a.random, 50) {
		g := existing[a.random.IntN(len(existing))]
		g.ending = true
		a.change(g.remove, func(err error) { g.gone = g.gone || err == nil })
		return
	}
	name := fmt.Sprintf("user-%d", len(a.grants))
	g := userGrant(name, make([]byte, catalog.ScramSHA256.KeyBytes()))
	if engine.Chance(a.random, 50) {
		g = ruleGrant(name)
	}
	a.grants = append(a.grants, g)
	a.change(g.put, func(err error) { g.there = err == nil })
}

// userGrant returns a user with the given salted password.
func userGrant(name string, salted []byte) *grant {
	c, err := access.NewCredential(catalog.ScramSHA256, guestSalt, salted, catalog.MinIterations)
	panicOnError(err)
	return &grant{
		put: catalog.PutCredentials{User: name, Credentials: []catalog.Credential{c}}, remove: catalog.DeleteCredentials{User: name},
		in: func(s *catalog.Security) bool { return s.Users.At(name) != nil },
	}
}

// ruleGrant returns an ACL that lets a user read guestTopic.
func ruleGrant(name string) *grant {
	rules := []catalog.Rule{{
		Resource: catalog.ResourceTopic, Pattern: catalog.PatternLiteral, Name: guestTopic, Principal: catalog.UserPrincipal + name, Host: "*",
		Operation: catalog.OperationRead, Permission: catalog.PermissionAllow,
	}}
	return &grant{
		put: catalog.PutRules{Rules: rules}, remove: catalog.DeleteRules{Rules: rules},
		in: func(s *catalog.Security) bool { return slices.Contains(s.Rules, rules[0]) },
	}
}

// change sends a command to a random broker, and returns that broker or nil. The response may never come.
func (a *securityAdmin) change(c catalog.SecurityCommand, done func(error)) *Broker {
	up := a.reachable()
	if len(up) == 0 {
		return nil
	}
	b := up[a.random.IntN(len(up))]
	b.router().ChangeSecurity(c, done)
	return b
}

// reachable lists the brokers that are up and not permanently isolated.
func (a *securityAdmin) reachable() []*Broker {
	return slices.DeleteFunc(slices.Clone(a.world.cluster.brokers), func(b *Broker) bool { return !b.Up() || b.dark })
}

// everywhere reports whether every reachable broker has applied all acknowledged changes.
func (a *securityAdmin) everywhere() bool {
	for _, b := range a.reachable() {
		s := b.node.Router().Catalog().Security
		for _, g := range a.grants {
			if g.there && !g.ending && !g.in(s) || g.gone && g.in(s) {
				return false
			}
		}
	}
	return true
}

// describe lists the changes that brokers have not applied, for a violation report.
func (a *securityAdmin) describe() (s string) {
	for _, b := range a.reachable() {
		now := b.node.Router().Catalog()
		for _, g := range a.grants {
			if g.there && !g.ending && !g.in(now.Security) || g.gone && g.in(now.Security) {
				s += fmt.Sprintf("; %s, at catalog version %d, has not applied the change to %v",
					b.name, now.Version, g.put)
			}
		}
	}
	return s
}

// The topic and password of the users in the final test.
const (
	guestTopic    = "guests"
	guestPassword = "open sesame"
)

var guestSalt = []byte("salt of sixteen.")

// guest is a user that is logged in at a broker, and is authorized against that broker's catalog.
type guest struct {
	broker   *Broker
	identity *access.Identity
	user     string
}

func (g guest) may(s *catalog.Security) bool {
	return g.identity.May(s, catalog.OperationRead, catalog.ResourceTopic, guestTopic)
}

// Test logs two users in at every broker, and then deletes one user and the other's ACL. Soon
// after, neither may have access on its existing connections.
func (a *securityAdmin) Test() {
	salted := access.SaltedPassword(catalog.ScramSHA256, guestPassword, guestSalt, catalog.MinIterations)
	deleted, ruled := userGrant("deleted", salted), ruleGrant("ruled")
	all := []*grant{deleted, ruleGrant("deleted"), userGrant("ruled", salted), ruled}
	a.grants = append(a.grants, all...)
	a.each(all, func(g *grant) catalog.SecurityCommand { return g.put }, func(g *grant) { g.there = true }, func() {
		a.when(a.everywhere, func() {
			guests := a.logIn("deleted", "ruled")
			deleted.ending, ruled.ending = true, true
			a.each([]*grant{deleted, ruled}, func(g *grant) catalog.SecurityCommand { return g.remove }, func(g *grant) { g.gone = true }, func() {
				a.world.scheduler.At(a.instance, effectiveWithin, func() { a.examine(guests) })
			})
		})
	})
}

// each runs a command for each grant in turn. It retries after an error, or if the broker stops before it responds, as one
// does that leaves the cluster.
func (a *securityAdmin) each(grants []*grant, command func(*grant) catalog.SecurityCommand, done func(*grant), then func()) {
	if len(grants) == 0 {
		then()
		return
	}
	retry, responded := func() { a.each(grants, command, done, then) }, false
	b := a.change(command(grants[0]), func(err error) {
		responded = true
		if err != nil && !errors.Is(err, catalog.ErrUnknownUser) { // an earlier attempt succeeded, but its response was lost
			a.world.scheduler.At(a.instance, pollInterval, retry)
			return
		}
		done(grants[0])
		a.each(grants[1:], command, done, then)
	})
	if b == nil {
		return
	}
	node := b.node
	a.when(func() bool { return responded || !b.Up() || b.node != node }, func() {
		if !responded {
			retry()
		}
	})
}

// when calls then once cond returns true.
func (a *securityAdmin) when(cond func() bool, then func()) {
	if cond() {
		then()
		return
	}
	a.world.scheduler.At(a.instance, pollInterval, func() { a.when(cond, then) })
}

func (a *securityAdmin) logIn(users ...string) (all []guest) {
	for _, b := range a.reachable() {
		s := b.node.Router().Catalog().Security
		for _, name := range users {
			g := guest{broker: b, identity: (&access.Policy{}).Begin(access.Peer{Encrypted: true}), user: name}
			if _, failed := g.identity.Login(s, a.world.scheduler.Now(), "PLAIN", []byte("\x00"+name+"\x00"+guestPassword)); failed != nil || !g.may(s) {
				a.world.violate(oracle.NewViolation("rights-missing",
					"user %s was created, but %s does not authorize that user to read: %v", name, b.name, failed))
			}
			all = append(all, g)
		}
	}
	return all
}

func (a *securityAdmin) examine(guests []guest) {
	for _, g := range guests {
		if now := g.broker.node.Router().Catalog(); g.broker.Up() && g.may(now.Security) {
			a.world.violate(oracle.NewViolation("rights-outlive-deletion",
				"user %q can still read %v after being deleted, on a connection to %s (catalog version %d)",
				g.user, effectiveWithin, g.broker.name, id.Offset(now.Version)))
		}
	}
	a.tested = true
}
