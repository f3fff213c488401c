package access

import (
	"encoding/base64"
	"fmt"
	"strings"
	"testing"
	"time"

	"troupe/partitions/catalog"
	"troupe/partitions/id"
)

// credential returns the catalog's credential for a password.
func credential(m catalog.Mechanism, password string, salt []byte, iterations int32) catalog.Credential {
	stored, server := Keys(m, SaltedPassword(m, password, salt, iterations))
	return catalog.Credential{Mechanism: m, Salt: salt, StoredKey: stored, ServerKey: server, Iterations: iterations}
}

// addUser returns a copy of s with one more user, which has a credential for each mechanism.
func addUser(s *catalog.Security, since id.Offset, name, password string) *catalog.Security {
	next := *s
	u := &catalog.User{Name: name, Since: since}
	for _, m := range scramMechanisms {
		u.Credentials = append(u.Credentials, credential(m, password, []byte("salt of sixteen."), 4096))
	}
	next.Users = s.Users.With(name, u)
	return &next
}

var encrypted = Peer{Host: "10.1.2.3", Encrypted: true}

// scramClient logs in with SCRAM as a client does.
func scramClient(i *Identity, s *catalog.Security, m catalog.Mechanism, name, password, as string) error {
	client, err := hashes[m].NewClientUnprepped(name, password, as)
	if err != nil {
		return err
	}
	c, msg := client.NewConversation(), ""
	for {
		word, err := c.Step(msg)
		if err != nil {
			return err
		}
		resp, failure := i.Login(s, 0, m.String(), []byte(word))
		if failure != nil {
			return failure
		}
		msg = string(resp.Data)
		if resp.Done {
			_, err := c.Step(msg) // verifies the server signature
			return err
		}
	}
}

// TestVectors checks the exchanges against the RFCs' test vectors.
func TestVectors(t *testing.T) {
	salt, err := base64.StdEncoding.DecodeString("W22ZaJ0SNY7soEsUEjb6gQ==")
	if err != nil {
		t.Fatal(err)
	}
	s := &catalog.Security{}
	s.Users = s.Users.With("user", &catalog.User{Name: "user", Credentials: []catalog.Credential{credential(catalog.ScramSHA256, "pencil", salt, 4096)}})
	// RFC 7677, section 3.
	l := &scramLogin{users: users{(&Policy{}).Begin(Peer{}), s}, mechanism: catalog.ScramSHA256, serverNonce: "%hvYDpWUa2RaTCAfuxFIlj)hNlF$k0"}
	resp, done, err := l.step([]byte("n,,n=user,r=rOprNGfwEbeRWgbNEkqO"))
	if want := "r=rOprNGfwEbeRWgbNEkqO%hvYDpWUa2RaTCAfuxFIlj)hNlF$k0,s=W22ZaJ0SNY7soEsUEjb6gQ==,i=4096"; err != nil || done != nil || string(resp) != want {
		t.Fatalf("first: %s %v %v", resp, done, err)
	}
	resp, done, err = l.step([]byte("c=biws,r=rOprNGfwEbeRWgbNEkqO%hvYDpWUa2RaTCAfuxFIlj)hNlF$k0,p=dHzbZapWIk4jUhN+Ute9ytag9zjfMHgsqmmiz7AndVQ="))
	if err != nil || done == nil || done.name != "user" || string(resp) != "v=6rriTRBi23WpRR/wtup+mMhUZUn/dB5nLTJRsjl95G4=" {
		t.Fatalf("last: %s %v %v", resp, done, err)
	}
}

func TestScramLogsIn(t *testing.T) {
	s := addUser(addUser(&catalog.Security{}, 7, "ann", "right"), 9, "b,o=b", "other")
	for _, m := range scramMechanisms {
		for _, row := range []struct {
			name, password, as string
			fails              bool
		}{
			{name: "ann", password: "right"},
			{name: "ann", password: "right", as: "ann"},
			{name: "b,o=b", password: "other"},
			{name: "ann", password: "right", as: "b", fails: true},
			{name: "ann", password: "wrong", fails: true},
			{name: "ann", fails: true},
			{name: "nobody", password: "right", fails: true},
		} {
			i := (&Policy{}).Begin(encrypted)
			err := scramClient(i, s, m, row.name, row.password, row.as)
			if row.fails != (err != nil) || row.fails && err.Error() != errBadCredentials.Error() {
				t.Errorf("%v as %+v: %v", m, row, err)
			}
			if i.Admitted(s) == row.fails || i.User() == "" != row.fails {
				t.Errorf("%v as %+v: admitted %v as %q", m, row, i.Admitted(s), i.User())
			}
		}
	}
}

// TestNobodyLearnsWhoExists compares the responses to a wrong password and to an unknown name. They
// differ only in nonce and salt, and a name's salt is stable.
func TestNobodyLearnsWhoExists(t *testing.T) {
	type observed struct {
		first, salt, last string
		wait              time.Duration
	}
	s, p := addUser(&catalog.Security{}, 7, "ann", "right"), &Policy{Key: []byte("key")}
	attempt := func(host, name string) observed {
		i := p.Begin(Peer{Host: host})
		resp, _ := i.Login(s, 0, "SCRAM-SHA-256", []byte("n,,n="+name+",r=abc"))
		fields := strings.Split(string(resp.Data), ",")
		_, failure := i.Login(s, 0, "", []byte("c=biws,"+fields[0]+",p="+base64.StdEncoding.EncodeToString(make([]byte, 32))))
		if failure == nil || len(fields) != 3 {
			t.Fatalf("%s is told %q and %v", name, resp.Data, failure)
		}
		return observed{fmt.Sprintf("%d %d %s", len(fields[0]), len(fields[1]), fields[2]), fields[1], failure.Sentence, failure.Wait}
	}
	ann, bob, again := attempt("10.0.0.1", "ann"), attempt("10.0.0.2", "bob"), attempt("10.0.0.3", "bob")
	if bob != again {
		t.Errorf("an unknown name is told %+v, then %+v", bob, again)
	}
	ann.salt = bob.salt
	if ann != bob {
		t.Errorf("a wrong password is told %+v, an unknown name %+v", ann, bob)
	}
}

// TestNobodyLearnsFromTheTime compares the work for a wrong password and for an unknown name:
// iterations of the same hash. Probing nearby names does not reveal a user with a different hash
// either.
func TestNobodyLearnsFromTheTime(t *testing.T) {
	work := func(s *catalog.Security, name string) string {
		u := users{(&Policy{Key: []byte("key")}).Begin(encrypted), s}
		all, _ := u.find(name, u.mechanism(name))
		return fmt.Sprint(len(all), all[0].Mechanism, all[0].Iterations, len(all[0].Salt))
	}
	add := func(s *catalog.Security, name string, m catalog.Mechanism, iterations int32) *catalog.Security {
		next := *s
		next.Users = s.Users.With(name, &catalog.User{Name: name, Credentials: []catalog.Credential{{Mechanism: m, Salt: make([]byte, 24), Iterations: iterations}}})
		return &next
	}
	only := add(&catalog.Security{}, "ann", catalog.ScramSHA512, 16_384)
	if ann, bob := work(only, "ann"), work(only, "bob"); ann != bob {
		t.Errorf("a wrong password costs %s, an unknown name %s", ann, bob)
	}
	two := add(add(&catalog.Security{}, "ann", catalog.ScramSHA256, 4096), "max", catalog.ScramSHA512, 16_384)
	for _, letter := range "alnz" { // names that sort before, between and after the users
		seen := map[string]bool{}
		for n := range 64 {
			seen[work(two, fmt.Sprintf("%c%d", letter, n))] = true
		}
		if len(seen) != 2 {
			t.Errorf("unknown names with %c cost %v alone", letter, seen)
		}
	}
}

// BenchmarkWrongLogin measures how long the broker takes to reject a wrong password and an unknown
// name.
func BenchmarkWrongLogin(b *testing.B) {
	s, p := addUser(&catalog.Security{}, 7, "ann", "right"), &Policy{Key: []byte("key")}
	for _, mechanism := range []string{"SCRAM-SHA-256", "SCRAM-SHA-512", "PLAIN"} {
		for _, name := range []string{"ann", "bob"} {
			b.Run(mechanism+"/"+name, func(b *testing.B) {
				for b.Loop() {
					i := p.Begin(encrypted)
					if mechanism == "PLAIN" {
						i.Login(s, 0, mechanism, []byte("\x00"+name+"\x00wrong"))
						continue
					}
					resp, _ := i.Login(s, 0, mechanism, []byte("n,,n="+name+",r=abc"))
					nonce, _, _ := strings.Cut(string(resp.Data), ",")
					i.Login(s, 0, "", []byte("c=biws,"+nonce+",p="+base64.StdEncoding.EncodeToString(make([]byte, 32))))
				}
			})
		}
	}
}

// A connection cannot log in again as a different user.
func TestSecondLogin(t *testing.T) {
	s := addUser(addUser(&catalog.Security{}, 7, "ann", "right"), 9, "bob", "other")
	i := (&Policy{}).Begin(encrypted)
	for _, step := range []struct{ name, password, wantErr string }{
		{"ann", "right", ""}, {"ann", "right", ""}, {"bob", "other", `already logged in as user "ann"`}, {"ann", "wrong", errBadCredentials.Error()},
	} {
		err := scramClient(i, s, catalog.ScramSHA256, step.name, step.password, "")
		if (err == nil) != (step.wantErr == "") || err != nil && !strings.Contains(err.Error(), step.wantErr) || i.User() != "ann" {
			t.Errorf("as %s: %v, and it is %q", step.name, err, i.User())
		}
	}
	certified := (&Policy{}).Begin(Peer{Certificate: "host-7"})
	if err := scramClient(certified, s, catalog.ScramSHA256, "ann", "right", ""); err != nil || certified.User() != "ann" {
		t.Errorf("a password beside a certificate: %v, and it is %q", err, certified.User())
	}
}

// A client that repeats its nonce gets an error that names the upgrade.
func TestOldLibrdkafka(t *testing.T) {
	s := addUser(&catalog.Security{}, 7, "ann", "right")
	i := (&Policy{}).Begin(encrypted)
	resp, _ := i.Login(s, 0, "SCRAM-SHA-256", []byte("n,,n=ann,r=abc"))
	whole, _, _ := strings.Cut(strings.TrimPrefix(string(resp.Data), "r="), ",")
	_, failure := i.Login(s, 0, "SCRAM-SHA-256", []byte("c=biws,r=abc"+whole+",p=AAAA"))
	if failure == nil || !strings.Contains(failure.Sentence, "2.6.1") {
		t.Fatalf("told %v", failure)
	}
}

// The password of each secret works, and the salt looks like that of an unknown user.
func TestOperator(t *testing.T) {
	key := []byte("key")
	p := &Policy{Key: key, Operators: func() []catalog.Credential { return OperatorCredentials(key, "new", "old") }}
	s := &catalog.Security{}
	for _, m := range scramMechanisms {
		for _, password := range []string{"new", "old", "other"} {
			i := p.Begin(encrypted)
			if err := scramClient(i, s, m, catalog.Operator, password, ""); (err != nil) != (password == "other") {
				t.Errorf("%v with the password %s: %v", m, password, err)
			}
			plainly := p.Begin(encrypted)
			if failure := plainly.Password(s, 0, catalog.Operator, password); (failure != nil) != (password == "other") {
				t.Errorf("PLAIN with the password %s: %v", password, failure)
			}
			if ok := password != "other"; i.MayCluster(s, catalog.OperationAlter) != ok || plainly.MayCluster(s, catalog.OperationAlter) != ok {
				t.Errorf("with the password %s it may alter the cluster: %v", password, !ok)
			}
		}
	}
	if i := p.Begin(Peer{Certificate: catalog.Operator}); i.Admitted(s) {
		t.Error("a certificate makes an operator")
	}
}

// FuzzLogin checks that no client message causes a panic or a successful login.
func FuzzLogin(f *testing.F) {
	f.Add("n,,n=ann,r=abc", "c=biws,r=abc,p=AAAA", 0)
	f.Add("n,a=x,n=ann,r=", "c=,r=,p=", 4096)
	f.Add("p=tls-unique,,n==2C,r=abc,x=y", "c=biws,r=abcdef", 32)
	f.Add("\x00ann\x00wrong", "", 1)
	s := addUser(&catalog.Security{}, 7, "ann", "right")
	p := &Policy{Key: []byte("key")}
	f.Fuzz(func(t *testing.T, first, last string, proof int) {
		for _, mechanism := range []string{"SCRAM-SHA-256", "SCRAM-SHA-512", "PLAIN"} {
			if mechanism == "PLAIN" && strings.HasPrefix(first, "n,") {
				continue // skip slow key derivations
			}
			i := p.Begin(encrypted)
			resp, failure := i.Login(s, 0, mechanism, []byte(first))
			if failure != nil {
				continue
			}
			i.Login(s, 0, "", []byte(last))
			i = p.Begin(encrypted)
			resp, failure = i.Login(s, 0, mechanism, []byte(first))
			if failure == nil {
				whole, _, _ := strings.Cut(string(resp.Data), ",")
				i.Login(s, 0, "", []byte("c=biws,"+whole+",p="+base64.StdEncoding.EncodeToString(make([]byte, max(0, proof%4097)))))
			}
			if i.Admitted(s) {
				t.Fatalf("%s: %q, %q and a proof of %d bytes log in", mechanism, first, last, proof)
			}
		}
	})
}
