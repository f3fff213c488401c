package answers

import (
	"fmt"
	"strconv"
	"strings"
	"testing"
)

// write formats responses as they are recorded: a line for each structure.
//
//	# ListOffsets: the end
//	versions 1 2 3
//	Topics[orders].Partitions[0] Timestamp=-1 Offset=5
func write(all []requestLog) []byte {
	var out strings.Builder
	for i, a := range all {
		if i > 0 {
			out.WriteByte('\n')
		}
		fmt.Fprintf(&out, "# %s\n", a.name)
		for _, one := range a.observations {
			fmt.Fprintf(&out, "versions %s\n", spaced(one.versions))
			of := ""
			for i, f := range one.facts {
				if f.of != of {
					if i > 0 {
						out.WriteByte('\n')
					}
					of = f.of
					out.WriteString(of)
				}
				fmt.Fprintf(&out, " %s=%s", f.name, f.value)
			}
			if len(one.facts) > 0 {
				out.WriteByte('\n')
			}
		}
	}
	return []byte(out.String())
}

func spaced(versions []int16) string { return strings.Trim(fmt.Sprint(versions), "[]") }

// parse reads what write has written.
func parse(t *testing.T, text string) (all []requestLog) {
	for _, line := range strings.Split(text, "\n") {
		words := strings.Fields(line)
		switch {
		case len(words) == 0:
		case words[0] == "#":
			all = append(all, requestLog{name: strings.TrimPrefix(line, "# ")})
		case words[0] == "versions":
			one := observation{}
			for _, w := range words[1:] {
				v, err := strconv.ParseInt(w, 10, 16)
				if err != nil {
					t.Fatalf("%q: %v", line, err)
				}
				one.versions = append(one.versions, int16(v))
			}
			last := &all[len(all)-1]
			last.observations = append(last.observations, one)
		default:
			observations := all[len(all)-1].observations
			last := &observations[len(observations)-1]
			for _, w := range words[1:] {
				name, value, _ := strings.Cut(w, "=")
				last.facts = append(last.facts, fact{words[0], name, value})
			}
		}
	}
	return all
}
