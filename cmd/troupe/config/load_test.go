package config

import (
	"encoding/binary"
	"errors"
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"testing"
	"time"
	"unicode/utf16"

	"github.com/google/go-cmp/cmp"

	"troupe/gateway"
)

// write creates a configuration file.
func write(t *testing.T, text string) string {
	t.Helper()
	name := filepath.Join(t.TempDir(), "troupe.yaml")
	if err := os.WriteFile(name, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return name
}

// load loads sources that must be valid.
func load(t *testing.T, sources Sources) *Effective {
	t.Helper()
	e, err := Load(sources)
	if err != nil {
		t.Fatal(err)
	}
	return e
}

// TestDefaults loads a configuration without any source.
func TestDefaults(t *testing.T) {
	e := load(t, Sources{})
	want := Config{
		Data:     Data{Directory: "./troupe-data", Syncs: 8, ScrubBytes: AutoRate, ScrubEvery: day, CompactionBytes: 64 << 20, Compactions: 1},
		Gateway:  Gateway{Address: "127.0.0.1:9642", CertificateName: "cn", Limits: gateway.Limits{}.WithDefaults()},
		Tiering:  Tiering{Uploads: 2},
		Kafka:    Kafka{Address: "127.0.0.1:9092", Addressing: "auto", CreateTopics: true},
		Registry: Registry{Address: "127.0.0.1:8081", IsDefault: true},
		OIDC:     OIDC{Console: ConsoleLogin{Scopes: "profile,email"}},
		Peer:     Peer{Address: "127.0.0.1:9643"},
		Gossip:   Gossip{Address: "127.0.0.1:9644"},
		HTTP:     HTTP{Address: "127.0.0.1:9645", PartitionSeries: 1000, GroupSeries: 1000, MetricsLogin: "auto"},
		Log:      Log{Level: "info", Format: "auto", SlowRequest: time.Second},
		Serve:    Serve{DrainTime: 10 * time.Second},
	}
	if diff := cmp.Diff(want, e.Config); diff != "" {
		t.Error(diff)
	}
	for _, v := range e.Values {
		if v.From != "default" {
			t.Errorf("%s comes from %s", v.Name, v.From)
		}
	}
}

// TestPrecedence sets each setting in one more source than the previous one. The last source wins,
// and is named.
func TestPrecedence(t *testing.T) {
	file := write(t, `
# what a stranger writes
data: {directory: /file}
gateway:
  address: 127.0.0.1:1
  idle_time: 7d
  frame_bytes: 16 MiB
gateway.wait_time: 50ms
http:
  # address: off
`)
	e := load(t, Sources{
		File:        file,
		Environment: []string{"HOME=/", "TROUPE_DATA_DIRECTORY=/environment", "TROUPE_GATEWAY_ADDRESS=127.0.0.1:2", "TROUPE_HTTP_ADDRESS="},
		Flags:       []Assignment{{"gateway.address", "127.0.0.1:3", "flag --gateway"}},
	})
	type source struct{ Text, From string }
	got := map[string]source{}
	for _, v := range e.Values {
		if v.From != "default" {
			got[v.Name] = source{v.Text, v.From}
		}
	}
	want := map[string]source{
		"data.directory":      {"/environment", "environment TROUPE_DATA_DIRECTORY"},
		"gateway.address":     {"127.0.0.1:3", "flag --gateway"},
		"gateway.idle_time":   {"7d", file + ":6"},
		"gateway.frame_bytes": {"16MiB", file + ":7"},
		"gateway.wait_time":   {"50ms", file + ":8"},
		"http.address":        {"", "environment TROUPE_HTTP_ADDRESS"},
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Error(diff)
	}
	limits := gateway.Limits{IdleTime: 7 * day, FrameBytes: 16 << 20, WaitMillis: 50}.WithDefaults()
	if diff := cmp.Diff(limits, e.Gateway.Limits); diff != "" {
		t.Error(diff)
	}
	if e.Data.Directory != "/environment" || e.Gateway.Address != "127.0.0.1:3" || e.HTTP.Address != "" {
		t.Errorf("%+v", e.Config)
	}
}

// TestWrongFile checks that the error for an invalid file has the line and what is valid.
func TestWrongFile(t *testing.T) {
	for _, c := range []struct{ name, text, want string }{
		{"unknown key", "gateway:\n  adress: x\n", `:2: unknown setting "gateway.adress"; the closest match is gateway.address`},
		{"unknown section", "gatway:\n  address: x\n", `:2: unknown setting "gatway.address"; the closest match is gateway.address`},
		{"a section that is a value", "gateway: 127.0.0.1:9642\n", `:1: "gateway" is a section, not a setting`},
		{"no space behind a colon", "gateway:\n  address:127.0.0.1:9642\n", ":2: \"gateway\" is a section, not a " +
			"setting; put its settings on indented lines below it, as NAME: VALUE (with a space"},
		{"a value that is a list", "gateway:\n  address: [a, b]\n", ":2: gateway.address must be a single value"},
		{"a value that is a section", "data:\n  directory:\n    name: x\n", `:3: unknown setting "data.directory.name"`},
		{"twice", "log:\n  level: info\nlog.level: warn\n", ":3: log.level is already set on line 2"},
		{"not YAML", "gateway: [\n", "yaml: line 1: "},
		{"a tab", "gateway:\n\taddress: 127.0.0.1:1\n", "yaml: line 2: "},
		{"too many spaces", "log:\n  level: warn\n    format: text\n", "yaml: line 3: "},
		{"copied with its fence", "```yaml\nlog:\n  level: warn\n```\n", "cannot start any token"},
		{"an open quotation mark", "cluster:\n  rack: \"a\n", "unexpected end of stream"},
		{"a code page", "# a comment\ncluster:\n  rack: z\xfcrich\n", "UTF-8"},
		{"UTF-32", "\xff\xfe\x00\x00#\x00\x00\x00", "UTF-32"},
		{"UTF-16 without its mark", "#\x00\n\x00", "UTF-16 without a byte-order mark"},
		{"a list", "- gateway\n", ":1: the file must contain sections"},
		{"two documents", "log: {level: warn}\n---\nlog: {level: info}\n", "only one YAML document"},
		{"no level", "log:\n  level: loud\n", `:2: invalid value "loud" for log.level: must be one of debug, info, warn, error`},
		{"no size", "gateway:\n  frame_bytes: big\n", "1MiB"},
		{"no rate", "data:\n  scrub_bytes: 0\n", "off or a size"},
		{"no limit", "gateway:\n  connections: 0\n", "from 1 to"},
		{"a negative time", "gateway:\n  idle_time: -5s\n", "positive duration"},
		{"no unit", "gateway:\n  idle_time: 5\n", "10s, 5m or 7d"},
		{"too short", "gateway:\n  wait_time: 1us\n", "between 1ms and"},
		{"a decimal comma", "gateway:\n  frame_bytes: 16,5MiB\n", `"16,5MiB" for gateway.frame_bytes: must be a size`},
		{"a list of addresses", "gateway:\n  address: 10.0.0.5 10.0.0.6:9642\n", "HOST:PORT"},
		{"a seed with an impossible port", "cluster: {join: 'a:99999'}\n", "HOST or HOST:PORT"},
		{"seeds divided by semicolons", "cluster: {join: 'a;b'}\n", "HOST or HOST:PORT"},
		{"no port", "gateway:\n  address: localhost\n", "HOST:PORT"},
		{"a port too far", "gateway:\n  address: localhost:99999\n", "HOST:PORT"},
		{"no switch", "http:\n  pprof: maybe\n", "true or false"},
		{"an empty path", "data:\n  directory: ''\n", "must not be empty"},
		{"a seed without a name", "cluster: {join: 'a,'}\n", "HOST or HOST:PORT"},
		{"a host with a port", "cluster: {advertise: 'a:1'}\n", "without a port"},
		{"a reference", "data: &a {directory: x}\nlog: *a\n", ":2: log must be a single value"},
	} {
		t.Run(c.name, func(t *testing.T) {
			_, err := Load(Sources{File: write(t, c.text)})
			if !errors.Is(err, ErrInvalid) || !strings.Contains(err.Error(), c.want) || !strings.Contains(err.Error(), "troupe.yaml") {
				t.Errorf("%v\nwant %s", err, c.want)
			}
		})
	}
	t.Run("no file", func(t *testing.T) {
		_, err := Load(Sources{File: "/nowhere/troupe.yaml"})
		if !errors.Is(err, os.ErrNotExist) || !strings.Contains(err.Error(), "--config") {
			t.Error(err)
		}
	})
	for _, empty := range []string{"", "# nothing\n", "---\n"} {
		if _, err := Load(Sources{File: write(t, empty)}); err != nil {
			t.Errorf("%q: %v", empty, err)
		}
	}
}

// TestEncodings reads files as editors on Windows save them.
func TestEncodings(t *testing.T) {
	const text = "cluster:\r\n  rack: zürich\r\n"
	little, big := []byte("\xff\xfe"), []byte("\xfe\xff")
	for _, unit := range utf16.Encode([]rune(text)) {
		little, big = binary.LittleEndian.AppendUint16(little, unit), binary.BigEndian.AppendUint16(big, unit)
	}
	for name, saved := range map[string]string{"UTF-8": text, "with its mark": "\ufeff" + text, "UTF-16": string(little),
		"the other UTF-16": string(big)} {
		if rack := load(t, Sources{File: write(t, saved)}).Cluster.Rack; rack != "zürich" {
			t.Errorf("%s: rack %q", name, rack)
		}
	}
}

// TestAsTyped accepts the common spellings of values.
func TestAsTyped(t *testing.T) {
	e := load(t, Sources{File: write(t, "cluster: {join: 'a, b:9644 , [::1]:9644'}\nlog: {level: WARN}\ngateway: {frame_bytes: '16,777,216'}\n")})
	if e.Cluster.Join != "a,b:9644,[::1]:9644" || e.Log.Level != "warn" || e.Gateway.Limits.FrameBytes != 16<<20 {
		t.Errorf("%+v %+v %d", e.Cluster, e.Log, e.Gateway.Limits.FrameBytes)
	}
}

// TestEnvironment checks that misspelled variables are errors, and that unrelated ones are ignored.
func TestEnvironment(t *testing.T) {
	for _, c := range []struct{ name, variable, want string }{
		{"a typing error", "TROUPE_GATEWAY_ADRESS=x", "closest match is TROUPE_GATEWAY_ADDRESS"},
		{"the wrong section", "TROUPE_GATWAY_ADDRESS=x", "closest match is TROUPE_GATEWAY_ADDRESS"},
		{"the client's", "TROUPE_BROCKER=x", "closest match is TROUPE_BROKER"},
		{"the flag's name", "TROUPE_SECRET_FILE=x", "closest match is TROUPE_CLUSTER_SECRET_FILE"},
		{"a section that is a flag, too", "TROUPE_GATEWAY=x", "closest match is TROUPE_GATEWAY_ADDRESS"},
		{"an abbreviation", "TROUPE_DATA_DIR=x", "closest match is TROUPE_DATA_DIRECTORY"},
		{"a key without its section", "TROUPE_RESERVE_BYTES=x", "closest match is TROUPE_DATA_RESERVE_BYTES"},
		{"a misspelt flag", "TROUPE_JION=x", "closest match is TROUPE_CLUSTER_JOIN"},
		{"lower case", "TROUPE_log_level=x", "closest match is TROUPE_LOG_LEVEL"},
		{"an unknown key in a section", "TROUPE_CLUSTER_SEEDS=x", "closest match is TROUPE_CLUSTER_"},
		{"a value that is none", "TROUPE_LOG_LEVEL=loud", "environment TROUPE_LOG_LEVEL: invalid value \"loud\" for log.level"},
	} {
		t.Run(c.name, func(t *testing.T) {
			if _, err := Load(Sources{Environment: []string{c.variable}}); !errors.Is(err, ErrInvalid) || !strings.Contains(err.Error(), c.want) {
				t.Errorf("%v\nwant %s", err, c.want)
			}
		})
	}
	load(t, Sources{Environment: []string{"TROUPE_BROKER=x", "TROUPE_CONFIG=y", "TROUPETTE=z",
		// a shell with login variables may also start brokers
		"TROUPE_USER=ann", "TROUPE_PASSWORD=p", "TROUPE_LOGIN=l", "TROUPE_AUTHORITY=a",

		"TROUPE_SERVICE_HOST=10.0.0.1", "TROUPE_SERVICE_PORT_CLIENTS=9642", "TROUPE_PORT=tcp://10.0.0.1:9642",
		"TROUPE_PORT_9642_TCP=tcp://10.0.0.1:9642", "TROUPE_GATEWAY_PORT_9642_TCP_ADDR=10.0.0.1", "TROUPE_GATEWAY_SERVICE_PORT=1"}})
}

func TestUnrelatedVariablesAreIgnored(t *testing.T) {
	for _, name := range []string{"TROUPE_VERSION", "TROUPE_HOME", "TROUPE_IMAGE", "TROUPE_TAG", "TROUPE_ENV", "TROUPE_UID",
		"TROUPE_HOST", "TROUPE_SERVICE_HOST", "TROUPE_KAFKA_PORT", "TROUPE_KAFKA_PORT_9092_TCP_ADDR"} {
		e := load(t, Sources{Environment: []string{name + "=1", "TROUPE_BROKER=x", "TROUPE_LOG_LEVEL=warn"}})
		if len(e.Ignored) != 1 || e.Ignored[0] != name || e.Log.Level != "warn" {
			t.Errorf("%s: ignored %q, log level %q", name, e.Ignored, e.Log.Level)
		}
	}
}

// TestSecretOpensPorts checks that with a secret, the default peer and gossip addresses are on all
// interfaces.
func TestSecretOpensPorts(t *testing.T) {
	e := load(t, Sources{Flags: []Assignment{{"cluster.secret_file", "s", "flag"}, {"gossip.address", "127.0.0.1:1", "flag"}}})
	if got := e.Peer.Address + " " + e.Gossip.Address; got != ":9643 127.0.0.1:1" {
		t.Error(got)
	}
}

// TestContradictions checks settings that are valid alone but not together.
func TestContradictions(t *testing.T) {
	for _, c := range []struct{ name, text, want string }{
		{"an expectation without names", "cluster: {bootstrap_expect: 3, join: 'a,b'}\n", "exactly 3 addresses, including this broker's; got 2"},
		{"half a certificate", "cluster: {certificate_file: a}\n", "cluster.key_file"},
		{"half a clients' certificate", "gateway: {certificate_file: a}\n", "--key"},
		{"names with ports", "gateway: {names: 'a,b:9642'}\n", "without ports"},
	} {
		t.Run(c.name, func(t *testing.T) {
			if _, err := Load(Sources{File: write(t, c.text)}); !errors.Is(err, ErrInvalid) || !strings.Contains(err.Error(), c.want) {
				t.Errorf("%v\nwant %s", err, c.want)
			}
		})
	}
}

// TestFlags checks that an error names the invalid flag.
func TestFlags(t *testing.T) {
	_, err := Load(Sources{Flags: []Assignment{{"gateway.idletime", "5s", "flag --set"}}})
	if !errors.Is(err, ErrInvalid) || !strings.Contains(err.Error(), "flag --set") || !strings.Contains(err.Error(), "gateway.idle_time") {
		t.Error(err)
	}
}

// TestTable checks the invariants of the table of settings.
func TestTable(t *testing.T) {
	var c Config
	fields := map[any]string{}
	names, flags := map[string]bool{}, map[string]bool{}
	for _, s := range Settings() {
		if names[s.Name] || s.Flag != "" && flags[s.Flag] {
			t.Errorf("%s or its flag %s stands twice", s.Name, s.Flag)
		}
		names[s.Name], flags[s.Flag] = true, true
		if other, taken := fields[s.field(&c)]; taken {
			t.Errorf("%s and %s are one field", s.Name, other)
		}
		fields[s.field(&c)] = s.Name
		if s.Description == "" || strings.HasSuffix(s.Description, ".") {
			t.Errorf("%s is described as %q", s.Name, s.Description)
		}
		if injected.MatchString(s.Environment()) {
			t.Errorf("%s looks like what Kubernetes injects", s.Environment())
		}
	}
	// Every limit of the gateway can be set.
	limits := reflect.ValueOf(&c.Gateway.Limits).Elem()
	for i := range limits.NumField() {
		if _, ok := fields[limits.Field(i).Addr().Interface()]; !ok {
			t.Errorf("gateway.Limits.%s has no line in the table of setting.go", limits.Type().Field(i).Name)
		}
	}
}

// TestTextReadsBack checks that every effective value round-trips through its text.
func TestTextReadsBack(t *testing.T) {
	first := load(t, Sources{File: write(t, "gateway: {frame_bytes: 10000001, idle_time: 1500ms, linger_time: 36h}\n")})
	var again []Assignment
	for _, v := range first.Values {
		again = append(again, Assignment{v.Name, v.Text, "flag"})
	}
	first.Registry.IsDefault = false // the address is now given
	if diff := cmp.Diff(first.Config, load(t, Sources{Flags: again}).Config); diff != "" {
		t.Error(diff)
	}
}
