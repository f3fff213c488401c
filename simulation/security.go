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
	"troupe/simulation/oracle"
)

// securityAdmin makes and deletes users and rules under load and faults, through any broker. What was acknowledged must be so on every broker in
// the end; and without faults, what is deleted then has no effect any more, on any open connection, after effectiveWithin.
type securityAdmin struct {
	world  *World
	random *rand.Rand
	life   *Life
	grants []*grant
	tested bool // the deletions without faults had their effect
}

// effectiveWithin is how long after its acknowledgement a deletion may still be unknown to a broker.
const effectiveWithin = time.Second

// grant is a user or a rule: what makes it, what deletes it, and whether a state has it.
type grant struct {
	put, remove catalog.SecurityCommand
	in          func(*catalog.Security) bool
	there       bool // making it was acknowledged
	ending      bool // somebody has begun to delete it
	gone        bool // that was acknowledged
}

func newSecurityAdmin(w *World) *securityAdmin {
	return &securityAdmin{world: w, random: w.streams.Named("users and rules"), life: &Life{}}
}

// Start makes or deletes something now and then, for as long as there is load.
func (a *securityAdmin) Start() {
	a.world.scheduler.At(a.life, time.Duration(between(a.random, 200, 2500))*time.Millisecond, func() {
		if !a.world.load {
			return
		}
		if a.world.plan.turn("security") {
			a.act()
		}
		a.Start()
	})
}

func (a *securityAdmin) act() {
	standing := slices.DeleteFunc(slices.Clone(a.grants), func(g *grant) bool { return !g.there || g.ending })
	if len(standing) > 0 && chance(a.random, 50) {
		g := standing[a.random.IntN(len(standing))]
		g.ending = true
		a.change(g.remove, func(err error) { g.gone = err == nil })
		return
	}
	name := fmt.Sprintf("user-%d", len(a.grants))
	g := userGrant(name, make([]byte, catalog.ScramSHA256.KeyBytes()))
	if chance(a.random, 50) {
		g = ruleGrant(name)
	}
	a.grants = append(a.grants, g)
	a.change(g.put, func(err error) { g.there = err == nil })
}

// userGrant is a user whose salted password is given.
func userGrant(name string, salted []byte) *grant {
	c, err := access.NewCredential(catalog.ScramSHA256, guestSalt, salted, catalog.MinIterations)
	demand(err)
	return &grant{
		put: catalog.PutCredentials{User: name, Credentials: []catalog.Credential{c}}, remove: catalog.DeleteCredentials{User: name},
		in: func(s *catalog.Security) bool { return s.Users.At(name) != nil },
	}
}

// ruleGrant is a rule that lets a user read guestTopic.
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

// change asks some broker. The answer may never come.
func (a *securityAdmin) change(c catalog.SecurityCommand, done func(error)) {
	if up := a.reachable(); len(up) > 0 {
		up[a.random.IntN(len(up))].node.Router().ChangeSecurity(c, done)
	}
}

// reachable lists the brokers that are up and not cut off for ever.
func (a *securityAdmin) reachable() []*Broker {
	return slices.DeleteFunc(slices.Clone(a.world.cluster.brokers), func(b *Broker) bool { return !b.Up() || b.dark })
}

// everywhere tells whether each broker that can be reached shows what was acknowledged.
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

// describe says for a report which broker does not show what.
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

// What the users of the last test have.
const (
	guestTopic    = "guests"
	guestPassword = "open sesame"
)

var guestSalt = []byte("salt of sixteen.")

// guest is a user with a connection to a broker: to the one whose catalog it is shown.
type guest struct {
	broker   *Broker
	identity *access.Identity
	user     string
}

func (g guest) may(s *catalog.Security) bool {
	return g.identity.May(s, catalog.OperationRead, catalog.ResourceTopic, guestTopic)
}

// Test has two users log in at every broker. Then one is deleted, and the rule about the other: neither may do anything soon after, on the
// connections that they have. A cluster whose feature level a lost broker holds back has no users.
func (a *securityAdmin) Test() {
	if a.world.operator.catalog().Level < catalog.Access {
		a.tested = true
		return
	}
	salted := access.SaltedPassword(catalog.ScramSHA256, guestPassword, guestSalt, catalog.MinIterations)
	deleted, ruled := userGrant("deleted", salted), ruleGrant("ruled")
	all := []*grant{deleted, ruleGrant("deleted"), userGrant("ruled", salted), ruled}
	a.grants = append(a.grants, all...)
	a.each(all, func(g *grant) catalog.SecurityCommand { return g.put }, func(g *grant) { g.there = true }, func() {
		a.when(a.everywhere, func() {
			guests := a.logIn("deleted", "ruled")
			deleted.ending, ruled.ending = true, true
			a.each([]*grant{deleted, ruled}, func(g *grant) catalog.SecurityCommand { return g.remove }, func(g *grant) { g.gone = true }, func() {
				a.world.scheduler.At(a.life, effectiveWithin, func() { a.examine(guests) })
			})
		})
	})
}

// each has commands carried out one after the other, and asks again where a broker could not.
func (a *securityAdmin) each(grants []*grant, command func(*grant) catalog.SecurityCommand, done func(*grant), then func()) {
	if len(grants) == 0 {
		then()
		return
	}
	a.change(command(grants[0]), func(err error) {
		if err != nil && !errors.Is(err, catalog.ErrUnknownUser) { // an answer was lost before
			a.world.scheduler.At(a.life, lookEvery, func() { a.each(grants, command, done, then) })
			return
		}
		done(grants[0])
		a.each(grants[1:], command, done, then)
	})
}

// when waits until something is so.
func (a *securityAdmin) when(so func() bool, then func()) {
	if so() {
		then()
		return
	}
	a.world.scheduler.At(a.life, lookEvery, func() { a.when(so, then) })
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
