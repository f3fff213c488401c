package catalog

import (
	"bytes"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"testing"

	"troupe/partitions/id"

	"github.com/google/go-cmp/cmp"
)

// secured returns a cluster at the feature level of users and ACLs.
func secured(t *testing.T) *story {
	s := booted(t)
	s.want(Raise{Level: Access}, nil)
	return s
}

// credential returns a valid credential that is distinguished by a letter.
func credential(m Mechanism, letter string) Credential {
	return Credential{
		Mechanism: m, Salt: []byte(strings.Repeat(letter, 8)), StoredKey: Key(strings.Repeat(letter, m.KeyBytes())),
		ServerKey: Key(strings.Repeat(strings.ToUpper(letter), m.KeyBytes())), Iterations: MinIterations,
	}
}

func allow(principal string, o Operation, topic string) Rule {
	return Rule{
		Resource: ResourceTopic, Pattern: PatternLiteral, Name: topic, Principal: UserPrincipal + principal, Host: "*",
		Operation: o, Permission: PermissionAllow,
	}
}

func TestUsersComeAndGo(t *testing.T) {
	s := secured(t)
	users := func(want map[string]*User) {
		t.Helper()
		have := map[string]*User{}
		for name, u := range s.machine.State().Security.Users.All() {
			have[name] = u
		}
		if d := cmp.Diff(want, have); d != "" {
			t.Fatalf("users (-want +got):\n%s", d)
		}
	}
	short, long, other := credential(ScramSHA256, "a"), credential(ScramSHA512, "b"), credential(ScramSHA256, "c")
	s.want(PutCredentials{User: "ann", Credentials: []Credential{long}}, nil)
	s.want(PutCredentials{User: "ann", Credentials: []Credential{short}}, nil)
	users(map[string]*User{"ann": {Name: "ann", Since: 2, Credentials: []Credential{short, long}}})
	before := s.machine.State().Security
	s.want(PutCredentials{User: "ann", Credentials: []Credential{other}}, nil)
	users(map[string]*User{"ann": {Name: "ann", Since: 2, Credentials: []Credential{other, long}}})
	if c, _ := before.Users.At("ann").Credential(ScramSHA256); string(c.Salt) != string(short.Salt) {
		t.Fatal("a security that was handed out changed")
	}
	s.want(DeleteCredentials{User: "ann", Mechanisms: []Mechanism{ScramSHA512}}, nil)
	s.want(DeleteCredentials{User: "ann", Mechanisms: []Mechanism{ScramSHA512}}, ErrUnknownUser)
	users(map[string]*User{"ann": {Name: "ann", Since: 2, Credentials: []Credential{other}}})
	s.want(DeleteCredentials{User: "ann", Mechanisms: []Mechanism{ScramSHA256}}, nil) // the user's last
	users(map[string]*User{})
	s.want(DeleteCredentials{User: "ann"}, ErrUnknownUser)
	s.want(PutCredentials{User: "ann", Credentials: []Credential{short, long}}, nil)
	users(map[string]*User{"ann": {Name: "ann", Since: 9, Credentials: []Credential{short, long}}})
	s.want(DeleteCredentials{User: "ann"}, nil)
	users(map[string]*User{})
}

func TestRulesComeAndGo(t *testing.T) {
	s := secured(t)
	read, write, all := allow("ann", OperationRead, "a"), allow("ann", OperationWrite, "a"), allow("*", OperationRead, "b")
	s.want(PutRules{Rules: []Rule{all, write, write}}, nil)
	s.want(PutRules{Rules: []Rule{read}}, nil)
	rules := s.machine.State().Security
	if d := cmp.Diff([]Rule{read, write, all}, rules.Rules); d != "" {
		t.Fatalf("rules (-want +got):\n%s", d)
	}
	s.want(PutRules{Rules: []Rule{all}}, nil)
	s.want(DeleteRules{Rules: []Rule{allow("bob", OperationRead, "a")}}, nil)
	s.want(topic("a", 1), nil)
	s.want(PutCredentials{User: "*"}, ErrInvalidUser)
	if s.machine.State().Security != rules {
		t.Fatal("nothing changed, and the security is another one")
	}
	s.want(DeleteRules{Rules: []Rule{all, read}}, nil)
	if d := cmp.Diff([]Rule{write}, s.machine.State().Security.Rules); d != "" || len(rules.Rules) != 3 {
		t.Fatalf("rules (-want +got):\n%s", d)
	}
}

func TestSecurityRefuses(t *testing.T) {
	s := secured(t)
	user := func(name string, all ...Credential) PutCredentials {
		return PutCredentials{User: name, Credentials: all}
	}
	good := credential(ScramSHA256, "a")
	bent := func(bend func(*Credential)) PutCredentials { c := good; bend(&c); return user("ann", c) }
	rule := func(bend func(*Rule)) PutRules {
		r := allow("ann", OperationRead, "a")
		bend(&r)
		return PutRules{Rules: []Rule{r}}
	}
	before := s.machine.State().Security
	for _, c := range []struct {
		command SecurityCommand
		err     error
	}{
		{user("", good), ErrInvalidUser},
		{user("*", good), ErrInvalidUser},
		{user(Operator, good), ErrInvalidUser},
		{user(" ann", good), ErrInvalidUser},
		{user("a\nb", good), ErrInvalidUser},
		{user("\xff", good), ErrInvalidUser},
		{user(strings.Repeat("a", MaxUserBytes+1), good), ErrInvalidUser},
		{DeleteCredentials{User: Operator}, ErrInvalidUser},
		{DeleteCredentials{User: "ann", Mechanisms: []Mechanism{3}}, ErrInvalidCredential},
		{user("ann"), ErrInvalidCredential},
		{user("ann", good, good), ErrInvalidCredential},
		{bent(func(c *Credential) { c.Mechanism = ScramSHA512 }), ErrInvalidCredential},
		{bent(func(c *Credential) { c.Mechanism = 0 }), ErrInvalidCredential},
		{bent(func(c *Credential) { c.ServerKey = nil }), ErrInvalidCredential},
		{bent(func(c *Credential) { c.Salt = c.Salt[1:] }), ErrInvalidCredential},
		{bent(func(c *Credential) { c.Iterations = MinIterations - 1 }), ErrInvalidCredential},
		{bent(func(c *Credential) { c.Iterations = MaxIterations + 1 }), ErrInvalidCredential},
		{rule(func(r *Rule) { r.Resource = 6 }), ErrInvalidRule},
		{rule(func(r *Rule) { r.Resource = 1 }), ErrInvalidRule},
		{rule(func(r *Rule) { r.Pattern = 2 }), ErrInvalidRule},
		{rule(func(r *Rule) { r.Operation = 13 }), ErrInvalidRule},
		{rule(func(r *Rule) { r.Permission = 1 }), ErrInvalidRule},
		{rule(func(r *Rule) { r.Name = "" }), ErrInvalidRule},
		{rule(func(r *Rule) { r.Resource = ResourceCluster }), ErrInvalidRule},
		{rule(func(r *Rule) { r.Principal = "ann" }), ErrInvalidRule},
		{rule(func(r *Rule) { r.Principal = "User:" }), ErrInvalidRule},
		{rule(func(r *Rule) { r.Principal = "User:" + Operator }), ErrInvalidRule},
		{rule(func(r *Rule) { r.Host = "" }), ErrInvalidRule},
		{rule(func(r *Rule) { r.Host = "example.com" }), ErrInvalidRule},
		{PutRules{}, ErrInvalidRule},
		{PutRules{Rules: make([]Rule, MaxRulesAtOnce+1)}, ErrInvalidRule},
		{DeleteRules{}, ErrInvalidRule},
	} {
		s.want(c.command, c.err)
		if err := c.command.Validate(); !errors.Is(err, c.err) {
			t.Errorf("%v: Validate says %v", c.command, err)
		}
	}
	s.want(rule(func(r *Rule) { r.Principal, r.Host = "User:*", "2001:db8::1" }), nil)
	s.want(rule(func(r *Rule) { r.Resource, r.Name = ResourceCluster, ClusterName }), nil)
	if before.Rules != nil || before.Users.Len() != 0 {
		t.Fatal("a security that was handed out changed")
	}
}

// Users and ACLs need their feature level, because an earlier release would stop at them.
func TestSecurityWaitsForItsLevel(t *testing.T) {
	s := booted(t)
	s.want(Raise{Level: Access - 1}, nil)
	put := PutCredentials{User: "ann", Credentials: []Credential{credential(ScramSHA256, "a")}}
	for _, c := range []Command{put, DeleteCredentials{User: "ann"}, PutRules{Rules: []Rule{allow("ann", OperationRead, "a")}}, DeleteRules{}} {
		s.want(c, ErrLevel)
	}
	if b := s.machine.Snapshot(); b[0] != snapshotFormatLevel || NewStateMachineAtLevel(Access-1).Restore(b) != nil {
		t.Fatal("a program that knows the level before cannot read the snapshot")
	}
	s.want(Raise{Level: Access}, nil)
	s.want(put, nil)
}

func TestSecurityIsBounded(t *testing.T) {
	s := secured(t)
	full := &Security{}
	for i := range MaxUsers {
		name := fmt.Sprint("u", i)
		full.Users = full.Users.With(name, &User{Name: name, Credentials: []Credential{credential(ScramSHA256, "a")}})
	}
	for i := range MaxRules - 1 {
		full.Rules = append(full.Rules, allow("ann", OperationRead, fmt.Sprintf("a%05d", i)))
	}
	s.machine.state.Security = full
	s.want(PutCredentials{User: "ann", Credentials: []Credential{credential(ScramSHA256, "a")}}, ErrTooManyUsers)
	s.want(PutCredentials{User: "u1", Credentials: []Credential{credential(ScramSHA512, "a")}}, nil)
	s.want(PutRules{Rules: []Rule{allow("ann", OperationRead, "b"), allow("ann", OperationRead, "c")}}, ErrTooManyRules)
	s.want(PutRules{Rules: []Rule{allow("ann", OperationRead, "b"), allow("ann", OperationRead, "a00001")}}, nil)
}

// goldenSnapshotAccess is a catalog without user topics at feature level 3, with a user and two
// ACLs.
const goldenSnapshotAccess = "0708c1000000000000000000000000000000" + // format, version 4, cluster, epoch
	"03" + "100202" + // level; next topic 16, replica 2, producer 1
	"01" + "01095f5f636174616c6f67" + "ce0f" + "00" + "00" + "01" + "01010700000000000000" + // __catalog, made at no level
	"01010700000000000000" + "00" + "00" + "00" + "00" + "00" + "00" + // on its founder; versions, no recovery, nothing fresh
	"00" + "01" + "0700000000000000" + "01" + "00" + "03" + "00" + "000000" + "01" + // none doomed; a node; next number
	"01" + "03616e6e" + "04" + // ann, since 2
	"01" + "01" + "086161616161616161" + // SCRAM-SHA-256, salt
	"206161616161616161616161616161616161616161616161616161616161616161" + "204141414141414141414141414141414141414141414141414141414141414141" + "8020" +
	"02" + "0203" + "0161" + "08557365723a616e6e" + "012a" + "0303" + "0203" + "0161" + "08557365723a616e6e" + "012a" + "0403" // rules

func TestAccessSnapshotBytes(t *testing.T) {
	s := secured(t)
	s.want(PutCredentials{User: "ann", Credentials: []Credential{credential(ScramSHA256, "a")}}, nil)
	s.want(PutRules{Rules: []Rule{allow("ann", OperationWrite, "a"), allow("ann", OperationRead, "a")}}, nil)
	s.golden(goldenSnapshotAccess)
	for what, wrong := range map[string]string{
		"rules out of order":   strings.Replace(goldenSnapshotAccess, "0303"+"0203", "0403"+"0203", 1),
		"a user without a key": strings.Replace(goldenSnapshotAccess, "03616e6e"+"04"+"01", "03616e6e"+"04"+"00", 1),
		"another level":        strings.Replace(goldenSnapshotAccess, "03"+"100202", "02"+"100202", 1),
	} {
		b, err := hex.DecodeString(wrong)
		if err != nil || wrong == goldenSnapshotAccess {
			t.Fatal(what, err)
		}
		if err := NewStateMachine().Restore(b); !errors.Is(err, ErrInvalidSnapshot) {
			t.Errorf("%s: %v", what, err)
		}
	}
}

// No way of printing users reveals a key.
func TestKeysAreHidden(t *testing.T) {
	c := credential(ScramSHA256, "k")
	c.Salt = []byte("saltsalt")
	user := User{Name: "ann", Since: id.Offset(1), Credentials: []Credential{c}}
	var printed bytes.Buffer
	for _, v := range []any{c, user, &user, c.StoredKey, PutCredentials{User: "ann", Credentials: []Credential{c}}, []Credential{c}} {
		for _, format := range []string{"%v", "%+v", "%#v", "%s", "%q", "%x", "%d"} {
			fmt.Fprintf(&printed, format+"\n", v)
		}
		asJSON, err := json.Marshal(v)
		if err != nil {
			t.Fatal(err)
		}
		printed.Write(asJSON)
	}
	for _, key := range []Key{c.StoredKey, c.ServerKey} {
		for _, form := range []string{"%s", "%x", "%X", "%d", "%v"} {
			text := fmt.Sprintf(form, []byte(key[:8]))
			if strings.Contains(printed.String(), strings.Trim(text, "[]")) {
				t.Errorf("a key was printed as %q in:\n%s", text, printed.String())
			}
		}
	}
	if !strings.Contains(printed.String(), hidden) {
		t.Error("nothing says that a key is hidden")
	}
}
