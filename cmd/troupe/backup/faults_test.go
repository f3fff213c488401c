package backup

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"io/fs"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"troupe/cmd/troupe/internal/objectstore/s3test"
	"troupe/gateway/client"
	"troupe/gateway/troupetest"
	"troupe/partitions/id"
	"troupe/simulation/testenv"
)

// rivals prepares a bucket for two writers, each of which prunes files that the other needs. The first
// merges and extends topic a, and deletes the unused files of topic b and of the schemas. The second
// backs up b and the schemas, and deletes the new files of a.
func rivals(t *testing.T) (c *client.Client, content map[string]string, first, second CreateOptions) {
	ctx, s := t.Context(), newSite(nil)
	c = troupetest.Start(t).Client(t)
	for _, topic := range []string{"a", "b", "newest"} {
		must(c.CreateTopic(ctx, topic, 1, nil))
		produce(t, c, topic, 0, 1)
	}
	rest(t, c, "POST /subjects/b-value/versions", `{"schema":"\"string\""}`)
	must(s.process().Create(ctx, c, CreateOptions{}))
	check(s.Delete(ctx, keys(s, manifestsDir)[0]))
	first = CreateOptions{Selection: Selection{Exclude: []string{"b"}}, NoSchemas: true}
	second = CreateOptions{Selection: Selection{Exclude: []string{"a"}}}
	for range mergeWidth {
		must(s.process().Create(ctx, c, first))
		produce(t, c, "a", 0, 2)
	}
	return c, objects(s), first, second
}

// faultAt makes one request of a process go wrong.
type faultAt struct {
	kind      string
	remaining int // requests before the fault
	cancel    func()
	rival     func()       // takes over the lease, and runs a backup and a prune
	late      func() error // the request that the store has not executed yet
}

func (f *faultAt) intercept(r request) error {
	if f.remaining--; f.remaining >= 0 || f.remaining < -1 && f.kind != "crash" {
		return r.do()
	}
	switch f.kind {
	case "pause":
		f.rival()
		return r.do()
	case "cancel":
		f.cancel()
	case "lost response":
		_ = r.do()
	case "late", "crash":
		if f.late == nil {
			f.late = r.do
		}
	}
	return errInjected
}

func TestFaultAtEveryRequest(t *testing.T) {
	t.Parallel()
	c, content, first, second := rivals(t)
	kinds := []string{"pause", "crash", "late", "lost response", "cancel"}
	if testenv.Reduced() {
		kinds = kinds[:1]
	}
	for _, kind := range kinds {
		for n, reached := 0, true; reached; n++ {
			s, when := newSite(content), fmt.Sprintf("%s at request %d", kind, n)
			ctx, cancel := context.WithCancel(t.Context())
			p, f := s.process(), &faultAt{kind: kind, remaining: n, cancel: cancel}
			f.rival = func() {
				s.advance(leaseDuration)
				if _, err := s.process().run(t.Context(), c, 1, second); err != nil {
					t.Errorf("%s: the rival failed: %v", when, err)
				}
			}
			p.intercept = f.intercept
			m, _ := p.run(ctx, c, 1, first)
			cancel()
			reached = f.remaining < 0
			if f.late != nil {
				f.rival()
				_ = f.late()
			}
			listed := verifyAll(t, NewBucket(s), when)
			if m != nil && !slices.ContainsFunc(listed, func(l *Manifest) bool { return l.ID == m.ID }) {
				t.Fatalf("%s: backup %d succeeded, but is not listed", when, m.Number)
			}
			if _, err := s.process().run(t.Context(), c, 1, CreateOptions{}); err != nil {
				t.Fatalf("%s: the next run failed: %v", when, err)
			}
			wantNoGarbage(t, s, when)
		}
	}
}

// randomFaults injects faults into the requests of processes that run one at a time, or within one
// another's requests.
type randomFaults struct {
	*rand.Rand
	late []func() error
}

// attach makes a process fail. During some of its requests it is paused, and rival runs.
func (f *randomFaults) attach(p *process, rival func()) {
	p.intercept = func(r request) error {
		if len(f.late) > 0 && f.IntN(40) == 0 {
			_, f.late = f.late[0](), f.late[1:]
		}
		switch n := f.IntN(300); {
		case n == 0:
			return errInjected
		case n == 1:
			_ = r.do()
			return errInjected
		case n < 6 && r.op != s3test.Read && r.op != s3test.List:
			f.late = append(f.late, r.do)
			return errInjected
		case n == 6 && r.op == s3test.Delete:
			return fs.ErrPermission
		case n == 7 || n == 8:
			rival()
		}
		return r.do()
	}
	p.alter = func(_ string, b []byte) io.Reader {
		if len(b) > 0 && f.IntN(40) == 0 {
			b[f.IntN(len(b))] ^= 1 << f.IntN(8)
		}
		return bytes.NewReader(b)
	}
}

func TestRandomFaults(t *testing.T) {
	testenv.Long(t)
	for seed := range uint64(2) {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			c, _ := source(t, 1)
			ctx, s, f := t.Context(), newSite(nil), &randomFaults{Rand: rand.New(rand.NewPCG(seed, 0))}
			a, b, succeeded := s.process(), s.process(), 0
			f.attach(b, func() {})
			f.attach(a, func() {
				s.advance(leaseDuration * []time.Duration{0, 1, 1}[f.IntN(3)])
				_, _ = b.run(ctx, c, 1, CreateOptions{})
			})
			for round := range 120 {
				produce(t, c, "t", 0, 1)
				if f.IntN(15) == 0 {
					must(c.DeleteRecords(ctx, "t", map[int32]id.Offset{0: id.Offset(10 * round)}))
				}
				s.advance(leaseDuration / 2)
				if _, err := a.run(ctx, c, 3, CreateOptions{}); err == nil {
					succeeded++
				}
				if listed := verifyAll(t, NewBucket(s), fmt.Sprint("round ", round)); succeeded > 0 && len(listed) == 0 {
					t.Fatalf("round %d: no backup is left", round)
				}
			}
			if t.Logf("%d of 120 runs succeeded", succeeded); succeeded < 10 || succeeded > 110 {
				t.Error("the faults are too frequent or too rare")
			}
			for _, do := range f.late {
				_ = do()
			}
			a.intercept, a.alter, a.now = nil, nil, a.now.Add(refreshInterval)
			s.advance(leaseDuration)
			must(a.run(ctx, c, 3, CreateOptions{}))
			wantNoGarbage(t, s, "at the end")
			restoresTo(t, downloaded(t, s), c)
		})
	}
}
