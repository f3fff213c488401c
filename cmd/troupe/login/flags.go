package login

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"os"

	"github.com/spf13/pflag"

	"troupe/cmd/troupe/internal/smallfile"
	"troupe/cmd/troupe/terminal"
	"troupe/gateway/charset"
)

// Flags are the login flags of every command that connects to a broker.
type Flags struct {
	user         string
	passwordFile string
	authority    string
	certificate  string
	secretFile   string
	file         string
	token        tokenFlags
}

// Environment variables. The password has no equivalent flag.
const (
	userVariable     = "TROUPE_USER"
	passwordVariable = "TROUPE_PASSWORD"
)

// Register adds the flags.
func (f *Flags) Register(flags *pflag.FlagSet) {
	flags.StringVar(&f.user, "user", "", "user `NAME` to log in as; the password is read from --password-file, "+
		"TROUPE_PASSWORD, the login file or a prompt (environment: TROUPE_USER)")
	flags.StringVar(&f.passwordFile, "password-file", "", "read the password from `FILE`")
	flags.StringVar(&f.authority, "authority", os.Getenv("TROUPE_AUTHORITY"),
		"use TLS and trust the CA certificate in `FILE` (see `troupe cert authority`); pass 'system' to trust the "+
			"system's CAs (environment: TROUPE_AUTHORITY)")
	flags.StringVar(&f.certificate, "certificate", "",
		"log in with the client certificate and key in `FILE` (mTLS; see `troupe cert client`)")
	flags.StringVar(&f.secretFile, "secret-file", "", "log in as the operator with the cluster secret in `FILE`")
	flags.StringVar(&f.file, "login", os.Getenv("TROUPE_LOGIN"),
		"login `FILE` written by `troupe user create --save` (environment: TROUPE_LOGIN; default: "+shownDefault()+")")
	f.token.register(flags)
}

// Prompt asks interactively for a user's password.
type Prompt func(ctx context.Context, user string) (string, error)

// Load determines the login. Flags take precedence over the environment, and the environment over
// the login file. broker is the address that the user gave, or empty. The default login file
// applies only to brokers of its own cluster; Load may connect to them to check. If prompt is nil,
// Load does not ask for a password.
func (f *Flags) Load(ctx context.Context, broker string, prompt Prompt) (*Login, error) {
	if f.secretFile != "" {
		return f.operator(broker)
	}
	l, err := f.loadFile(ctx, broker)
	if err != nil {
		return nil, err
	}
	l.Broker = cmp.Or(broker, l.Broker)
	if user := cmp.Or(f.user, os.Getenv(userVariable)); user != "" && user != l.User {
		l.User, l.Password = user, ""
	}
	if err := f.loadAuthority(l); err != nil {
		return nil, err
	}
	if err := f.loadCertificate(l); err != nil {
		return nil, err
	}
	if l.Token, err = f.loadToken(); err != nil {
		return nil, err
	}
	if l.Token != nil {
		l.User, l.Password = "", ""
		if _, err := l.Token(ctx); err != nil { // the client would retry, and report an unreachable broker
			return nil, fmt.Errorf("cannot get an OIDC token: %v", err)
		}
		return l, nil
	}
	return l, f.findPassword(ctx, l, prompt)
}

// findPassword sets the password from --password-file or the environment, which override the login
// file. If there is neither a password nor a certificate, it prompts.
func (f *Flags) findPassword(ctx context.Context, l *Login, prompt Prompt) (err error) {
	given := os.Getenv(passwordVariable)
	switch {
	case l.User == "" && l.Password != "":
		return terminal.Usagef("%s has a password but no user; add `user: NAME` to it, or pass --user", f.source())
	case l.User == "" && f.passwordFile != "":
		return terminal.Usagef("--password-file %s requires a user; set --user or TROUPE_USER", f.passwordFile)
	case l.User == "":
		return nil
	case f.passwordFile != "":
		var trimmed bool
		l.Password, trimmed, err = ReadPassword("--password-file", f.passwordFile)
		if trimmed {
			l.Hint = "the spaces around the password in " + f.passwordFile + " were ignored; to keep them, " +
				"pass the password in " + passwordVariable
		}
	case given != "":
		l.Password = given
	case l.Password == "" && l.Certificate == nil && prompt != nil:
		l.Password, err = prompt(ctx, l.User)
	}
	return err
}

// read reads a text file in whatever encoding it was saved.
func read(flag, name string) ([]byte, error) {
	saved, err := smallfile.Read(name)
	if err != nil {
		return nil, terminal.Usagef("%s: %v", flag, err)
	}
	text, err := charset.Decode(saved)
	if err != nil {
		return nil, terminal.Usagef("%s %s: %v", flag, name, err)
	}
	return text, nil
}

// ReadPassword reads the one line of a password file and removes the white space around it, which
// editors and shells leave. trimmed reports whether that was more than line breaks.
func ReadPassword(flag, name string) (_ string, trimmed bool, err error) {
	text, err := read(flag, name)
	if err != nil {
		return "", false, err
	}
	password := bytes.TrimSpace(text)
	if lines := bytes.Count(password, []byte("\n")) + 1; len(password) == 0 || lines > 1 {
		return "", false, terminal.Usagef("%s %s has %s; it must contain the password on a single line",
			flag, name, describeLines(password, lines))
	}
	return string(password), len(bytes.Trim(text, "\r\n")) > len(password), nil
}

func describeLines(password []byte, lines int) string {
	if len(password) == 0 {
		return "no password"
	}
	return fmt.Sprintf("%d lines", lines)
}
