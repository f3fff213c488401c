package login

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"runtime"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"

	"troupe/cmd/troupe/terminal"
)

// saved is a login file.
type saved struct {
	Broker      string `yaml:"broker,omitempty"`
	User        string `yaml:"user,omitempty"`
	Password    string `yaml:"password,omitempty"`
	Authority   string `yaml:"authority,omitempty"`
	Certificate string `yaml:"certificate,omitempty"`
}

// Default is where a login file is looked for that nobody names; empty where the user has no place for configuration.
func Default() string {
	directory, err := os.UserConfigDir()
	if err != nil {
		return ""
	}
	return filepath.Join(directory, "troupe", "login.yaml")
}

func shownDefault() string {
	home, err := os.UserHomeDir()
	if rest, below := strings.CutPrefix(Default(), home+string(filepath.Separator)); err == nil && below {
		return "~/" + filepath.ToSlash(rest)
	}
	return Default()
}

// saved reads the login file, if there is one.
func (f *Flags) saved(ctx context.Context, broker string) (*Login, error) {
	if f.file != "" {
		l, err := ReadFile("--login", f.file)
		if err == nil && l.empty() {
			return nil, terminal.Usagef("--login %s is empty; write a login file with `troupe user create NAME "+
				"--save FILE` or `troupe user password NAME --save FILE`", f.file)
		}
		return l, err
	}
	l, err := ReadFile("the login file", Default())
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return &Login{}, nil
	case err != nil:
		return nil, err
	case broker != "" && l.Broker != "" && !anyOf(broker, l.Broker):
		return f.forUnlisted(ctx, l, broker), nil
	}
	return l, nil
}

// source names the login file.
func (f *Flags) source() string {
	if f.file != "" {
		return "--login " + f.file
	}
	return "the login file " + Default()
}

// empty reports whether no field of the login is set.
func (l *Login) empty() bool {
	return l.Broker == "" && l.User == "" && l.Password == "" && l.Authority == nil && !l.System && l.Certificate == nil
}

// anyOf tells whether two lists of addresses have one in common.
func anyOf(a, b string) bool {
	theirs := splitAddresses(b)
	return slices.ContainsFunc(splitAddresses(a), func(one string) bool { return slices.Contains(theirs, one) })
}

// unknownKey is what the YAML decoder says of a key that there is not.
var unknownKey = regexp.MustCompile(`line (\d+): field (\S+) not found`)

// ReadFile reads a login file. what names it in errors.
func ReadFile(what, name string) (*Login, error) {
	info, err := os.Stat(name)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", what, err)
	}
	text, err := read(what, name)
	if err != nil {
		return nil, err
	}
	var s saved
	decoder := yaml.NewDecoder(bytes.NewReader(text))
	decoder.KnownFields(true)
	if err := decoder.Decode(&s); err != nil && !errors.Is(err, io.EOF) {
		if parts := unknownKey.FindStringSubmatch(err.Error()); parts != nil {
			return nil, terminal.Usagef("%s %s:%s: unknown key %q; valid keys are broker, user, password, authority "+
				"and certificate", what, name, parts[1], parts[2])
		}
		// The parser's own words may repeat a password.
		return nil, terminal.Usagef("%s %s is not valid YAML; write one key per line, such as `user: ann`", what, name)
	}
	if (s.Password != "" || s.Certificate != "") && runtime.GOOS != "windows" && info.Mode().Perm()&0o077 != 0 {
		return nil, terminal.Usagef("%s %s contains credentials and is accessible to other users; run `chmod 600 "+
			"%s`, and replace the credentials if they may have been read", what, name, name)
	}
	l := &Login{Broker: s.Broker, User: s.User, Password: s.Password, System: s.Authority == systemAuthority}
	if s.Authority != "" && !l.System {
		l.Authority = []byte(s.Authority)
	}
	if s.Certificate != "" {
		l.Certificate = []byte(s.Certificate)
	}
	return l, nil
}

// WriteFile writes a login file that only its owner can read. One that is there already stays.
func (l *Login) WriteFile(name string) error {
	s := saved{Broker: l.Broker, User: l.User, Password: l.Password, Authority: string(l.Authority), Certificate: string(l.Certificate)}
	if l.System {
		s.Authority = systemAuthority
	}
	text, err := yaml.Marshal(s)
	if err != nil {
		return err
	}
	if err := os.MkdirAll(filepath.Dir(name), 0o700); err != nil {
		return err
	}
	f, err := os.OpenFile(name, os.O_CREATE|os.O_EXCL|os.O_WRONLY, 0o600)
	if err != nil {
		return err
	}
	_, err = f.Write(text)
	return errors.Join(err, f.Close())
}
