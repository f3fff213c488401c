package architecture

import (
	"fmt"
	"go/ast"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// standardNames maps words that unexported names must not contain to the usual terms.
var standardNames = map[string]string{
	"told": "resp", "asked": "req", "most": "max", "least": "min", "patience": "timeout", "life": "instance",
}

var (
	nameWord      = regexp.MustCompile(`[A-Z]?[a-z]+`)
	dialectPhrase = regexp.MustCompile(`(?i)\b(who|whom|whoever|nobody|somebody|anew|tells\s+whether)\b`)
	packageClause = regexp.MustCompile(`^(Package|Command) [a-z0-9-]+ \w+,? \w+`)
)

// TestVocabulary keeps names and comments in the field's standard terms. It is only a floor.
func TestVocabulary(t *testing.T) { checkAll(t, nonstandardWords) }

func nonstandardWords(f *file) []string {
	var problems []string
	seen := map[string]bool{}
	ast.Inspect(f.tree, func(n ast.Node) bool {
		name, ok := n.(*ast.Ident)
		if !ok || name.IsExported() || seen[name.Name] {
			return true
		}
		seen[name.Name] = true
		words := nameWord.FindAllString(name.Name, -1)
		for i, word := range words {
			atBound := i > 0 && strings.EqualFold(words[i-1], "at") && slices.Contains([]string{"Most", "Least"}, word)
			if better := standardNames[strings.ToLower(word)]; better != "" && !atBound {
				problems = append(problems, fmt.Sprintf("%s: %s: use a standard term such as %q", f.at(name.Pos()), name.Name, better))
			}
		}
		return true
	})
	for _, group := range f.tree.Comments {
		if phrase := dialectPhrase.FindString(group.Text()); phrase != "" {
			problems = append(problems, fmt.Sprintf("%s: %q in a comment: use ordinary technical English", f.at(group.Pos()), phrase))
		}
	}
	if f.tree.Doc != nil && strings.HasSuffix(f.path, "/doc.go") && !packageClause.MatchString(f.tree.Doc.Text()) {
		problems = append(problems, f.path+": start with a sentence that says what the package does")
	}
	return problems
}
