package terminal

import (
	"fmt"
	"runtime"
	"runtime/debug"
)

// unknown replaces missing build information.
const unknown = "unknown"

// Build is the version information embedded in a program.
type Build struct {
	version string // the module version if there is one, otherwise derived from the commit
	commit  string // unknown if built outside a repository
	time    string // of the commit
	changed bool   // the working tree had uncommitted changes
}

// ThisBuild returns this program's build information.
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

// Source describes the commit that was built.
func (b Build) Source() string {
	switch {
	case b.commit == unknown:
		return unknown
	case b.changed:
		return b.commit + " from " + b.time + " with uncommitted changes"
	}
	return b.commit + " from " + b.time
}

// Version returns the module version if there is one, and otherwise the abbreviated commit.
func Version() string { return ThisBuild().version }

// PrintVersion prints a build's version, commit and platform.
func (s *Session) PrintVersion(b Build) error {
	platform := runtime.GOOS + "/" + runtime.GOARCH
	if s.Output != "json" {
		_, err := fmt.Fprintf(s.Out, "troupe %s, commit %s, %s, %s\n", b.version, b.Source(), runtime.Version(), platform)
		return err
	}
	fields := map[string]any{"version": b.version, "go": runtime.Version(), "platform": platform, "commit": b.commit}
	if b.commit != unknown {
		fields["commit_time"], fields["modified"] = b.time, b.changed
	}
	return s.JSON(fields)
}
