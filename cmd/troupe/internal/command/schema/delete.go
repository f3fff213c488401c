package schema

import (
	"context"
	"fmt"

	"github.com/spf13/cobra"

	"troupe/cmd/troupe/internal/cli"
	"troupe/cmd/troupe/internal/cli/view"
	"troupe/gateway/tools/display"
	"troupe/gateway/tools/schemaclient"
)

func schemaDeleteCommand(s *cli.Session) *cobra.Command {
	var versionText string
	var permanent bool
	command := &cobra.Command{
		Use:   "delete SUBJECT",
		Short: "Delete a subject or one of its versions",
		Long: `Delete a subject or one of its versions. This is a soft delete: the versions are hidden, but their IDs still resolve,
so existing records stay readable. A version that another schema references cannot be deleted.

After a soft delete, --permanent removes the versions. Unless another subject has the same schema, records that were
written with them can then no longer be decoded.`,
		Example: `  troupe schema delete orders-value --version 3
  troupe schema delete orders-value --version 3 --permanent`,
		Args:              subjectArguments(1, 1),
		ValidArgsFunction: view.SubjectNames(s),
		RunE: func(c *cobra.Command, arguments []string) (err error) {
			version := 0
			if c.Flags().Changed("version") {
				if version, err = parseVersionFlag(versionText); err != nil {
					return err
				}
			}
			return withRegistry(c.Context(), s, func(registry *schemaclient.Client) error {
				versions, err := deleteVersions(c.Context(), registry, arguments[0], version, permanent)
				if err != nil {
					return err
				}
				if s.Output == "json" {
					return s.JSON(map[string]any{"subject": arguments[0], "versions": versions, "permanent": permanent})
				}
				verb, what := "deleted", display.Plural(int64(len(versions)), "version")
				if permanent {
					verb = "permanently deleted"
				}
				if version != 0 {
					what = fmt.Sprint("version ", versions[0])
				}
				return s.Printf("%s %s of subject %s\n", verb, what, view.Printable(arguments[0]))
			})
		},
	}
	command.Flags().StringVar(&versionText, "version", "", "delete only this version: a number, or latest")
	command.Flags().BoolVar(&permanent, "permanent", false, "remove versions that are already soft-deleted")
	return command
}

// deleteVersions deletes one version, or all for 0, and returns their numbers.
func deleteVersions(ctx context.Context, registry *schemaclient.Client, subject string, version int,
	permanent bool) (versions []int, err error) {
	if version == schemaclient.Latest {
		latest, err := registry.Version(ctx, subject, version, permanent)
		if err != nil {
			return nil, err
		}
		version = latest.Version
	}
	if version == 0 {
		versions, err = registry.DeleteSubject(ctx, subject, permanent)
	} else {
		versions, err = []int{version}, registry.DeleteVersion(ctx, subject, version, permanent)
	}
	switch {
	case schemaclient.HasCode(err, schemaclient.CodeSubjectSoftDeleted),
		schemaclient.HasCode(err, schemaclient.CodeVersionSoftDeleted):
		err = fmt.Errorf("%w; to remove it, add --permanent", err)
	case schemaclient.HasCode(err, schemaclient.CodeSubjectNotSoftDeleted),
		schemaclient.HasCode(err, schemaclient.CodeVersionNotSoftDeleted):
		err = fmt.Errorf("%w; run the command without --permanent first", err)
	}
	return versions, err
}
