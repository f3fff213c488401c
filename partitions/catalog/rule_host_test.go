package catalog

import (
	"slices"
	"testing"
)

func TestSubnetRules(t *testing.T) {
	rules := func(host string) []Rule {
		return []Rule{{ResourceTopic, PatternLiteral, "t", "User:*", CanonicalHost(host), OperationRead, PermissionDeny, ""}}
	}
	s := booted(t)
	s.want(Raise{Level: CoordinatorSettings - 1}, nil)
	s.want(PutRules{rules("10.0.0.0/8")}, ErrLevel)
	s.want(DeleteRules{rules("10.0.0.0/8")}, ErrLevel)
	s.want(Raise{Level: CoordinatorSettings}, nil)
	for _, host := range []string{
		"/", "*/8", "10.0.0.0/", "10/8", "10.0.0.0/33", "10.0.0.0/-1", "::/129", "fe80::%eth0/64",
		"::ffff:10.0.0.0/104", "localhost", "localhost/8",
	} {
		s.want(PutRules{rules(host)}, ErrInvalidRule)
	}
	for _, host := range []string{"10.0.0.0/8", "10.1.2.3/8", "2001:0DB8:0::/32", "2001:db8::/32"} {
		s.want(PutRules{rules(host)}, nil)
	}
	s.want(DeleteRules{rules("10.0.0.0/8")}, nil)
	want := slices.Concat(rules("10.1.2.3/8"), rules("2001:db8::/32"))
	if got := restored(t, s.machine).Security.Rules; !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}

func TestHostCovers(t *testing.T) {
	hosts := []string{"*", "0.0.0.0/0", "10.0.0.0/23", "10.0.0.1", "10.0.0.1/32", "10.0.1.9/23", "::/0", "fe80::/10"}
	var index HostIndex
	for _, host := range slices.Concat(hosts, hosts) {
		index.Add(host)
	}
	inside := []string{"*", "0.0.0.0/0", "10.0.0.0/23", "10.0.1.9/23"}
	for other, want := range map[string][]string{
		"10.0.0.1": hosts[:6], "10.0.0.0": inside, "10.0.1.255": inside, "::ffff:10.0.0.2": inside,
		"10.0.2.0": hosts[:2], "9.255.255.255": hosts[:2], "10.0.1.0/24": inside, "10.0.0.0/22": hosts[:2],
		"::1": {"*", "::/0"}, "fe80::1%eth0": {"*", "::/0", "fe80::/10"}, "": {"*"}, "pipe": {"*"},
	} {
		got := slices.DeleteFunc(slices.Clone(hosts), func(h string) bool { return !HostCovers(h, other) })
		found := slices.DeleteFunc(index.AppendCovering(nil, other), func(h string) bool { return !slices.Contains(hosts, h) })
		if slices.Sort(found); !slices.Equal(got, want) || !slices.Equal(found, want) {
			t.Errorf("%q is covered by %q, and the index finds %q; want %q", other, got, found, want)
		}
	}
}

func TestHostSpelling(t *testing.T) {
	rules := func(spelling string) []Rule {
		return []Rule{{ResourceTopic, PatternLiteral, "t", "User:*", "::1", OperationRead, PermissionDeny, spelling}}
	}
	if got := string(appendRules(nil, rules("::01"))); got != "\x01\x02\x03\x01t\x06User:*\x03::1\x03\x82\x04::01" {
		t.Errorf("encoded as %q", got)
	}
	s := booted(t)
	s.want(Raise{Level: SafeDeletion - 1}, nil)
	s.want(PutRules{rules("")}, nil)
	s.want(PutRules{rules("::01")}, ErrLevel)
	s.want(Raise{Level: SafeDeletion}, nil)
	s.want(PutRules{rules("::02")}, ErrInvalidRule)
	s.want(PutRules{rules("::01")}, nil)
	if got := restored(t, s.machine).Security.Rules; !slices.Equal(got, rules("::01")) {
		t.Errorf("got %#v", got)
	}
	s.want(DeleteRules{rules("")}, nil)
	if got := s.machine.State().Security.Rules; got != nil {
		t.Errorf("%v is left", got)
	}
}
