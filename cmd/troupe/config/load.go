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

// Error is a setting that cannot be meant.
type Error struct {
	Where   string // as in Assignment.From
	Message string // what is wrong, and what would be right
}

// Error returns place and message.
func (e *Error) Error() string { return e.Where + ": " + e.Message }

// Unwrap returns ErrInvalid.
func (e *Error) Unwrap() error { return ErrInvalid }

// wrong makes an Error.
func wrong(where, pattern string, values ...any) error {
	return &Error{Where: where, Message: fmt.Sprintf(pattern, values...)}
}

// Sources are where settings may be given, weakest first.
type Sources struct {
	File        string   // YAML; "" for none
	Environment []string // NAME=value, as os.Environ returns it
	Flags       []Assignment
}

// Assignment is a setting given a value somewhere.
type Assignment struct {
	Name, Value string
	From        string // where it stands: "flag --data", "environment TROUPE_DATA_DIRECTORY", "troupe.yaml:3"
}

// Effective is a configuration that knows where it comes from.
type Effective struct {
	Config
	Values []Value // in the order of Settings
	// Ignored lists the TROUPE_ variables that neither name nor resemble a setting, sorted.
	Ignored []string
	// Warnings describes values that are in effect but are probably mistakes.
	Warnings []string
}

// Value is a setting in effect.
type Value struct {
	Setting
	Text string // as it would be written
	From string // "default", or where it was given
}

// Load reads all sources. It returns an *Error that names the setting, where it stands and what can stand there; or the
// system's error about the file.
func Load(sources Sources) (*Effective, error) {
	given := standards()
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
		return nil, wrong(from["data.directory"], "invalid value %q for data.directory: %v", e.Data.Directory, err)
	} else if warning != "" {
		e.Warnings = append(e.Warnings, from["data.directory"]+": "+warning)
	}
	if err := e.Gateway.Limits.Validate(); err != nil {
		return nil, wrong("section gateway", "%v", err)
	}
	if err := e.Gateway.validate(); err != nil {
		return nil, wrong("section gateway", "%v", err)
	}
	if err := e.Kafka.validate(); err != nil {
		return nil, wrong("section kafka", "%v", err)
	}
	if err := e.Cluster.validate(); err != nil {
		return nil, wrong("section cluster", "%v", err)
	}
	e.complete()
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
		return unknown(a)
	}
	if err := s.set(c, a.Value); err != nil {
		return wrong(a.From, "invalid value %q for %s: %v", a.Value, a.Name, err)
	}
	return nil
}

// Named says what to change for another value of the setting that has a flag: the flag, the variable, or the name in the file and its line.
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

// fromDefault is where a value comes from that nobody gave.
const fromDefault = "default"

// standards are the defaults that the table holds.
func standards() []Assignment {
	var given []Assignment
	for _, s := range table {
		if s.standard != "" {
			given = append(given, Assignment{s.Name, s.standard, fromDefault})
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

// unknown tells that no setting has this name, and which one may be meant.
func unknown(a Assignment) error {
	if hint := catalog.KafkaSettingHint(a.Name); hint != "" {
		return wrong(a.From, "unknown setting %q; %s", a.Name, hint)
	}
	return wrong(a.From, "unknown setting %q; the closest match is %s (`troupe config show` lists all settings)",
		a.Name, nearest(a.Name))
}

func nearest(name string) string {
	names := make([]string, len(table))
	for i, s := range table {
		names[i] = s.Name
	}
	return catalog.Nearest(name, names)
}

// isSection tells whether settings lie below a name.
func isSection(name string) bool {
	return slices.ContainsFunc(table, func(s Setting) bool { return strings.HasPrefix(s.Name, name+".") })
}
