package schema

import (
	"fmt"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"troupe/cmd/troupe/internal/cli"
	"troupe/cmd/troupe/internal/cli/view"
	"troupe/gateway/tools/display"
	"troupe/gateway/tools/schemaclient"
)

func schemaListCommand(s *cli.Session) *cobra.Command {
	var deleted bool
	command := &cobra.Command{
		Use:     "list [PREFIX]",
		Aliases: []string{"ls"},
		Short:   "List subjects with their latest versions",
		Example: `  troupe schema list
  troupe schema list orders --deleted`,
		Args:              cobra.MaximumNArgs(1),
		ValidArgsFunction: view.SubjectNames(s),
		RunE: func(c *cobra.Command, arguments []string) error {
			return withRegistry(c.Context(), s, func(registry *schemaclient.Client) error {
				all, err := registry.LatestVersions(c.Context(), strings.Join(arguments, ""), deleted)
				if err != nil {
					return err
				}
				if len(all) == 0 && s.Output != "json" {
					fmt.Fprintln(s.Hints(s.Problems), "No subjects found. Add one with `troupe schema register SUBJECT FILE`.")
					return nil
				}
				return printVersions(s, all, "subject")
			})
		},
	}
	command.Flags().BoolVar(&deleted, "deleted", false, "include soft-deleted versions")
	s.AllFlag(command)
	return command
}

func schemaVersionsCommand(s *cli.Session) *cobra.Command {
	var deleted bool
	command := &cobra.Command{
		Use:               "versions SUBJECT",
		Short:             "List the versions of a subject",
		Example:           "  troupe schema versions orders-value",
		Args:              subjectArguments(1, 1),
		ValidArgsFunction: view.SubjectNames(s),
		RunE: func(c *cobra.Command, arguments []string) error {
			return withRegistry(c.Context(), s, func(registry *schemaclient.Client) error {
				numbers, err := registry.Versions(c.Context(), arguments[0], deleted)
				if err != nil {
					return err
				}
				var all []schemaclient.Version
				for _, n := range numbers {
					v, err := registry.Version(c.Context(), arguments[0], n, deleted)
					if schemaclient.IsNotFound(err) { // it has just been deleted
						continue
					} else if err != nil {
						return err
					}
					all = append(all, *v)
				}
				return printVersions(s, all, "version")
			})
		},
	}
	command.Flags().BoolVar(&deleted, "deleted", false, "include soft-deleted versions")
	s.AllFlag(command)
	return command
}

func printVersions(s *cli.Session, all []schemaclient.Version, thing string) error {
	listed := []jsonVersion{}
	var rows [][]string
	for i := range all {
		v := &all[i]
		version := strconv.Itoa(v.Version)
		if v.Deleted {
			version += " (deleted)"
		}
		listed = append(listed, jsonVersionOf(v))
		rows = append(rows, []string{view.Printable(v.Subject), version, strconv.Itoa(v.ID), v.Type, referencesText(v.References)})
	}
	if s.Output == "json" {
		return s.JSON(listed)
	}
	return display.WriteList(s.Out, []string{"SUBJECT", "VERSION", "ID", "TYPE", "REFERENCES"}, rows, s.Rows(), thing)
}

func referencesText(all []schemaclient.Reference) string {
	var names []string
	for _, r := range all {
		names = append(names, r.Subject+"@"+strconv.Itoa(r.Version))
	}
	return view.Printable(strings.Join(names, ", "))
}
