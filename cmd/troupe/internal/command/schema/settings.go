package schema

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"troupe/cmd/troupe/internal/cli"
	"troupe/cmd/troupe/internal/cli/view"
	"troupe/cmd/troupe/terminal"
	"troupe/gateway/tools/schemaclient"
)

// registrySetting is a setting of the registry that a subject can override.
type registrySetting struct {
	name   string
	values []string
	get    func(r *schemaclient.Client, ctx context.Context, subject string) (value string, inherited bool, err error)
	set    func(r *schemaclient.Client, ctx context.Context, subject, value string) error
}

func schemaCompatibilityCommand(s *cli.Session) *cobra.Command {
	command := registrySetting{
		name: "compatibility", get: (*schemaclient.Client).Compatibility, set: (*schemaclient.Client).SetCompatibility,
		values: []string{"BACKWARD", "BACKWARD_TRANSITIVE", "FORWARD", "FORWARD_TRANSITIVE", "FULL", "FULL_TRANSITIVE", "NONE"},
	}.command(s)
	command.Short = "Show or set the compatibility level of a subject or the registry"
	command.Long = `Show or set the compatibility level of a subject. Without a subject, the command applies to the registry's default.

  BACKWARD  the new schema can read data written with the latest version; upgrade consumers first
  FORWARD   the latest version can read data written with the new schema; upgrade producers first
  FULL      both
  NONE      any valid schema is accepted

With the suffix _TRANSITIVE, the new schema is compared with all versions. --unset also removes the subject's other
configuration, such as an alias or default rules.`
	command.Example = `  troupe schema compatibility orders-value
  troupe schema compatibility orders-value --set FULL_TRANSITIVE`
	return command
}

func schemaModeCommand(s *cli.Session) *cobra.Command {
	var force bool
	command := registrySetting{
		name: "mode", values: []string{"READWRITE", "READONLY", "READONLY_OVERRIDE", "IMPORT"},
		get: (*schemaclient.Client).Mode,
		set: func(r *schemaclient.Client, ctx context.Context, subject, value string) error {
			return r.SetMode(ctx, subject, value, force)
		},
	}.command(s)
	command.Short = "Show or set the mode of a subject or the registry"
	command.Long = `Show or set the mode of a subject. Without a subject, the command applies to the registry's default.

  READWRITE          schemas can be registered and deleted
  READONLY           schemas can only be read
  READONLY_OVERRIDE  the same, even for subjects that have another mode
  IMPORT             only schemas with given IDs are added, as by "troupe migrate"; compatibility is not checked`
	command.Example = "  troupe schema mode orders-value --set READONLY"
	command.Flags().BoolVar(&force, "force", false, "allow --set IMPORT although there are schemas")
	return command
}

func (setting registrySetting) command(s *cli.Session) *cobra.Command {
	var value string
	var unset bool
	command := &cobra.Command{
		Use:               setting.name + " [SUBJECT]",
		Args:              subjectArguments(0, 1),
		ValidArgsFunction: view.SubjectNames(s),
		RunE: func(c *cobra.Command, arguments []string) error {
			subject, wanted := strings.Join(arguments, ""), strings.ToUpper(strings.ReplaceAll(value, "-", "_"))
			switch {
			case c.Flags().Changed("set") && !slices.Contains(setting.values, wanted):
				return terminal.Usagef("invalid value %q for --set: must be one of %s", value, strings.Join(setting.values, ", "))
			case unset && (subject == "" || wanted != ""):
				return terminal.Usagef("--unset requires a subject, and cannot be combined with --set")
			}
			return withRegistry(c.Context(), s, func(registry *schemaclient.Client) error {
				if unset || wanted != "" {
					if err := setting.set(registry, c.Context(), subject, wanted); err != nil {
						return err
					}
				}
				return setting.print(c.Context(), s, registry, subject)
			})
		},
	}
	command.Flags().StringVar(&value, "set", "", "new value: "+strings.Join(setting.values, ", "))
	command.Flags().BoolVar(&unset, "unset", false, "make the subject use the registry's default")
	cli.CompleteWords(command, "set", setting.values...)
	return command
}

func (setting registrySetting) print(ctx context.Context, s *cli.Session, registry *schemaclient.Client, subject string) error {
	value, inherited, err := setting.get(registry, ctx, subject)
	switch {
	case err != nil:
	case s.Output == "json":
		err = s.JSON(map[string]any{"subject": subject, setting.name: value, "inherited": inherited})
	case subject == "":
		_, err = fmt.Fprintf(s.Out, "the registry has %s %s\n", setting.name, value)
	case inherited:
		_, err = fmt.Fprintf(s.Out, "subject %s has %s %s (the registry's default)\n", view.Printable(subject), setting.name, value)
	default:
		_, err = fmt.Fprintf(s.Out, "subject %s has %s %s\n", view.Printable(subject), setting.name, value)
	}
	return err
}
