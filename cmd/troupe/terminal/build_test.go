package terminal

import (
	"bytes"
	"encoding/json"
	"runtime"
	"runtime/debug"
	"testing"

	"github.com/google/go-cmp/cmp"
)

// TestVersionNamesTheCommit covers builds from a repository, from an archive, and of an installed
// version.
func TestVersionNamesTheCommit(t *testing.T) {
	const commit, at = "e8a7c6d0123456789abcdef0123456789abcdef0", "2026-12-18T02:00:00Z"
	stamped := func(changed string) []debug.BuildSetting {
		return []debug.BuildSetting{{Key: "vcs.revision", Value: commit}, {Key: "vcs.time", Value: at}, {Key: "vcs.modified", Value: changed}}
	}
	common := func(more map[string]any) map[string]any {
		more["go"], more["platform"] = runtime.Version(), runtime.GOOS+"/"+runtime.GOARCH
		return more
	}
	for _, c := range []struct {
		module   string
		settings []debug.BuildSetting
		text     string
		json     map[string]any
	}{
		{"(devel)", stamped("false"), "troupe e8a7c6d01234, commit " + commit + " from " + at,
			map[string]any{"version": "e8a7c6d01234", "commit": commit, "commit_time": at, "modified": false}},
		{"v0.0.0-20261218020000-e8a7c6d01234+dirty", stamped("true"),
			"troupe v0.0.0-20261218020000-e8a7c6d01234+dirty, commit " + commit + " from " + at + " with uncommitted " +
				"changes",
			map[string]any{"version": "v0.0.0-20261218020000-e8a7c6d01234+dirty", "commit": commit, "commit_time": at, "modified": true}},
		{"(devel)", nil, "troupe development, commit unknown", map[string]any{"version": "development", "commit": "unknown"}},
		{"v1.2.3", nil, "troupe v1.2.3, commit unknown", map[string]any{"version": "v1.2.3", "commit": "unknown"}},
	} {
		b := buildOf(&debug.BuildInfo{Main: debug.Module{Version: c.module}, Settings: c.settings})
		for _, output := range []string{"table", "json"} {
			var out bytes.Buffer
			if err := (&Session{Output: output, Out: &out}).PrintVersion(b); err != nil {
				t.Fatal(err)
			}
			var got map[string]any
			if output == "table" {
				if want := c.text + ", " + runtime.Version() + ", " + runtime.GOOS + "/" + runtime.GOARCH + "\n"; out.String() != want {
					t.Errorf("got  %swant %s", out.String(), want)
				}
			} else if err := json.Unmarshal(out.Bytes(), &got); err != nil {
				t.Error(err)
			} else if diff := cmp.Diff(common(c.json), got); diff != "" {
				t.Errorf("(-want +got):\n%s", diff)
			}
		}
	}
}
