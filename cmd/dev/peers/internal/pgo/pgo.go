package pgo

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"

	"github.com/google/pprof/profile"
)

// usedFrames is how many of a sample's innermost frames the compiler reads.
const usedFrames = 2

// Run merges the CPU profiles in the named files, and writes the result to out.
func Run(_ context.Context, files []string, out io.Writer) error {
	if len(files) == 0 {
		return errors.New("usage: peers pgo CPU-PROFILE... > FILE")
	}
	var all []*profile.Profile
	for _, file := range files {
		data, err := os.ReadFile(file)
		if err != nil {
			return err
		}
		p, err := profile.ParseData(data)
		if err != nil {
			return fmt.Errorf("%s: %w", file, err)
		}
		all = append(all, strip(p))
	}
	merged, err := profile.Merge(all)
	if err != nil {
		return err
	}
	return merged.Write(out)
}

// strip removes what the compiler does not read. That includes every path, and most of the size.
func strip(p *profile.Profile) *profile.Profile {
	p.Mapping, p.Comments, p.TimeNanos = nil, nil, 0
	for _, s := range p.Sample {
		*s = profile.Sample{Location: s.Location[:min(usedFrames, len(s.Location))], Value: s.Value}
	}
	for _, l := range p.Location {
		l.Mapping, l.Address = nil, 0
	}
	for _, f := range p.Function {
		f.Filename, f.SystemName = "", ""
	}
	return p
}
