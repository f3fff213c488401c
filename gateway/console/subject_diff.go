package console

import (
	"context"
	"fmt"
	"strings"

	"troupe/gateway/schema"
	"troupe/gateway/tools/schemaclient"
)

// diffPage shows what changed from one version of a subject to another.
type diffPage struct {
	Name           string
	From, To       *schemaclient.Version
	Verdicts       []verdict
	Unchecked      string // why there are no verdicts
	Level          string // the subject's compatibility level; "" if unknown
	Lines          []diffLine
	Added, Removed int
	Coarse         bool // see diffLines
	Cut            bool // a text or the list of lines is truncated
}

// verdict says whether the records of one version can be read with another.
type verdict struct {
	Direction      string
	Reader, Writer int
	Problems       []schema.Incompatibility
}

// Limits of the page.
const (
	maxDiffBytes   = 2 << 20 // of each version's indented text
	diffLinesShown = 5000
	diffContext    = 5 // unchanged lines around a change
)

func (v *visit) subjectDiff() (err error) {
	ctx, cancel := context.WithTimeout(v.r.Context(), v.registryTimeouts.page)
	defer cancel()
	p := new(diffPage)
	if p.From, err = v.loadVersion(ctx, "from"); err != nil {
		return err
	}
	if p.To, err = v.loadVersion(ctx, "to"); err != nil {
		return err
	}
	p.Name = p.To.Subject
	p.Level, _, _ = v.registryClient().Compatibility(ctx, p.Name) // the page can do without it
	err = v.withSchemaTurn(ctx, func() error {
		p.compareTexts()
		if err := p.checkCompatibility(ctx, v.registryClient()); err != nil {
			p.Unchecked = reasonOf(err)
		}
		return nil
	})
	if err != nil {
		return err
	}
	return v.show("subject-diff", &pageData{
		Title: p.Name + " changes", Section: "schemas", Command: "schema versions " + shell(p.Name), Data: p,
	})
}

// checkCompatibility checks both directions, whatever the subject's level requires.
func (p *diffPage) checkCompatibility(ctx context.Context, c *schemaclient.Client) error {
	var parsed [2]*schema.Schema
	for i, one := range []*schemaclient.Version{p.From, p.To} {
		var err error
		if parsed[i], err = c.Parse(ctx, &one.Schema); err != nil {
			return fmt.Errorf("version %d: %w", one.Version, err)
		}
	}
	p.Verdicts = []verdict{
		{"Backward", p.To.Version, p.From.Version, schema.CheckBackward(parsed[1], parsed[0])},
		{"Forward", p.From.Version, p.To.Version, schema.CheckForward(parsed[1], parsed[0])},
	}
	return nil
}

func (p *diffPage) compareTexts() {
	from, fromCut := versionLines(p.From)
	to, toCut := versionLines(p.To)
	var lines []diffLine
	lines, p.Coarse = diffLines(from, to)
	for _, l := range lines {
		switch l.Change {
		case lineAdded:
			p.Added++
		case lineRemoved:
			p.Removed++
		}
	}
	lines = foldUnchanged(lines, diffContext)
	p.Lines, p.Cut = lines[:min(len(lines), diffLinesShown)], fromCut || toCut || len(lines) > diffLinesShown
}

// versionLines returns everything that identifies a schema: its text, references, metadata and rules.
func versionLines(v *schemaclient.Version) (lines []string, cut bool) {
	add := func(label, source string) {
		if source != "" {
			text, truncated := schemaSource(source).pretty(maxDiffBytes)
			lines, cut = append(lines, strings.Split(label+strings.TrimRight(text, "\n"), "\n")...), cut || truncated
		}
	}
	add("", v.Text)
	for _, r := range v.References {
		lines = append(lines, fmt.Sprintf("reference %q: subject %q version %d", r.Name, r.Subject, r.Version))
	}
	add("metadata: ", string(v.Metadata))
	add("ruleSet: ", string(v.RuleSet))
	return lines, cut
}
