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
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"

	"troupe/cmd/troupe/internal/yamltext"
	"troupe/cmd/troupe/terminal"
)

// loginFile is the format of a login file.
type loginFile struct {
	Broker      brokerList `yaml:"broker,omitempty"`
	User        string     `yaml:"user,omitempty"`
	Password    string     `yaml:"password,omitempty"`
	Authority   string     `yaml:"authority,omitempty"`
	Certificate string     `yaml:"certificate,omitempty"`
}

// brokerList is a comma-separated list of addresses. A file may have a YAML list instead.
type brokerList string

// UnmarshalYAML implements yaml.Unmarshaler.
func (b *brokerList) UnmarshalYAML(node *yaml.Node) error {
	if joined, ok := yamltext.JoinList(node); ok {
		*b = brokerList(joined)
		return nil
	}
	return node.Decode((*string)(b))
}

// Default returns the path of the default login file, or "" if the user has no configuration
// directory.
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

// loadFile reads the login file, if there is one.
func (f *Flags) loadFile(ctx context.Context, broker string) (*Login, error) {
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
	case broker != "" && l.Broker != "" && !shareAddress(broker, l.Broker):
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

// shareAddress reports whether two lists of addresses have one in common.
func shareAddress(a, b string) bool {
	theirs := splitAddresses(b)
	return slices.ContainsFunc(splitAddresses(a), func(one string) bool { return slices.Contains(theirs, one) })
}

// errorLine matches the line number in an error of the YAML library.
var errorLine = regexp.MustCompile(`^yaml: (?:unmarshal errors:\s+)?line (\d+):`)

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
	s, err := parseLogin(text)
	if err != nil {
		return nil, explainLogin(what+" "+name, err)
	}
	if remedy := permissionRemedy(name, info); remedy != "" && (s.Password != "" || s.Certificate != "") {
		return nil, terminal.Usagef("%s %s contains credentials and is accessible to other users; %s, and replace "+
			"the credentials if they may have been read", what, name, remedy)
	}
	l := &Login{Broker: string(s.Broker), User: s.User, Password: s.Password, System: s.Authority == systemAuthority}
	if s.Authority != "" && !l.System {
		l.Authority = []byte(s.Authority)
	}
	if s.Certificate != "" {
		l.Certificate = []byte(s.Certificate)
	}
	for _, field := range [][2]string{{"broker", l.Broker}, {"user", l.User}, {"password", l.Password}} {
		if space := yamltext.EdgeSpace(field[1]); space != "" {
			l.Warnings = append(l.Warnings,
				fmt.Sprintf("%s %s: %s %s, which is part of the value", what, name, field[0], space))
		}
	}
	return l, nil
}

func parseLogin(text []byte) (s loginFile, err error) {
	decoder := yaml.NewDecoder(bytes.NewReader(text))
	decoder.KnownFields(true)
	if err = decoder.Decode(&s); errors.Is(err, io.EOF) {
		err = nil
	}
	return s, err
}

// explainLogin returns the error for a file that parseLogin rejected. It never includes the parser's
// message, which may quote a password.
func explainLogin(file string, err error) error {
	if line := errorLine.FindStringSubmatch(err.Error()); line != nil {
		file += ":" + line[1]
	}
	return terminal.Usagef("%s: not valid YAML, or an unknown key; write each of broker, user, password, authority "+
		"and certificate at most once, on its own line, such as `user: ann`", file)
}

// WriteFile writes a login file that only its owner can read. It fails if the file exists.
func (l *Login) WriteFile(name string) error {
	s := loginFile{Broker: brokerList(l.Broker), User: l.User, Password: l.Password, Authority: string(l.Authority), Certificate: string(l.Certificate)}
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
