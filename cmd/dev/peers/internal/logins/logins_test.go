package logins

import (
	"context"
	"errors"
	"strings"
	"testing"

	"troupe/cmd/dev/peers/internal/rig"
)

// repeater is a client that prints the same whatever it does.
type repeater struct {
	want string
	err  error
}

func (repeater) name() string                                 { return "repeater" }
func (repeater) prepare(context.Context, *rig.Secured) error  { return nil }
func (r repeater) try(context.Context, login) (string, error) { return r.want, r.err }

func (r repeater) write(context.Context, login, string, string) (string, error) { return r.want, r.err }
func (r repeater) read(context.Context, login, string) (string, error)          { return r.want, r.err }

// Only a client that reads what it wrote logs in, and only one that is told why is refused.
func TestLoginsAreJudged(t *testing.T) {
	s := &rig.Secured{Troupe: "true", Directory: t.TempDir()}
	ended := errors.New("exit status 1")
	for name, test := range map[string]struct {
		client               repeater
		works, checkRejected bool
	}{
		"reads it":          {repeater{want: "from repeater by PLAIN"}, true, false},
		"reads nothing":     {repeater{}, false, false},
		"ends":              {repeater{err: ended}, false, false},
		"is told why":       {repeater{wrongPasswordText, ended}, false, true},
		"repeats the nonce": {repeater{repeatedNonceText + ", and so on", ended}, true, true},
	} {
		l := login{plain, "ann", "a password"}
		if result, err := roundTrip(t.Context(), s, test.client, l); (err == nil) != test.works || (result != "") != test.works {
			t.Errorf("%s: %q, %v", name, result, err)
		}
		if result, err := checkRejected(t.Context(), test.client, l); (err == nil) != test.checkRejected || err != nil && !strings.Contains(err.Error(), "did not report the reason") {
			t.Errorf("%s, with a wrong password: %q, %v", name, result, err)
		}
	}
}
