package schema

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"strconv"
	"strings"
	"unicode"

	"github.com/spf13/cobra"

	"troupe/cmd/troupe/internal/cli"
	"troupe/cmd/troupe/internal/cli/view"
	"troupe/cmd/troupe/terminal"
	"troupe/gateway/tools/schemaclient"
)

func schemaShowCommand(s *cli.Session) *cobra.Command {
	var versionText, id string
	var deleted bool
	command := &cobra.Command{
		Use:   "show [SUBJECT]",
		Short: "Print a schema",
		Long: `Print a version of a subject, or the schema with an ID or GUID. Standard output has only the schema, so it can be
saved to a file. Its ID and references go to standard error.`,
		Example: `  troupe schema show orders-value
  troupe schema show orders-value --version 1 > order.avsc
  troupe schema show --id 17 --output json`,
		Args:              subjectArguments(0, 1),
		ValidArgsFunction: view.SubjectNames(s),
		RunE: func(c *cobra.Command, arguments []string) error {
			version, err := parseVersionFlag(versionText)
			switch {
			case err != nil:
				return err
			case (id == "") == (len(arguments) == 0), id != "" && c.Flags().Changed("version"):
				return terminal.Usagef("specify either a subject, with an optional --version, or --id")
			}
			return withRegistry(c.Context(), s, func(registry *schemaclient.Client) error {
				var v *schemaclient.Version
				if id != "" {
					v, err = schemaWithID(c.Context(), registry, id)
				} else {
					v, err = registry.Version(c.Context(), arguments[0], version, deleted)
				}
				if err != nil {
					return err
				}
				return showSchema(s, v)
			})
		},
	}
	command.Flags().StringVar(&versionText, "version", "latest", "version number, or latest")
	command.Flags().StringVar(&id, "id", "", "schema ID or GUID, instead of a subject")
	command.Flags().BoolVar(&deleted, "deleted", false, "also find a soft-deleted version")
	return command
}

// schemaWithID returns the schema with an ID or GUID, and the first version that has the ID, if any.
func schemaWithID(ctx context.Context, registry *schemaclient.Client, text string) (*schemaclient.Version, error) {
	id, err := strconv.Atoi(text)
	if err != nil {
		found, err := registry.SchemaByGUID(ctx, text)
		if err != nil {
			return nil, err
		}
		return &schemaclient.Version{GUID: text, Schema: *found}, nil
	}
	found, err := registry.SchemaByID(ctx, id)
	if err != nil {
		return nil, err
	}
	v := &schemaclient.Version{ID: id, Schema: *found}
	if uses, _ := registry.UsesOf(ctx, id); len(uses) > 0 { // the schema is useful without them
		v.Subject, v.Version = uses[0].Subject, uses[0].Version
	}
	return v, nil
}

func showSchema(s *cli.Session, v *schemaclient.Version) error {
	if s.Output == "json" {
		j := jsonVersionOf(v)
		j.Schema, j.Metadata, j.RuleSet = v.Text, v.Metadata, v.RuleSet
		return s.JSON(j)
	}
	about := []string{v.Type}
	if v.Subject != "" {
		about = append(about, fmt.Sprintf("subject %s version %d", view.Printable(v.Subject), v.Version))
	}
	if v.ID != 0 {
		about = append(about, "ID "+strconv.Itoa(v.ID))
	}
	if v.Deleted {
		about = append(about, "deleted")
	}
	fmt.Fprintln(s.Problems, strings.Join(about, ", "))
	for _, r := range v.References {
		fmt.Fprintf(s.Problems, "reference %s=%s@%d\n", view.Printable(r.Name), view.Printable(r.Subject), r.Version)
	}
	text := v.Text
	var indented bytes.Buffer
	if json.Indent(&indented, []byte(text), "", "  ") == nil {
		text = indented.String()
	}
	if terminal.IsTerminal(s.Out) { // a comment can contain escape sequences
		text = strings.Map(func(r rune) rune {
			if unicode.IsControl(r) && !unicode.IsSpace(r) {
				return unicode.ReplacementChar
			}
			return r
		}, text)
	}
	_, err := fmt.Fprintln(s.Out, strings.TrimRight(text, "\r\n"))
	return err
}
