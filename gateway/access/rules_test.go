package access

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"troupe/partitions/catalog"
)

// ann returns a logged-in user, and s with that user added.
func ann(p *Policy, s *catalog.Security, host string) (*Identity, *catalog.Security) {
	next := *s
	next.Users = s.Users.With("ann", &catalog.User{Name: "ann", Since: 7})
	s = &next
	i := p.Begin(Peer{Host: host})
	i.user.Store(&login{name: "ann", since: 7})
	return i, s
}

// naive evaluates ACLs as Kafka's documentation describes, with a linear scan.
func naive(s *catalog.Security, user, host string, op catalog.Operation, of catalog.ResourceType, name string) bool {
	implied := map[catalog.Operation][]catalog.Operation{
		catalog.OperationDescribe:        {catalog.OperationRead, catalog.OperationWrite, catalog.OperationDelete, catalog.OperationAlter},
		catalog.OperationDescribeConfigs: {catalog.OperationAlterConfigs},
	}
	allowed := false
	for _, r := range s.Rules {
		applies := r.Resource == of && (r.Principal == "User:"+user || r.Principal == "User:*") && catalog.HostCovers(r.Host, host) &&
			(r.Pattern == catalog.PatternPrefixed && strings.HasPrefix(name, r.Name) || r.Pattern == catalog.PatternLiteral && (r.Name == name || r.Name == "*"))
		switch {
		case !applies:
		case r.Permission == catalog.PermissionDeny && (r.Operation == op || r.Operation == catalog.OperationAll):
			return false
		case r.Permission == catalog.PermissionAllow:
			allowed = allowed || r.Operation == op || r.Operation == catalog.OperationAll || slices.Contains(implied[op], r.Operation)
		}
	}
	return allowed
}

func pick[T any](r *rand.Rand, all ...T) T { return all[r.IntN(len(all))] }

// randomRule returns a random rule from a small vocabulary, so that many rules overlap.
func randomRule(r *rand.Rand) catalog.Rule {
	rule := catalog.Rule{
		Resource:   pick(r, catalog.ResourceTopic, catalog.ResourceTopic, catalog.ResourceGroup, catalog.ResourceTransactionalID),
		Pattern:    pick(r, catalog.PatternLiteral, catalog.PatternPrefixed),
		Name:       word(r),
		Principal:  pick(r, "User:ann", "User:ann", "User:bob", "User:*"),
		Host:       pick(r, "*", "*", "10.0.0.1", "10.0.0.2", "10.0.0.0/8", "10.9.9.9/8", "10.0.0.0/31", "10.0.0.2/31"),
		Operation:  catalog.Operation(2 + r.IntN(11)),
		Permission: pick(r, catalog.PermissionAllow, catalog.PermissionAllow, catalog.PermissionAllow, catalog.PermissionDeny),
	}
	if rule.Pattern == catalog.PatternLiteral && r.IntN(6) == 0 {
		rule.Name = "*"
	}
	return rule
}

func word(r *rand.Rand) string {
	b := make([]byte, 1+r.IntN(5))
	for i := range b {
		b[i] = "ab"[r.IntN(2)]
	}
	return string(b)
}

// TestRulesDecideAsNaively compares the index with a linear scan, for random rules.
func TestRulesDecideAsNaively(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 2))
	p, decided := &Policy{}, [2]int{}
	for range 3000 {
		s := &catalog.Security{}
		for range 1 + r.IntN(12) {
			s.Rules = append(s.Rules, randomRule(r))
		}
		slices.SortFunc(s.Rules, catalog.Rule.Compare)
		s.Rules = slices.Compact(s.Rules)
		i, s := ann(p, s, "10.0.0.1")
		some := map[catalog.Operation]bool{}
		for range 100 {
			op, of, name := catalog.Operation(3+r.IntN(10)), pick(r, catalog.ResourceTopic, catalog.ResourceGroup), word(r)
			want, got := naive(s, "ann", "10.0.0.1", op, of, name), i.May(s, op, of, name)
			if want != got {
				t.Fatalf("%v %v %q: %v, naively %v, by these rules:\n%v", op, of, name, got, want, s.Rules)
			}
			if got {
				decided[1]++
				some[op] = some[op] || of == catalog.ResourceTopic
			} else {
				decided[0]++
			}
		}
		for op, may := range some { // any order
			if may && !i.MaySome(s, op, catalog.ResourceTopic) {
				t.Fatalf("%v is allowed for some topic, and for none, by these rules:\n%v", op, s.Rules)
			}
		}
		for op := catalog.OperationRead; op <= catalog.OperationIdempotentWrite; op++ {
			names := []string{"\x00"}
			for _, rule := range s.Rules {
				names = append(names, rule.Name, rule.Name+"\x00")
			}
			want := slices.ContainsFunc(names, func(name string) bool { return naive(s, "ann", "10.0.0.1", op, catalog.ResourceTopic, name) })
			if got := i.MaySome(s, op, catalog.ResourceTopic); got != want {
				t.Fatalf("%v for some topic: %v, naively %v, by these rules:\n%v", op, got, want, s.Rules)
			}
		}
	}
	if decided[0] < 10_000 || decided[1] < 10_000 {
		t.Fatalf("%d denied, %d allowed: the rules are drawn badly", decided[0], decided[1])
	}
}

// A login's permissions end when the user is deleted, even if the user is recreated.
func TestUserIsGone(t *testing.T) {
	all := catalog.Rule{Resource: catalog.ResourceTopic, Pattern: catalog.PatternLiteral, Name: "*", Principal: "User:ann", Host: "*",
		Operation: catalog.OperationAll, Permission: catalog.PermissionAllow}
	i, s := ann(&Policy{Loopback: true}, &catalog.Security{Rules: []catalog.Rule{all}}, "10.0.0.1")
	may := func(s *catalog.Security) bool {
		return i.Admitted(s) && i.May(s, catalog.OperationRead, catalog.ResourceTopic, "orders")
	}
	gone := *s
	gone.Users = s.Users.Without("ann")
	again := addUser(&gone, 8, "ann", "right")
	noRules := *s
	noRules.Rules = nil
	if !may(s) || may(&gone) || may(again) || may(&noRules) || !may(s) {
		t.Errorf("with the user %v, without %v, with a later one %v, without rules %v", may(s), may(&gone), may(again), may(&noRules))
	}
	if anonymous := i.policy.Begin(Peer{}); anonymous.Admitted(s) || !anonymous.Admitted(&gone) || !anonymous.MayCluster(&gone, catalog.OperationAlter) {
		t.Error("loopback is open exactly while there are no users")
	}
	if certified := i.policy.Begin(Peer{Certificate: "ann"}); !certified.Admitted(&gone) || !certified.May(&gone, catalog.OperationRead, catalog.ResourceTopic, "orders") ||
		certified.May(&noRules, catalog.OperationRead, catalog.ResourceTopic, "orders") {
		t.Error("a certificate is a login of its own, held to rules")
	}
}

// manyRules returns 10,000 rules of several kinds, most of them for ann.
func manyRules() *catalog.Security {
	s := &catalog.Security{}
	for n := range 10_000 {
		r := catalog.Rule{Resource: catalog.ResourceTopic, Pattern: catalog.PatternLiteral, Name: fmt.Sprintf("team-%d.orders", n), Principal: "User:ann", Host: "*",
			Operation: catalog.OperationWrite, Permission: catalog.PermissionAllow}
		switch n % 4 {
		case 1:
			r.Pattern, r.Name = catalog.PatternPrefixed, fmt.Sprintf("team-%d.", n)
		case 2:
			r.Principal = "User:*"
		case 3:
			r.Host, r.Permission = "10.0.0.1", catalog.PermissionDeny
		}
		s.Rules = append(s.Rules, r)
	}
	slices.SortFunc(s.Rules, catalog.Rule.Compare)
	return s
}

// BenchmarkMay checks a different topic each time, with 10,000 rules.
func BenchmarkMay(b *testing.B) {
	i, s := ann(&Policy{}, manyRules(), "10.0.0.1")
	names := make([]string, 1024)
	for n := range names {
		names[n] = fmt.Sprintf("team-%d.orders", n*9)
	}
	b.ReportAllocs()
	for n := 0; b.Loop(); n++ {
		i.May(s, catalog.OperationWrite, catalog.ResourceTopic, names[n%len(names)])
	}
}

// BenchmarkNewRules measures the first request after a rule has changed, which rebuilds the index.
func BenchmarkNewRules(b *testing.B) {
	i, s := ann(&Policy{}, manyRules(), "10.0.0.1")
	for b.Loop() {
		next := *s
		i.May(&next, catalog.OperationWrite, catalog.ResourceTopic, "team-4.orders")
	}
}

// May does not allocate.
func TestMayAllocatesNothing(t *testing.T) {
	i, s := ann(&Policy{}, manyRules(), "10.0.0.1")
	if n := testing.AllocsPerRun(100, func() { i.May(s, catalog.OperationWrite, catalog.ResourceTopic, "team-4.orders") }); n != 0 {
		t.Errorf("%v allocations", n)
	}
}

// The command in an error can be run as shown, whatever the user's name.
func TestTheWayToARight(t *testing.T) {
	for _, c := range []struct{ user, group, want string }{
		{"ann", "billing", "`troupe acl allow ann read group:billing`"},
		{"", "billing", "has not logged in"},
		{"CN=Ann O'Hara,O=Example", "a b", "`troupe acl allow 'CN=Ann O'\\''Hara,O=Example' read 'group:a b'`"},
	} {
		if got := (&Denied{User: c.user, Operation: catalog.OperationRead, Resource: catalog.ResourceGroup, Name: c.group}).Error(); !strings.Contains(got, c.want) {
			t.Errorf("got %s, want %s", got, c.want)
		}
	}
}

// Granting a permission helps neither against a deny rule nor for a deleted user.
func TestWhyDenied(t *testing.T) {
	denial := catalog.Rule{
		Principal: "User:*", Host: "*", Permission: catalog.PermissionDeny, Operation: catalog.OperationWrite,
		Resource: catalog.ResourceTopic, Pattern: catalog.PatternLiteral, Name: "orders",
	}
	i, s := ann(&Policy{}, &catalog.Security{Rules: []catalog.Rule{denial}}, "10.0.0.1")
	for _, c := range []struct {
		in    *catalog.Security
		topic string
		want  string
	}{
		{s, "orders", "an ACL denies user \"ann\" write permission on topic \"orders\"; find it with `troupe acl list ann`"},
		{s, "offers", "`troupe acl allow ann write topic:offers`"},
		{&catalog.Security{}, "orders", "user \"ann\" was deleted"},
	} {
		if err := i.Require(c.in, catalog.OperationWrite, catalog.ResourceTopic, c.topic); err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%s: got %v, want %s", c.topic, err, c.want)
		}
	}
	needs := Needs{Cluster: catalog.OperationIdempotentWrite, OrSomeTopic: catalog.OperationWrite}
	if err := i.Check(s, needs); err == nil || !strings.Contains(err.Error(), "`troupe acl allow ann write topic:NAME`") {
		t.Errorf("who may write to no topic is told %v", err)
	}
}
