package serve

import (
	"errors"
	"os"
	"strings"

	"github.com/spf13/cobra"

	"troupe/cmd/troupe/config"
	"troupe/cmd/troupe/terminal"
)

// settingFlags are the flags of commands that need a broker's configuration: the settings' own
// flags, --set for any setting, and --config for the file.
type settingFlags struct {
	file string
	set  []string
}

// register adds the flags to a command.
func (f *settingFlags) register(c *cobra.Command) {
	flags := c.Flags()
	flags.StringVar(&f.file, "config", os.Getenv("TROUPE_CONFIG"),
		"YAML configuration `FILE` (environment: TROUPE_CONFIG)")
	flags.StringArrayVar(&f.set, "set", nil,
		"set a broker setting as `NAME=VALUE` (repeatable); 'troupe config show' lists the names")
	for _, s := range config.Settings() {
		if s.Flag == "" {
			continue
		}
		flag := flags.VarPF(&settingValue{text: s.Default(), kind: s.Kind}, s.Flag, "", s.Description+" (environment: "+s.Environment()+")")
		if s.Kind == config.Switch {
			flag.NoOptDefVal = "true"
		}
	}
}

// settingValue is a flag that stores its text for package config to parse.
type settingValue struct {
	text string
	kind config.Kind
}

// Set stores the text. A repeated list of listeners adds to the earlier ones.
func (v *settingValue) Set(text string) error {
	if v.kind == config.Listeners && v.text != "" && text != "" {
		text = v.text + "," + text
	}
	v.text = text
	return nil
}

// String returns the text; before Set, the default.
func (v *settingValue) String() string { return v.text }

// Type returns the placeholder that the help shows.
func (v *settingValue) Type() string {
	if v.kind == config.Switch {
		return "bool" // for which the help shows no placeholder
	}
	return string(v.kind)
}

// load reads the configuration from the flags, the environment and the file.
func (f *settingFlags) load(c *cobra.Command) (*config.Effective, error) {
	return f.loadOver(c, config.Sources{File: f.file, Environment: os.Environ()})
}

// loadOver reads the configuration from the flags, which override the given sources.
func (f *settingFlags) loadOver(c *cobra.Command, sources config.Sources) (*config.Effective, error) {
	for _, pair := range f.set {
		name, value, ok := strings.Cut(pair, "=")
		if !ok {
			return nil, terminal.Usagef("invalid value %q for --set: must be name=value", pair)
		}
		sources.Flags = append(sources.Flags, config.Assignment{Name: name, Value: value, From: "flag --set"})
	}
	for _, s := range config.Settings() {
		if s.Flag != "" && c.Flags().Changed(s.Flag) {
			value := c.Flags().Lookup(s.Flag).Value.String()
			sources.Flags = append(sources.Flags, config.Assignment{Name: s.Name, Value: value, From: "flag --" + s.Flag})
		}
	}
	effective, err := config.Load(sources)
	if errors.Is(err, config.ErrInvalid) {
		return nil, terminal.Usagef("%v", err)
	}
	return effective, err
}
