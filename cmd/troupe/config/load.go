package config

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	"troupe/cmd/troupe/internal/yamltext"
	"troupe/partitions/catalog"
)

// ErrInvalid is what every Error unwraps to.
var ErrInvalid = errors.New("config: invalid")

// Error describes an invalid setting.
type Error struct {
	Where   string // as in Assignment.From
	Message string // what is wrong, and what is valid
}

// Error returns the location and the message.
func (e *Error) Error() string { return e.Where + ": " + e.Message }

// Unwrap returns ErrInvalid.
func (e *Error) Unwrap() error { return ErrInvalid }

// errorAt returns an *Error for a location.
func errorAt(where, pattern string, values ...any) error {
	return &Error{Where: where, Message: fmt.Sprintf(pattern, values...)}
}

// Sources are the sources of settings, in order of increasing precedence.
type Sources struct {
	File        string   // YAML; "" for none
	Environment []string // NAME=value, as os.Environ returns it
	Flags       []Assignment
}

// Assignment is a value that a source gives to a setting.
type Assignment struct {
	Name, Value string
	From        string // the source: "flag --data", "environment TROUPE_DATA_DIRECTORY", "troupe.yaml:3"
}

// Effective is a configuration together with the source of each value.
type Effective struct {
	Config
	Values []Value // in the order of Settings
	// Ignored lists the TROUPE_ variables that neither name nor resemble a setting, sorted.
	Ignored []string
	// Warnings describes values that are in effect but are probably mistakes.
	Warnings []string
	// Temporary is set for a broker that serves one test.
	Temporary bool
}

// Value is a setting in effect.
type Value struct {
	Setting
	Text string // formatted as input
	From string // "default", or the source
}

// Load reads all sources. For an invalid setting it returns an *Error with the name, the location
// and the valid values. If the file cannot be read, it returns the system's error.
func Load(sources Sources) (*Effective, error) {
	given := defaults()
	if sources.File != "" {
		inFile, err := readFile(sources.File)
		if err != nil {
			return nil, err
		}
		given = append(given, inFile...)
	}
	inEnvironment, ignored, err := readEnvironment(sources.Environment)
	if err != nil {
		return nil, err
	}
	given = append(append(given, inEnvironment...), sources.Flags...)

	e := Effective{Ignored: ignored}
	from := make(map[string]string, len(given))
	for _, a := range given {
		if err := a.apply(&e.Config); err != nil {
			return nil, err
		}
		from[a.Name] = a.From
	}
	if warning, err := CheckDirectory(e.Data.Directory); err != nil {
		return nil, errorAt(from["data.directory"], "invalid value %q for data.directory: %v", e.Data.Directory, err)
	} else if warning != "" {
		e.Warnings = append(e.Warnings, from["data.directory"]+": "+warning)
	}
	if err := e.Gateway.Limits.Validate(); err != nil {
		return nil, errorAt("section gateway", "%v", err)
	}
	if err := e.Gateway.validate(); err != nil {
		return nil, errorAt("section gateway", "%v", err)
	}
	if err := e.Tiering.validate(); err != nil {
		return nil, errorAt("section tiering", "%v", err)
	}
	if err := e.Kafka.validate(); err != nil {
		return nil, errorAt("section kafka", "%v", err)
	}
	if err := e.OIDC.Console.validate(); err != nil {
		return nil, errorAt("section oidc", "%v", err)
	}
	if err := e.Cluster.validate(); err != nil {
		return nil, errorAt("section cluster", "%v", err)
	}
	e.applyDefaults()
	e.Registry.IsDefault = from["registry.address"] == fromDefault
	for _, s := range table {
		e.Values = append(e.Values, Value{Setting: s, Text: s.text(&e.Config), From: cmp.Or(from[s.Name], fromDefault)})
		if space := yamltext.EdgeSpace(s.text(&e.Config)); space != "" {
			e.Warnings = append(e.Warnings,
				fmt.Sprintf("%s: %s %s, which is part of the value", from[s.Name], s.Name, space))
		}
	}
	return &e, nil
}

// apply sets the value in c.
func (a Assignment) apply(c *Config) error {
	s, ok := find(a.Name)
	if !ok {
		return unknownSetting(a)
	}
	if err := s.set(c, a.Value); err != nil {
		return errorAt(a.From, "invalid value %q for %s: %v", a.Value, a.Name, err)
	}
	return nil
}

// Named returns what the operator must edit to change the setting that has the given flag: the
// flag, the environment variable, or the name and line in the file.
func (e *Effective) Named(flag string) string {
	i := slices.IndexFunc(e.Values, func(v Value) bool { return v.Flag == flag })
	if i < 0 {
		return "--" + flag
	}
	v := e.Values[i]
	variable, inEnvironment := strings.CutPrefix(v.From, "environment ")
	switch {
	case inEnvironment:
		return variable
	case v.From == "flag --set":
		return "--set " + v.Name
	case v.From == fromDefault || strings.HasPrefix(v.From, "flag "):
		return "--" + flag
	}
	return v.Name + " (" + v.From + ")"
}

// fromDefault is the source of a value that was not set.
const fromDefault = "default"

// defaults returns the table's default values.
func defaults() []Assignment {
	var given []Assignment
	for _, s := range table {
		if s.defaultValue != "" {
			given = append(given, Assignment{s.Name, s.defaultValue, fromDefault})
		}
	}
	return given
}

func find(name string) (Setting, bool) {
	i := slices.IndexFunc(table, func(s Setting) bool { return s.Name == name })
	if i < 0 {
		return Setting{}, false
	}
	return table[i], true
}

// unknownSetting returns the error for an unknown name, with a suggestion.
func unknownSetting(a Assignment) error {
	if hint := catalog.KafkaSettingHint(a.Name); hint != "" {
		return errorAt(a.From, "unknown setting %q; %s", a.Name, hint)
	}
	return errorAt(a.From, "unknown setting %q; the closest match is %s (`troupe config show` lists all settings)",
		a.Name, nearest(a.Name))
}

func nearest(name string) string {
	names := make([]string, len(table))
	for i, s := range table {
		names[i] = s.Name
	}
	return catalog.Nearest(name, names)
}

// isSection reports whether any setting is nested under a name.
func isSection(name string) bool {
	return slices.ContainsFunc(table, func(s Setting) bool { return strings.HasPrefix(s.Name, name+".") })
}
