package serve

import (
	"fmt"

	"github.com/spf13/cobra"

	"troupe/cmd/troupe/broker"
	"troupe/cmd/troupe/config"
	"troupe/cmd/troupe/internal/cli"
	"troupe/gateway/tools/display"
)

// quoteIfEmpty makes an empty value visible.
func quoteIfEmpty(text string) string {
	if text == "" {
		return `""`
	}
	return text
}

// ConfigCommand returns `troupe config`.
func ConfigCommand(s *cli.Session) *cobra.Command {
	return cli.Group("config", "Inspect broker configuration", configShowCommand(s), configRackCommand(s))
}

func configShowCommand(s *cli.Session) *cobra.Command {
	var flags settingFlags
	command := &cobra.Command{
		Use:   "show",
		Short: "Show each broker setting with its value and source",
		Long: `Shows the settings that ` + "`troupe serve`" + ` would use with the same configuration file, environment
and flags. It does not contact a broker.

From highest to lowest precedence, settings come from flags, environment variables
(TROUPE_SECTION_KEY), the YAML file and the defaults. Sizes and durations take units: 512KiB, 8MiB,
50ms, 10s, 7d.`,
		Example: `  troupe config show
  troupe config show --config troupe.yaml --output json
  troupe config show --set gateway.idle_time=5m`,
		Args: cobra.NoArgs,
		RunE: func(c *cobra.Command, _ []string) error {
			effective, err := flags.load(c)
			if err != nil {
				return err
			}
			for _, name := range effective.Ignored {
				fmt.Fprintf(s.Problems, "troupe: warning: ignoring environment variable %s: not a setting\n", name)
			}
			for _, warning := range effective.Warnings {
				fmt.Fprintln(s.Problems, "troupe: warning: "+warning)
			}
			effective.SizeFor(broker.Machine())
			return showConfig(s, effective)
		},
	}
	flags.register(command)
	return command
}

// JSONValue is an effective setting in JSON output.
type JSONValue struct {
	Name        string `json:"name"`
	Value       string `json:"value"`
	ValueBase64 string `json:"value_base64,omitempty"` // set for a path that is not valid UTF-8
	From        string `json:"from"`
	Default     string `json:"default"`
	Unit        string `json:"unit"`
	Flag        string `json:"flag,omitempty"`
	Environment string `json:"environment"`
	Description string `json:"description"`
}

func showConfig(s *cli.Session, effective *config.Effective) error {
	var values []JSONValue
	var rows [][]string
	for _, v := range effective.Values {
		j := JSONValue{Name: v.Name, Value: v.Text, ValueBase64: display.CodedText(v.Text), From: v.From, Default: v.Default(), Unit: string(v.Kind),
			Environment: v.Environment(), Description: v.Description}
		if v.Flag != "" {
			j.Flag = "--" + v.Flag
		}
		values = append(values, j)
		rows = append(rows, []string{v.Name, quoteIfEmpty(v.Text), v.From, v.Description})
	}
	if s.Output == "json" {
		return s.JSON(values)
	}
	return s.Table([]string{"SETTING", "VALUE", "SOURCE", "DESCRIPTION"}, rows)
}
