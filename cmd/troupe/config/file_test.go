package config

import (
	"errors"
	"os"
	"strings"
	"testing"

	"troupe/partitions/catalog"
)

func TestUnusualSpacesAreRefused(t *testing.T) {
	for text, want := range map[string]string{
		"log:\n  level:\u00a0warn\n  format: text\n": "yaml: line 3: ",
		"log:\n  level:\u00a0warn\n":                 `:2: "log" is a section`,
		"log:\n  level\u00a0: warn\n":                `:2: unknown setting "log.level\u00a0"`,
		"#\u00a0a\nlog:\n\u00a0\u00a0level: warn\n":  `:3: unknown setting "\u00a0\u00a0level"`,
		"log:\n  level: warn\u00a0\n":                `:2: invalid value "warn\u00a0"`,
		"log:\n  level: warn\n\u00a0\n":              "yaml: line 3: ",
		"log:\n  \u200blevel: warn\n":                `:2: unknown setting "log.\u200blevel"`,
		"# a\u00a0comment\nlog:\n  level: loud\n":    `:3: invalid value "loud"`,
		"cluster:\n  rack: *a\n":                     "unknown anchor",
		"cluster:\n  join: [a, [b]]\n":               ":2: cluster.join must be a list of single values",
		"max.connections: 5\n":                       "in Troupe, set gateway.connections",
		"log:\n  retention:\n    ms: 5\n":            "it is a cluster-wide setting",
	} {
		if _, err := Load(Sources{File: write(t, text)}); !errors.Is(err, ErrInvalid) || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: got %v, want %s", text, err, want)
		}
	}
	e := load(t, Sources{File: write(t, "cluster:\n  rack: a\u00a0\n")})
	if e.Cluster.Rack != "a\u00a0" || len(e.Warnings) != 1 || !strings.Contains(e.Warnings[0], ":2: cluster.rack ends with") {
		t.Errorf("rack %q, warnings %q", e.Cluster.Rack, e.Warnings)
	}
}

func TestListsAndBooleans(t *testing.T) {
	e := load(t, Sources{File: write(t, `
cluster: {join: [a, "b:9644"]}
gateway:
  names:
    - x
    - y
data: {require_initialized: yes}
kafka: {create_topics: Off, listeners: []}
`)})
	if e.Cluster.Join != "a,b:9644" || e.Gateway.Names != "x,y" || !e.Data.RequireInitialized || e.Kafka.CreateTopics {
		t.Errorf("%+v", e.Config)
	}
}

func TestUnexpandedDataDirectory(t *testing.T) {
	t.Chdir(t.TempDir())
	sources := func(path string) Sources {
		return Sources{Flags: []Assignment{{"data.directory", path, "flag --data"}}}
	}
	for _, path := range []string{"~/troupe", "${DATA}/x", "a/$(POD)", "$HOME/x"} {
		if _, err := Load(sources(path)); !errors.Is(err, ErrInvalid) || !strings.Contains(err.Error(), "not expanded") {
			t.Errorf("%s: %v", path, err)
		}
		if err := os.MkdirAll(path, 0o700); err != nil {
			t.Fatal(err)
		}
		if e := load(t, sources(path)); e.Data.Directory != path || len(e.Warnings) != 1 {
			t.Errorf("existing %s: directory %s, warnings %q", path, e.Data.Directory, e.Warnings)
		}
	}
	if e := load(t, sources("old~/cost$")); len(e.Warnings) > 0 {
		t.Error(e.Warnings)
	}
}

// The hints for Kafka's names must not outlive the settings that they point to.
func TestKafkaHintsNameSettings(t *testing.T) {
	for _, name := range []string{"advertised.listeners", "listeners", "log.dirs", "max.connections.per.ip",
		"queued.max.request.bytes", "ssl.keystore.location", "ssl.principal.mapping.rules", "zookeeper.connect"} {
		hint, _, _ := strings.Cut(strings.TrimPrefix(catalog.KafkaSettingHint(name), "in Troupe, set "), " in the")
		for setting := range strings.SplitSeq(hint, " and ") {
			if _, ok := find(setting); !ok {
				t.Errorf("the hint for %s names %q", name, setting)
			}
		}
	}
}
