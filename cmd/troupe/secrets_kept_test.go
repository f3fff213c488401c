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
	"troupe/cmd/troupe/local"
	"troupe/cmd/troupe/login"
	"troupe/cmd/troupe/terminal"
	"troupe/gateway/charset"
	"troupe/partitions/batch"
	"troupe/partitions/catalog"
	"troupe/simulation/leaks"
	"troupe/wal/directory"
)

// This file checks that no password, key or token is ever printed. It records everything that the
// brokers and commands of a test run print, in this process and in others, and every secret that
// they were given or generated. At the end it searches the output for each secret. Tests need not
// opt in.

// keptIn is the environment variable that names the directory of the records. The others are the
// prefixes of its files.
const (
	keptIn     = "TEST_KEPT_IN"
	keptText   = "printed-"
	keptSecret = "secret-"
)

// keep creates a file in that directory.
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

// learn records a secret. what names it. The file gets its name last, because the process may be killed.
func learn(what string, secret []byte) {
	f := keep("partial-")
	defer f.Close()
	fmt.Fprintf(f, "%s\n%s", what, secret)
	directory, name := filepath.Split(f.Name())
	if err := os.Rename(f.Name(), directory+keptSecret+name); err != nil {
		panic(err)
	}
}

// showing matches the commands whose purpose is to print a secret, and shown the secret in their
// output.
var (
	showing = regexp.MustCompile(`\b(secret new|cert client|user create|user password)\b`)
	shown   = regexp.MustCompile(`\b[A-Z2-7]{26}\b|[A-Za-z0-9+/]{43}=|(?s)-----BEGIN [A-Z ]*PRIVATE KEY-----.*?-----END [A-Z ]*PRIVATE KEY-----`)
)

// execute is run for tests. It also records the command's output, and the secrets that it was given
// or generated.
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

// learnKeys records the stored credentials of a stopped broker's users.
func learnKeys(data string) {
	l, err := directory.OpenReadOnly(data)
	if err != nil {
		return // the test has damaged it, or runs a broker on it again
	}
	defer l.Close()
	for _, s := range l.Replicas {
		if s.Partition != catalog.Partition() {
			continue
		}
		_ = l.Frames(s, 0, func(f directory.Stretch) (bool, error) {
			records, _ := batch.Decode(nil, f.Frame.Entry.Payload, 4<<20)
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

// keepMetrics records a broker's metrics, if it serves them.
func keepMetrics(t *testing.T, p *local.Process) {
	if p.HTTP == "" {
		return
	}
	resp, err := http.Get("http://" + p.HTTP + "/metrics")
	if err != nil {
		return // it has exited
	}
	defer resp.Body.Close()
	printed := keep(keptText)
	defer printed.Close()
	fmt.Fprintln(printed, "/metrics of a broker of", t.Name())
	if _, err := io.Copy(printed, resp.Body); err != nil {
		t.Error(err)
	}
}

// kept is a writer that also copies to a second one.
type kept struct {
	io.Writer
	second io.Writer
}

// keptFile is a kept that can still be recognized as a file.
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

// Write implements io.Writer. When a broker logs that it is ready, Write records the secret that it
// may have generated.
func (k kept) Write(text []byte) (int, error) {
	_, _ = k.second.Write(text)
	var ready local.ReadyEvent
	if bytes.Contains(text, []byte(terminal.ReadyMessage)) && json.Unmarshal(text, &ready) == nil && ready.Data != "" {
		learnFile(filepath.Join(ready.Data, "secret"))
	}
	return k.Writer.Write(text)
}

// keepAll runs the tests while all processes record their output, and fails if that contains a
// secret. It returns the exit code.
func keepAll(run func() int) int {
	directory, err := os.MkdirTemp("", "troupe-printed-")
	if err == nil {
		err = errors.Join(os.Chmod(directory, 0o777), os.Setenv(keptIn, directory)) // some brokers run as another user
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

// asTroupeItself runs this process as troupe and records its output, including crashes and the logs
// of libraries.
func asTroupeItself() {
	unasked := keep(keptText)
	fmt.Fprintln(unasked, "a crash, or the log of a library, in troupe", strings.Join(os.Args[1:], " "))
	if err := debug.SetCrashOutput(unasked, debug.CrashOptions{}); err != nil {
		panic(err)
	}
	log.SetOutput(keeping(os.Stderr, unasked))
	os.Exit(execute(untilSignalled(), os.Args[1:], os.Stdin, os.Stdout, os.Stderr))
}
