package remote

import (
	"errors"
	"strings"
	"testing"
	"time"

	"troupe/partitions/id"
)

func TestRefusalsAreReported(t *testing.T) {
	shifted := func(by time.Duration) func(*Options) {
		return func(o *Options) { o.Now = func() time.Time { return time.Now().Add(by) } }
	}
	knowsNewer := func(o *Options) {
		o.CheckStart = func(id.Node, uint64, uint64) error { return errors.New("outdated") }
	}
	foreign := func(o *Options) {
		withSecrets(second)(o)
		o.Identity.Cluster++
	}
	for name, c := range map[string]struct {
		dialed func(*Options) // changes node 2, which node 1 dials
		want   map[id.Node]RefusalCause
		logged string
	}{
		"not yet valid": {shifted(2 * validBefore), map[id.Node]RefusalCause{2: PeerCertificateDates}, "certificate dates"},
		"expired":       {shifted(-2 * validAfter), map[id.Node]RefusalCause{2: PeerCertificateDates}, "certificate dates"},
		"other secret":  {withSecrets(second), map[id.Node]RefusalCause{2: PeerUntrusted}, "wrong secret"},
		"other cluster": {foreign, map[id.Node]RefusalCause{2: PeerForeign}, "another cluster"},
		"old snapshot":  {knowsNewer, map[id.Node]RefusalCause{1: PeerOutdated, 2: SelfOutdated}, "copied directory"},
	} {
		t.Run(name, func(t *testing.T) {
			refusals := make(chan Refusal, 16)
			collect := func(o *Options) { o.Refused = func(r Refusal) { refusals <- r } }
			w := newDirectory()
			a, b := w.open(t, 1, withSecrets(first), collect), w.open(t, 2, withSecrets(first), collect, c.dialed)
			a.fails(t, 2)
			a.log.says(t, "cannot connect to peer", c.logged) // follows the report
			if len(refusals) != len(c.want) {
				t.Fatalf("%d refusals, want %v", len(refusals), c.want)
			}
			for range c.want {
				if r := <-refusals; r.Cause != c.want[r.Node] || r.NotAfter.IsZero() == (r.Cause == PeerCertificateDates) {
					t.Errorf("got %+v, want %v", r, c.want)
				}
			}
			if c.want[2] == PeerCertificateDates {
				b.log.says(t, "peer handshake failed")
				if strings.Contains(a.log.String()+b.log.String(), "wrong secret") {
					t.Error("a log blames the secret")
				}
			}
		})
	}
}
