package timeline

import (
	"bytes"
	"cmp"
	"crypto/sha256"
	"embed"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"html/template"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

// Page is the heading of a timeline. All fields are plain text, and optional.
type Page struct {
	Title    string // such as "TestBilling, seed 3"
	Scenario string // the text of the scenario
	Replay   string // the command that repeats the run
	Note     string // such as "replays exactly"
	// Failure is shown if the run failed without an event of KindViolation.
	Failure string
	// Notice is a warning that is shown above the lanes.
	Notice string
}

//go:embed assets
var assets embed.FS

// scripts lists the page's scripts in the order in which they run.
var scripts = []string{"model.js", "shapes.js", "lanes.js", "chart.js", "table.js", "main.js"}

// asset returns an embedded file with the line endings that a browser hashes.
func asset(name string) string {
	b, err := assets.ReadFile("assets/" + name)
	if err != nil {
		panic(err) // the names are constants
	}
	return strings.ReplaceAll(string(b), "\r\n", "\n")
}

// view is the input of page.html.
type view struct {
	Page
	Failed    bool
	Check     string // the name of the violated check
	Policy    string
	Style     template.CSS
	Script    template.JS
	EventJSON template.JS
}

// WriteHTML writes the timeline as one self-contained page. The recorder must have Options.Keep.
func (r *Recorder) WriteHTML(w io.Writer, p Page) error {
	if r == nil || r.store == nil {
		return errors.New("timeline: the recorder keeps no events: set Options.Keep")
	}
	events, notice := r.snapshot()
	slices.SortStableFunc(events, func(a, b Event) int { return cmp.Compare(a.At, b.At) })
	s := newStory(events)
	data, err := encodeEvents(events, s)
	if err != nil {
		return err
	}
	script := "\"use strict\";\n"
	for _, name := range scripts {
		script += asset(name)
	}
	style := asset("page.css")
	v := view{
		Page: p, Failed: s.Violation >= 0 || p.Failure != "", Policy: policy(script, style),
		Style: template.CSS(style), Script: template.JS(script), EventJSON: template.JS(data),
	}
	v.Title, v.Notice = cmp.Or(p.Title, "Simulated run"), strings.TrimSpace(p.Notice+" "+notice)
	if s.Violation >= 0 {
		violation := &events[s.Violation]
		v.Check, v.Failure = violation.label(), cmp.Or(violation.description(), p.Failure)
	}
	page, err := template.New("page").Parse(asset("page.html"))
	if err != nil {
		return err
	}
	return page.Execute(w, v)
}

// WriteFile writes the page to a file, as WriteHTML does. It creates missing directories.
func (r *Recorder) WriteFile(path string, p Page) error {
	var page bytes.Buffer
	err := r.WriteHTML(&page, p)
	if err == nil {
		err = os.MkdirAll(filepath.Dir(path), 0o777)
	}
	if err == nil {
		err = os.WriteFile(path, page.Bytes(), 0o666)
	}
	if err != nil {
		return fmt.Errorf("cannot write the timeline: %w", err)
	}
	return nil
}

// policy returns a content security policy that allows only the page's own script and style sheet.
func policy(script, style string) string {
	hash := func(s string) string {
		sum := sha256.Sum256([]byte(s))
		return "'sha256-" + base64.StdEncoding.EncodeToString(sum[:]) + "'"
	}
	return "default-src 'none'; script-src " + hash(script) + "; style-src " + hash(style) +
		"; base-uri 'none'; form-action 'none'; require-trusted-types-for 'script'"
}

// encodeEvents returns the JSON that model.js reads. Each event is a row of numbers, in which text
// is an index into one table of strings. Package json escapes "<", so no text can end the element.
func encodeEvents(events []Event, s story) ([]byte, error) {
	texts, indexes := []string{}, map[string]int64{}
	intern := func(text string) int64 {
		i, known := indexes[text]
		if !known {
			i = int64(len(texts))
			texts, indexes[text] = append(texts, text), i
		}
		return i
	}
	rows := make([][9]int64, len(events))
	for i := range events {
		e := &events[i]
		rows[i] = [9]int64{
			e.At.Microseconds(), intern(string(e.Kind)), intern(e.Source), intern(e.label()), intern(e.Partition),
			intern(e.Group), e.Offset, e.Count, intern(e.Detail),
		}
	}
	return json.Marshal(map[string]any{"texts": texts, "rows": rows, "story": s})
}
