package catalog

import (
	"encoding/hex"
	"reflect"
	"testing"

	"troupe/partitions/queues"
)

func setIssuer(issuer string) AlterSettings {
	return AlterSettings{Scope: ScopeCluster, Set: settings{OIDCIssuer: issuer, OIDCAudience: "a, b"}}
}

func allowGroup(group, topic string) PutRules {
	c := allowRead("", topic)
	c.Rules[0].Principal = GroupPrincipal + group
	return c
}

func TestOIDCNeedsItsLevel(t *testing.T) {
	s := withTopics(t, OIDC-1)
	s.want(setIssuer("https://id.example"), ErrInvalidSetting)
	s.want(allowGroup("dev", "a"), ErrLevel)
	c := chooseDeadLetters("dead", "ann")
	c.ChosenBy = &Principal{User: "ann", Token: true}
	s.want(c, ErrLevel)
}

func TestOIDCSettings(t *testing.T) {
	s := withTopics(t, OIDC)
	for _, issuer := range []string{
		"", "id.example", "http://id.example", "http://localhost.example", "http://127.0.0.1.example", "https://",
		"http://localhost@id.example", "https://u:p@id.example", "https://id.example?a", "https://id.example/#a",
		"https://id.example/.well-known/openid-configuration",
	} {
		s.want(setIssuer(issuer), ErrInvalidSetting)
	}
	s.want(AlterSettings{Scope: ScopeCluster, Set: settings{OIDCIssuer: "https://id.example"}}, ErrInvalidSetting)
	s.want(AlterSettings{Scope: ScopeBroker, Name: "1", Set: setIssuer("https://id.example").Set}, ErrInvalidSetting)
	before := s.machine.State().Security
	for _, issuer := range []string{"http://localhost:8080/realms/a", "http://[::1]", "https://id.example/"} {
		s.want(setIssuer(issuer), nil)
	}
	want := OIDCSettings{Issuer: "https://id.example/", Audience: "a,b", UserClaim: "sub"}
	if got := restored(t, s.machine).Security; got.OIDC != want || !got.RequiresLogin() || before.OIDC.Enabled() {
		t.Errorf("got %+v, want %+v; the earlier state has %+v", got.OIDC, want, before.OIDC)
	}
	s.want(AlterSettings{Scope: ScopeCluster, Unset: []string{OIDCAudience}}, ErrInvalidSetting)
	s.want(AlterSettings{Scope: ScopeCluster, Unset: []string{OIDCAudience, OIDCIssuer}}, nil)
	if s.machine.State().Security.RequiresLogin() {
		t.Error("a login is still required")
	}
}

func TestOIDCClaimsOfMachineTokens(t *testing.T) {
	for _, name := range []string{OIDCAudienceClaim, OIDCFallbackUserClaim} {
		withTopics(t, Interoperability-1).want(AlterSettings{Scope: ScopeCluster, Set: settings{name: "azp"}}, ErrInvalidSetting)
	}
	s, c := withTopics(t, Interoperability), setIssuer("https://id.example")
	s.want(AlterSettings{Scope: ScopeCluster, Set: settings{OIDCAudienceClaim: "iss"}}, ErrInvalidSetting)
	c.Set[OIDCAudienceClaim], c.Set[OIDCFallbackUserClaim] = "client_id", "azp"
	s.want(c, nil)
	if got := restored(t, s.machine).Security.OIDC; got.AudienceClaim != "client_id" || got.FallbackUserClaim != "azp" {
		t.Errorf("got %+v", got)
	}
}

func TestGroupACLsOnlyAllow(t *testing.T) {
	s := withTopics(t, OIDC)
	deny := allowGroup("dev", "a")
	deny.Rules[0].Permission = PermissionDeny
	for _, c := range []PutRules{deny, allowGroup("*", "a"), allowGroup("", "a"), allowGroup("a\nb", "a")} {
		s.want(c, ErrInvalidRule)
	}
	s.want(allowGroup("/sales/east coast", "a"), nil)
	restored(t, s.machine)
}

func TestShortPrincipals(t *testing.T) {
	for full, short := range map[string]string{
		"User:ann": "ann", "User:*": "*", "User:User:a": "User:a", "Group:dev": "Group:dev",
		"User:Group:dev": "User:Group:dev", "User:User:Group:dev": "User:User:Group:dev",
	} {
		if ShortPrincipal(full) != short || FullPrincipal(short) != full {
			t.Errorf("%s is short for %s, but got %s and %s", short, full, ShortPrincipal(full), FullPrincipal(short))
		}
	}
}

func TestDeadLetterUserWithAToken(t *testing.T) {
	s := withTopics(t, OIDC)
	c := chooseDeadLetters("dead", "ann")
	c.ChosenBy = &Principal{User: "ann", Host: "h", Token: true, Groups: "a\nb"}
	if got, want := hex.EncodeToString(c.ChosenBy.encode(nil)), "03616e6e"+"0168"+"02"+"03610a62"; got != want {
		t.Errorf("the principal is %s, want %s", got, want)
	}
	s.want(setIssuer("https://id.example"), nil)
	s.want(allowGroup("b", "a"), nil)
	s.want(allowGroup("c", "b"), nil)
	s.want(c, nil)
	if got := restored(t, s.machine).DeadLetterUsers.At("q"); !reflect.DeepEqual(got, c.ChosenBy) {
		t.Errorf("restored %+v", got)
	}
	s.want(open("q", 17), queues.ErrInvalid)
	s.want(open("q", 16), nil)

	s.want(allowGroup("a", "b"), nil)
	s.want(AlterSettings{Scope: ScopeCluster, Unset: []string{OIDCAudience, OIDCIssuer}}, nil)
	s.want(open("q", 17), queues.ErrInvalid) // as for a deleted user
}
