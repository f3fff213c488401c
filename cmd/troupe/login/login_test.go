package login

import (
	"context"
	"encoding/binary"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"unicode/utf16"

	"github.com/google/go-cmp/cmp"
	"github.com/spf13/pflag"

	"troupe/cmd/troupe/terminal"
)

const secret = "0123456789abcdef0123456789abcdef0123456789a"

// write writes a file for a test, which only its owner can read.
func write(t *testing.T, name, text string) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), name)
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

// wide encodes a text as UTF-16, as PowerShell does for >.
func wide(text string) string {
	b := []byte{0xff, 0xfe}
	for _, unit := range utf16.Encode([]rune(text)) {
		b = binary.LittleEndian.AppendUint16(b, unit)
	}
	return string(b)
}

// home gives the test an empty configuration directory, and no login in the environment.
func home(t *testing.T) {
	t.Helper()
	directory := t.TempDir()
	for name, value := range map[string]string{"HOME": directory, "XDG_CONFIG_HOME": "", userVariable: "", passwordVariable: "", "TROUPE_AUTHORITY": "", "TROUPE_LOGIN": ""} {
		t.Setenv(name, value)
	}
}

// load loads the login for the given flags.
func load(t *testing.T, broker string, prompt Prompt, arguments ...string) (*Login, error) {
	t.Helper()
	var f Flags
	flags := pflag.NewFlagSet("test", pflag.ContinueOnError)
	f.Register(flags)
	if err := flags.Parse(arguments); err != nil {
		t.Fatal(err)
	}
	return f.Load(t.Context(), broker, prompt)
}

func TestPasswordFiles(t *testing.T) {
	home(t)
	for _, text := range []string{
		"pa ss", "pa ss\n", "pa ss\r\n", "\ufeffpa ss\r\n", "  pa ss \n\n", wide("pa ss\r\n"),
	} {
		l, err := load(t, "", nil, "--user", "ann", "--password-file", write(t, "password", text))
		if err != nil || l.Password != "pa ss" {
			t.Errorf("%q: %q, %v", text, l.Password, err)
		}
	}
	for _, text := range []string{"", "\n", "hush\nhush\n"} {
		_, err := load(t, "", nil, "--user", "ann", "--password-file", write(t, "password", text))
		if !errors.As(err, new(*terminal.UsageError)) || strings.Contains(err.Error(), "hush") {
			t.Errorf("%q: %v", text, err)
		}
	}
}

func TestPasswordFileReportsTrimmedSpaces(t *testing.T) {
	for text, want := range map[string]bool{
		"pa ss": false, "\npa ss\r\n\n": false, wide("pa ss\r\n"): false, "pa ss \n": true, "\tpa ss": true,
		"pa ss\u00a0": true,
	} {
		if got, trimmed, err := ReadPassword("", write(t, "password", text)); got != "pa ss" || trimmed != want {
			t.Errorf("%q: got %q, trimmed %t, error %v", text, got, trimmed, err)
		}
	}
}

func TestAddBrokers(t *testing.T) {
	advertised := []string{"10.0.0.5:1", "127.0.0.1:2", "", "0.0.0.0:3", "[fe80::1]:4", "b.example:5"}
	for _, c := range []struct {
		login Login
		want  string
	}{
		{Login{Broker: "b.example:5", Authority: []byte("CA")}, "b.example:5,10.0.0.5:1"},
		{Login{Broker: "lb:1, lb:2", System: true}, "lb:1,lb:2,10.0.0.5:1,b.example:5"},
		{Login{Broker: "localhost:1", Authority: []byte("CA")}, "localhost:1,10.0.0.5:1,127.0.0.1:2,b.example:5"},
		{Login{Broker: "localhost:1"}, "localhost:1,127.0.0.1:2"},
	} {
		c.login.AddBrokers(advertised)
		if c.login.Broker != c.want {
			t.Errorf("got %s, want %s", c.login.Broker, c.want)
		}
	}
}

// A login comes from the flags, then the environment, then the file. A password is never used for
// another user.
func TestWhereALoginComesFrom(t *testing.T) {
	home(t)
	file := write(t, "login.yaml", "broker: 10.0.0.5:9642\nuser: ann\npassword: anns\n")
	bens := write(t, "password", "bens\n")
	prompt := func(_ context.Context, user string) (string, error) { return "typed by " + user, nil }
	for _, test := range []struct {
		name        string
		environment map[string]string
		arguments   []string
		want        Login
	}{
		{"nothing", nil, nil, Login{}},
		{"a file", nil, []string{"--login", file}, Login{Broker: "10.0.0.5:9642", User: "ann", Password: "anns"}},
		{"another user than the file's", nil, []string{"--login", file, "--user", "ben"}, Login{Broker: "10.0.0.5:9642", User: "ben", Password: "typed by ben"}},
		{"the environment", map[string]string{userVariable: "ben", passwordVariable: "bens"}, nil, Login{User: "ben", Password: "bens"}},
		{"a flag before the environment", map[string]string{userVariable: "eve", passwordVariable: "eves"}, []string{"--user", "ben", "--password-file", bens}, Login{User: "ben", Password: "bens"}},
		{"a new password for the file's user", map[string]string{passwordVariable: "newer"}, []string{"--login", file}, Login{Broker: "10.0.0.5:9642", User: "ann", Password: "newer"}},
	} {
		t.Run(test.name, func(t *testing.T) {
			for name, value := range test.environment {
				t.Setenv(name, value)
			}
			got, err := load(t, "", prompt, test.arguments...)
			if err != nil {
				t.Fatal(err)
			}
			if d := cmp.Diff(&test.want, got); d != "" {
				t.Errorf("(-want +got):\n%s", d)
			}
		})
	}
}

// A default login without a CA is used only for the brokers that it lists.
func TestDefaultLoginFile(t *testing.T) {
	home(t)
	if err := os.MkdirAll(filepath.Dir(Default()), 0o700); err != nil {
		t.Fatal(err)
	}
	if err := (&Login{Broker: "localhost:1,localhost:2", User: "ann", Password: "anns"}).WriteFile(Default()); err != nil {
		t.Fatal(err)
	}
	for broker, user := range map[string]string{"": "ann", "localhost:2": "ann", "localhost:3": ""} {
		if l, err := load(t, broker, nil); err != nil || l.User != user {
			t.Errorf("for broker %q: user %q, %v", broker, l.User, err)
		}
	}
}

func TestLoginFilesThatAreRefused(t *testing.T) {
	home(t)
	open := write(t, "login.yaml", "password: hush\n")
	if err := os.Chmod(open, 0o640); err != nil {
		t.Fatal(err)
	}
	for name, test := range map[string]struct{ file, want string }{
		"others can read it": {open, "chmod 600"},
		"a key misspelt":     {write(t, "login.yaml", "user: ann\npasword: hush\n"), ":2: not valid YAML, or an unknown key"},
		"no YAML":            {write(t, "login.yaml", "user: ann\n\tpassword: hush\n"), ":2: not valid YAML"},
		"a password alone":   {write(t, "login.yaml", "hush\n"), "not valid YAML"},
		"empty":              {write(t, "login.yaml", "# user: ann\n"), "is empty"},
		"no user":            {write(t, "login.yaml", "user:\npassword: hush\n"), "no user"},
		"half an authority":  {write(t, "login.yaml", "user: ann\nauthority: |\n  -----BEGIN CERTIFICATE-----\n"), "login.yaml contains a damaged CERTIFICATE block"},
		"a key alone":        {write(t, "login.yaml", "certificate: |\n  -----BEGIN PRIVATE KEY-----\n"), "login.yaml contains a damaged PRIVATE KEY block"},
		"not there":          {filepath.Join(t.TempDir(), "none"), "no such file"},
	} {
		_, err := load(t, "", nil, "--login", test.file)
		if err == nil || !strings.Contains(err.Error(), test.want) || strings.Contains(err.Error(), "hush") {
			t.Errorf("%s: %v", name, err)
		}
	}
}

// An error names the file in the flag, even if the login file has a valid equivalent.
func TestFilesWithoutCertificates(t *testing.T) {
	home(t)
	empty := write(t, "nothing.pem", "")
	damaged := write(t, "damaged.pem", "-----BEGIN CERTIFICATE-----\nAAAA\n-----END CERTIFICATE-----\n")
	for _, test := range []struct{ flag, file, want string }{
		{"--authority", empty, "is empty; it must contain a CA certificate"},
		{"--authority", damaged, "damaged"},
		{"--certificate", empty, "is empty; it must contain a certificate"},
	} {
		_, err := load(t, "", nil, test.flag, test.file)
		if !errors.As(err, new(*terminal.UsageError)) || !strings.Contains(err.Error(), test.flag+" "+test.file) || !strings.Contains(err.Error(), test.want) {
			t.Errorf("%s %s: %v", test.flag, test.file, err)
		}
	}
}

// A written login file can be read back, is private, and is never overwritten.
func TestLoginFileIsWrittenForItsOwner(t *testing.T) {
	home(t)
	want := &Login{Broker: "a:1", User: "ann", Password: "'#: hush", Authority: []byte("-----BEGIN CERTIFICATE-----\nAAAA\n-----END CERTIFICATE-----\n")}
	name := filepath.Join(t.TempDir(), "login.yaml")
	if err := want.WriteFile(name); err != nil {
		t.Fatal(err)
	}
	got, err := ReadFile("--login", name)
	if err != nil {
		t.Fatal(err)
	}
	if d := cmp.Diff(want, got); d != "" {
		t.Errorf("(-want +got):\n%s", d)
	}
	if info, err := os.Stat(name); err != nil || info.Mode().Perm() != 0o600 {
		t.Errorf("%v, %v", info.Mode(), err)
	}
	if err := want.WriteFile(name); !errors.Is(err, os.ErrExist) {
		t.Errorf("written over: %v", err)
	}
}

// The cluster's secret is all that the operator needs, however the file was saved.
func TestOperator(t *testing.T) {
	home(t)
	for _, text := range []string{secret + "\n", "\ufeff# ours\r\n" + secret + "\r\n", wide(secret)} {
		l, err := load(t, "10.0.0.5:9642", nil, "--secret-file", write(t, "secret", text))
		if err != nil || l.User != operatorName || l.Password == "" || !strings.Contains(string(l.Authority), "BEGIN CERTIFICATE") {
			t.Errorf("%q: %+v, %v", text, l, err)
		}
	}
	_, err := load(t, "", nil, "--secret-file", write(t, "secret", "short"))
	if err == nil || strings.Contains(err.Error(), "short\"") {
		t.Errorf("a secret that is none: %v", err)
	}
	if _, err := load(t, "", nil, "--secret-file", write(t, "secret", secret), "--user", "ann"); !errors.As(err, new(*terminal.UsageError)) {
		t.Errorf("two users at once: %v", err)
	}
}

// A login is sent to other machines only over TLS.
func TestLoginElsewhereIsEncrypted(t *testing.T) {
	for addresses, here := range map[string]bool{"": true, "127.0.0.1:9642": true, "localhost:1, [::1]:2": true, "localhost:1,10.0.0.5:1": false, "broker:1": false} {
		if got := onLoopback(addresses); got != here {
			t.Errorf("%q is on this machine: %v", addresses, got)
		}
	}
}
