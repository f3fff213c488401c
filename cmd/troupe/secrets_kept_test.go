package main

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"log"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"runtime/debug"
	"slices"
	"strings"
	"syscall"
	"testing"

	"troupe/actors/remote"
	"troupe/cmd/troupe/charset"
	"troupe/cmd/troupe/local"
	"troupe/cmd/troupe/login"
	"troupe/cmd/troupe/terminal"
	"troupe/partitions/batch"
	"troupe/partitions/catalog"
	"troupe/simulation/leaks"
	"troupe/wal"
)

// No password, key or token is printed. All that the brokers and commands of a test run print is kept until its end, in this process and in
// others, and all secrets that they were given or made. Then everything is held against every secret. Tests have to do nothing for it.

// keptIn names in the environment the directory of what is kept: files that begin with these words.
const (
	keptIn     = "TEST_KEPT_IN"
	keptText   = "printed-"
	keptSecret = "secret-"
)

// keep makes a file for something that is kept.
func keep(kind string) *os.File {
	directory := os.Getenv(keptIn)
	if directory == "" {
		panic("what this process prints is not checked for secrets: its environment lacks " + keptIn)
	}
	f, err := os.CreateTemp(directory, kind)
	if err != nil {
		panic(err)
	}
	return f
}

// learn keeps a secret. what names it.
func learn(what string, secret []byte) {
	f := keep(keptSecret)
	defer f.Close()
	fmt.Fprintf(f, "%s\n%s", what, secret)
}

// shown finds in the output of the commands that are there to print a secret what that is.
var (
	showing = regexp.MustCompile(`\b(secret new|cert client|user create|user password)\b`)
	shown   = regexp.MustCompile(`\b[A-Z2-7]{26}\b|[A-Za-z0-9+/]{43}=|(?s)-----BEGIN [A-Z ]*PRIVATE KEY-----.*?-----END [A-Z ]*PRIVATE KEY-----`)
)

// execute is run for tests: it keeps what the command line prints and the secrets that it was given or made.
func execute(ctx context.Context, arguments []string, in io.Reader, out, problems io.Writer) int {
	line, printed := strings.Join(arguments, " "), keep(keptText)
	defer printed.Close()
	fmt.Fprintln(printed, "troupe", line)
	defer func() {
		for _, word := range arguments {
			learnFile(word[strings.LastIndexByte(word, '=')+1:])
		}
	}()
	if !showing.MatchString(line) || slices.Contains(arguments, "--save") {
		return run(ctx, arguments, in, keeping(out, printed), keeping(problems, printed))
	}
	var all bytes.Buffer
	code := run(ctx, arguments, in, &all, keeping(problems, printed))
	_, _ = out.Write(all.Bytes())
	for _, secret := range shown.FindAll(all.Bytes(), -1) {
		if !bytes.HasPrefix(secret, []byte("-----")) {
			learn("what `troupe "+line+"` made", secret)
		}
	}
	_, _ = printed.Write(shown.ReplaceAll(all.Bytes(), nil))
	return code
}

// learnFile records the secrets in a file that only its owner may read.
func learnFile(name string) {
	const maxBytes = 64 << 10
	info, err := os.Stat(name)
	if err != nil || !info.Mode().IsRegular() || info.Mode().Perm()&0o077 != 0 || info.Size() > maxBytes {
		return
	}
	text, err := os.ReadFile(name)
	if err == nil {
		text, err = charset.Decode(text)
	}
	if err != nil || bytes.Contains(text, []byte("-----BEGIN")) && !bytes.Contains(text, []byte("password:")) {
		return // private keys are found without being known
	}
	if l, err := login.ReadFile("", name); err == nil && l.Password != "" {
		learn("the password in "+name, []byte(l.Password))
	} else if secrets, err := remote.ParseSecrets(text); err == nil {
		for _, s := range secrets {
			learn("the operator's password by "+name, []byte(s.OperatorPassword()))
			learn("the key of gossip by "+name, s.GossipKey())
			learn("the key of salts by "+name, s.SaltKey())
		}
		for _, line := range bytes.Fields(text) {
			learn("the cluster's secret in "+name, line)
		}
	} else if word := bytes.TrimSpace(text); len(word) > 0 {
		learn("what "+name+" holds, which only its owner may read,", word)
	}
}

// learnKeys keeps what a broker that has ended knows of its users' passwords.
func learnKeys(data string) {
	l, err := openLogs("dump", data, "")
	if err != nil {
		return // the test has damaged it, or runs a broker on it again
	}
	defer l.Close()
	for _, s := range l.Replicas {
		if s.Partition != catalog.Partition() {
			continue
		}
		_ = l.Frames(s, 0, func(f wal.Stretch) (bool, error) {
			records, _ := batch.Decode(nil, f.Frame.Entry.Payload, commandBytes)
			for _, r := range records {
				if c, err := catalog.Decode(r.Value); err == nil {
					if put, ok := c.(catalog.PutCredentials); ok {
						for _, c := range put.Credentials {
							learn("the stored key of user "+put.User, c.StoredKey)
							learn("the server key of user "+put.User, c.ServerKey)
						}
					}
				}
			}
			return true, nil
		})
	}
}

// keepMetrics keeps what a broker tells Prometheus, if it has a port for that.
func keepMetrics(t *testing.T, p *local.Process) {
	if p.HTTP == "" {
		return
	}
	answer, err := http.Get("http://" + p.HTTP + "/metrics")
	if err != nil {
		return // it has ended
	}
	defer answer.Body.Close()
	printed := keep(keptText)
	defer printed.Close()
	fmt.Fprintln(printed, "/metrics of a broker of", t.Name())
	if _, err := io.Copy(printed, answer.Body); err != nil {
		t.Error(err)
	}
}

// kept writes to a second place, too.
type kept struct {
	io.Writer
	second io.Writer
}

// keptFile is kept, and still seen to be a file.
type keptFile struct {
	kept
	file
}

type file interface {
	syscall.Conn
	Stat() (fs.FileInfo, error)
}

func keeping(w, second io.Writer) io.Writer {
	if f, ok := w.(*os.File); ok {
		return keptFile{kept{w, second}, f}
	}
	return kept{w, second}
}

// Write implements io.Writer. A broker that is ready has a secret, if it was given none.
func (k kept) Write(text []byte) (int, error) {
	_, _ = k.second.Write(text)
	var ready local.ReadyEvent
	if bytes.Contains(text, []byte(terminal.ReadyMessage)) && json.Unmarshal(text, &ready) == nil && ready.Data != "" {
		learnFile(filepath.Join(ready.Data, "secret"))
	}
	return k.Writer.Write(text)
}

// keepAll has all processes keep what they print until the end of a test run, which fails if there is a secret in it. It returns the exit code.
func keepAll(run func() int) int {
	directory, err := os.MkdirTemp("", "troupe-printed-")
	if err == nil {
		err = errors.Join(os.Chmod(directory, 0o777), os.Setenv(keptIn, directory)) // some brokers are of another user
	}
	if err != nil {
		panic(err)
	}
	defer os.RemoveAll(directory)
	unasked := keep(keptText)
	fmt.Fprintln(unasked, "the log of a library, in a test")
	log.SetOutput(keeping(os.Stderr, unasked))
	code := run()
	if err := leaked(directory); err != nil {
		fmt.Fprintf(os.Stderr, "FAIL: a secret was printed:\n%v\n", err)
		return max(code, 1)
	}
	return code
}

// leaked returns an error that names the secrets in what was printed.
func leaked(directory string) (all error) {
	secrets := leaks.New()
	each := func(kind string, visit func([]byte) error) {
		names, _ := filepath.Glob(filepath.Join(directory, kind+"*"))
		for _, name := range names {
			text, err := os.ReadFile(name)
			if err == nil {
				err = visit(text)
			}
			all = errors.Join(all, err)
		}
	}
	each(keptSecret, func(text []byte) error {
		what, secret, _ := bytes.Cut(text, []byte("\n"))
		return secrets.Add(string(what), secret)
	})
	each(keptText, func(text []byte) error {
		line, printed, _ := bytes.Cut(text, []byte("\n"))
		if err := secrets.In(printed); err != nil {
			return fmt.Errorf("%s: %w", line, err)
		}
		return nil
	})
	return all
}

// asTroupeItself makes this process behave as troupe, and keeps what it prints, with a crash and what libraries log by themselves.
func asTroupeItself() {
	unasked := keep(keptText)
	fmt.Fprintln(unasked, "a crash, or the log of a library, in troupe", strings.Join(os.Args[1:], " "))
	if err := debug.SetCrashOutput(unasked, debug.CrashOptions{}); err != nil {
		panic(err)
	}
	log.SetOutput(keeping(os.Stderr, unasked))
	os.Exit(execute(untilSignalled(), os.Args[1:], os.Stdin, os.Stdout, os.Stderr))
}
