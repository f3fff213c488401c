package terminal

import (
	"fmt"
	"runtime"
	"runtime/debug"
)

// unknown stands where a build does not tell.
const unknown = "unknown"

// Build is what a program knows of its own making.
type Build struct {
	version string // the module's, where it was installed by one; otherwise from the commit
	commit  string // unknown where it was built outside a repository
	time    string // of the commit
	changed bool   // there were changes that no commit has
}

// ThisBuild reads what the compiler left in this program.
func ThisBuild() Build {
	info, ok := debug.ReadBuildInfo()
	if !ok {
		return Build{version: unknown, commit: unknown}
	}
	return buildOf(info)
}

func buildOf(info *debug.BuildInfo) Build {
	b := Build{version: info.Main.Version, commit: unknown}
	for _, setting := range info.Settings {
		switch setting.Key {
		case "vcs.revision":
			b.commit = setting.Value
		case "vcs.time":
			b.time = setting.Value
		case "vcs.modified":
			b.changed = setting.Value == "true"
		}
	}
	switch {
	case b.version != "" && b.version != "(devel)":
	case b.commit == unknown:
		b.version = "development"
	default:
		b.version = b.commit[:min(12, len(b.commit))]
		if b.changed {
			b.version += "+changes"
		}
	}
	return b
}

// Source names the commit for people.
func (b Build) Source() string {
	switch {
	case b.commit == unknown:
		return unknown
	case b.changed:
		return b.commit + " from " + b.time + " with uncommitted changes"
	}
	return b.commit + " from " + b.time
}

// Version names this build: the module's version where it was installed by one, otherwise the commit it was built from.
func Version() string { return ThisBuild().version }

// PrintVersion prints what a build is.
func (s *Session) PrintVersion(b Build) error {
	platform := runtime.GOOS + "/" + runtime.GOARCH
	if s.Output != "json" {
		_, err := fmt.Fprintf(s.Out, "troupe %s, commit %s, %s, %s\n", b.version, b.Source(), runtime.Version(), platform)
		return err
	}
	answer := map[string]any{"version": b.version, "go": runtime.Version(), "platform": platform, "commit": b.commit}
	if b.commit != unknown {
		answer["commit_time"], answer["modified"] = b.time, b.changed
	}
	return s.JSON(answer)
}
