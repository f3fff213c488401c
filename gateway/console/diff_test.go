package console

import (
	"bytes"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"testing"
)

// checkDiff checks that a diff has both texts, and returns its number of changes.
func checkDiff(t *testing.T, lines []diffLine, from, to []string) (changes int) {
	t.Helper()
	var a, b []string
	for _, l := range lines {
		if l.Change != lineAdded {
			a = append(a, l.Text)
		}
		if l.Change != lineRemoved {
			b = append(b, l.Text)
		}
		if l.Change != "" {
			changes++
		}
		if l.Change != lineAdded && l.From != len(a) || l.Change != lineRemoved && l.To != len(b) {
			t.Fatalf("%+v has wrong line numbers", l)
		}
	}
	if !slices.Equal(a, from) || !slices.Equal(b, to) {
		t.Fatalf("the diff of %q and %q is %v", from, to, lines)
	}
	return changes
}

func TestDiffIsShortest(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	for range 5000 {
		var texts [2][]string
		for i := range texts {
			for range random.IntN(12) {
				texts[i] = append(texts[i], strconv.Itoa(random.IntN(3)))
			}
		}
		from, to := texts[0], texts[1]
		var common [13][13]int // lengths of the longest common subsequences of prefixes
		for i := range from {
			for j := range to {
				if common[i+1][j+1] = max(common[i][j+1], common[i+1][j]); from[i] == to[j] {
					common[i+1][j+1] = common[i][j] + 1
				}
			}
		}
		lines, coarse := diffLines(from, to)
		if got, want := checkDiff(t, lines, from, to), len(from)+len(to)-2*common[len(from)][len(to)]; got != want || coarse {
			t.Fatalf("%q to %q takes %d changes, want %d", from, to, got, want)
		}
	}
}

func TestDiffIsBounded(t *testing.T) {
	for _, changed := range []int{maxDiffEdits / 2, maxDiffEdits/2 + 1} {
		from := slices.Repeat([]string{"x"}, 20_000)
		to := slices.Clone(from)
		for i := range changed {
			from[30*i], to[30*i] = "y", "z"
		}
		lines, coarse := diffLines(from, to)
		if changes := checkDiff(t, lines, from, to); coarse != (2*changed > maxDiffEdits) || !coarse && changes != 2*changed {
			t.Errorf("with %d changed lines: %d changes, coarse is %t", changed, changes, coarse)
		}
	}
}

func TestFoldUnchanged(t *testing.T) {
	lines, _ := diffLines(strings.Split("abcdefghijklmnop", ""), strings.Split("abcDefgHijklmop", ""))
	got := ""
	for _, l := range foldUnchanged(lines, 1) {
		if got += l.Text; l.Folded > 0 {
			got += fmt.Sprintf("[%d]", l.Folded)
		}
	}
	if want := "[2]cdDefghHi[3]mnop"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

func FuzzIndent(f *testing.F) {
	for _, seed := range []string{`{"a" : [1, {}, [ ], {"b":"x\", {y"}],"c":-1.5e3}`, ` "a b" `, `[[[]],[null,true]]`} {
		f.Add([]byte(seed), uint8(9))
	}
	f.Fuzz(func(t *testing.T, document []byte, limit uint8) {
		var want bytes.Buffer
		if !json.Valid(document) || json.Indent(&want, bytes.TrimSpace(document), "", "  ") != nil {
			return
		}
		if got := indent(string(document), want.Len()); got != want.String() {
			t.Errorf("got %s, want %s", got, &want)
		}
		got, cut := decoded{asJSON, string(document)}.pretty(int(limit))
		if !strings.HasPrefix(want.String(), got) || cut != (want.Len() > int(limit)) {
			t.Errorf("with the limit %d: %q, %t", limit, got, cut)
		}
	})
}
