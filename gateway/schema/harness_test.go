package schema

import (
	"fmt"
	"hash/fnv"
	"math/rand/v2"
	"strings"
	"testing"

	"troupe/simulation/testenv"
)

func mustParse(t testing.TB, typ Type, text string, references ...Reference) *Schema {
	t.Helper()
	s, err := Parse(Source{Type: typ, Text: text, References: references})
	if err != nil {
		t.Fatalf("%v\n%.2000s", err, text)
	}
	return s
}

func reference(typ Type, name, text string, references ...Reference) Reference {
	return Reference{Name: name, Source: &Source{Type: typ, Text: text, References: references}}
}

func wantError(t *testing.T, err error, part string) {
	t.Helper()
	if err == nil || !strings.Contains(err.Error(), part) {
		t.Errorf("got error %v, want one with %q", err, part)
	}
}

// evolution is a change of schema. want is the start of the first backward incompatibility, or
// empty if there must be none.
type evolution struct{ name, previous, next, want string }

func checkEvolutions(t *testing.T, typ Type, wrap func(string) string, cases []evolution) {
	for _, c := range cases {
		t.Run(c.name, func(t *testing.T) {
			previous, next := mustParse(t, typ, wrap(c.previous)), mustParse(t, typ, wrap(c.next))
			got := CheckBackward(next, previous)
			if (c.want == "") != (got == nil) || got != nil && !strings.HasPrefix(got[0].String(), c.want) {
				t.Errorf("got %q, want %q", got, c.want)
			}
			if mirrored := CheckForward(previous, next); len(mirrored) != len(got) {
				t.Errorf("the mirrored forward check gives %q, not %q", mirrored, got)
			}
			if own := CheckBackward(next, mustParse(t, typ, next.Normalized())); own != nil {
				t.Errorf("the schema cannot read its own data: %q", own)
			}
		})
	}
}

func unchanged(text string) string { return text }

// checkFixedPoints checks that both renderings survive parsing.
func checkFixedPoints(t *testing.T, s *Schema, references ...Reference) {
	t.Helper()
	if again := mustParse(t, s.Type(), s.Text(), references...).Text(); again != s.Text() {
		t.Errorf("Text changes from\n%s\nto\n%s", s.Text(), again)
	}
	if again := mustParse(t, s.Type(), s.Normalized(), references...).Normalized(); again != s.Normalized() {
		t.Errorf("Normalized changes from\n%s\nto\n%s", s.Normalized(), again)
	}
}

// dice makes a generator's decisions. Each depends only on the seed and on its own name, so two
// runs that differ in mutation give similar schemas, with a few independent changes.
type dice struct {
	seed uint64
	// mutation is the percentage of decisions that are made differently.
	mutation int
}

// pairOfDice returns the dice for an old and a new schema.
func pairOfDice(seed int) (previous, next dice) {
	return dice{seed: uint64(seed)}, dice{seed: uint64(seed), mutation: 3 + 4*(seed%5)}
}

func (d dice) roll(name string, n int) int {
	h := fnv.New64a()
	h.Write([]byte(name))
	r := rand.New(rand.NewPCG(d.seed, h.Sum64()))
	original, other := r.IntN(n), r.IntN(n)
	if r.IntN(100) < d.mutation {
		return other
	}
	return original
}

func (d dice) choose(name string, options ...string) string {
	return options[d.roll(name, len(options))]
}

// pairs returns the number of pairs for a property test.
func pairs(full int) int {
	if testenv.Reduced() {
		return full / 25
	}
	return full
}

// checkShare fails unless part is at least the given percentage of whole.
func checkShare(t *testing.T, what string, part, whole, percent int) {
	t.Helper()
	report := fmt.Sprintf("%s: %d of %d", what, part, whole)
	if part == 0 || part*100 < whole*percent {
		t.Errorf("%s, want at least %d%%", report, percent)
	}
	t.Log(report)
}
