package pgo

import (
	"bytes"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/pprof/profile"
)

func TestMergeKeepsCallsAndDropsPaths(t *testing.T) {
	program := &profile.Mapping{ID: 1, File: "/home/ann/troupe", Limit: 100}
	p := &profile.Profile{SampleType: []*profile.ValueType{{Type: "samples", Unit: "count"}},
		PeriodType: &profile.ValueType{}, Mapping: []*profile.Mapping{program}}
	for i, name := range []string{"callee", "caller", "main"} {
		f := &profile.Function{ID: uint64(i + 1), Name: name, Filename: "/home/ann/main.go", StartLine: 10}
		p.Function = append(p.Function, f)
		p.Location = append(p.Location, &profile.Location{ID: f.ID, Mapping: program, Address: f.ID,
			Line: []profile.Line{{Function: f, Line: 13}}})
	}
	p.Sample = []*profile.Sample{{Location: p.Location, Value: []int64{3}}}
	var in, out bytes.Buffer
	if err := p.Write(&in); err != nil {
		t.Fatal(err)
	}
	file := filepath.Join(t.TempDir(), "cpu.pprof")
	if err := os.WriteFile(file, in.Bytes(), 0o644); err != nil {
		t.Fatal(err)
	}
	if err := Run(t.Context(), []string{file, file}, &out); err != nil {
		t.Fatal(err)
	}
	got, err := profile.Parse(&out)
	if err != nil {
		t.Fatal(err)
	}
	if text := got.String(); strings.Contains(text, "/home") || strings.Contains(text, "main") {
		t.Errorf("the profile has a path or an outer frame:\n%s", text)
	}
	if len(got.Sample) != 1 || got.Sample[0].Value[0] != 6 || len(got.Sample[0].Location) != 2 {
		t.Fatalf("want one call with 6 samples:\n%s", got)
	}
	if site := got.Sample[0].Location[1].Line[0]; site.Function.Name != "caller" || site.Line-site.Function.StartLine != 3 {
		t.Errorf("want a call in line 3 of caller:\n%s", got)
	}
}
