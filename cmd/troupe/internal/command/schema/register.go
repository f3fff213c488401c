package schema

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"unicode"

	"github.com/spf13/cobra"

	"troupe/cmd/troupe/internal/cli"
	"troupe/cmd/troupe/internal/cli/view"
	"troupe/cmd/troupe/terminal"
	"troupe/gateway/schema"
	"troupe/gateway/tools/schemaclient"
)

// schemaFlags holds the flags that describe a schema file.
type schemaFlags struct {
	kind       string
	references []string
	normalize  bool
}

const schemaFileHelp = `FILE is an Avro schema, a .proto file or a JSON Schema, or - for standard input. It can also be a version that was saved
from a registry's REST API. Its type is taken from --type, its extension, its content, or the subject's latest version.

Register the schemas that it uses first, and name each with --reference NAME=SUBJECT[@VERSION]. NAME is the full name of
an Avro type, the path of a Protobuf import, or the URL in a $ref. The default version is the one that is latest now.`

func (f *schemaFlags) register(command *cobra.Command) {
	flags := command.Flags()
	flags.StringVar(&f.kind, "type", "", "schema type: avro, protobuf or json")
	flags.StringArrayVar(&f.references, "reference", nil, "schema that this one uses, as NAME=SUBJECT[@VERSION] (repeatable)")
	flags.BoolVar(&f.normalize, "normalize", false, "normalize the schema, so that the order of its properties does not matter")
	cli.CompleteWords(command, "type", "avro", "protobuf", "json")
}

// with reads the schema that the arguments and flags describe, and calls use with it.
func (f *schemaFlags) with(ctx context.Context, s *cli.Session, arguments []string,
	use func(*schemaclient.Client, schemaclient.Schema) error) error {
	kind, err := schema.ParseType(f.kind)
	if err != nil {
		return terminal.Usagef("invalid value %q for --type: must be avro, protobuf or json", f.kind)
	}
	file, err := readSchemaFile(arguments[1], s.In)
	if err != nil {
		return err
	}
	if f.kind != "" {
		file.Type = string(kind)
	}
	for _, text := range f.references {
		name, target, _ := strings.Cut(text, "=")
		if name == "" || target == "" {
			return terminal.Usagef("invalid value %q for --reference: must be NAME=SUBJECT or NAME=SUBJECT@VERSION", text)
		}
		r := schemaclient.Reference{Name: name}
		r.Subject, r.Version = schemaclient.SplitVersion(target)
		file.References = slices.DeleteFunc(file.References, func(old schemaclient.Reference) bool { return old.Name == name })
		file.References = append(file.References, r)
	}
	return withRegistry(ctx, s, func(registry *schemaclient.Client) error {
		if err := completeSchema(ctx, registry, arguments[0], &file); err != nil {
			return err
		}
		return use(registry, file)
	})
}

// completeSchema fills in the type and the versions of references, where the registry must supply them.
func completeSchema(ctx context.Context, registry *schemaclient.Client, subject string, file *schemaclient.Schema) error {
	if file.Type == "" {
		latest, err := registry.Version(ctx, subject, schemaclient.Latest, false)
		if schemaclient.IsNotFound(err) {
			return terminal.Usagef("cannot determine the schema's type; specify --type avro, protobuf or json")
		} else if err != nil {
			return err
		}
		file.Type = latest.Type
	}
	for i := range file.References {
		if r := &file.References[i]; r.Version == schemaclient.Latest {
			latest, err := registry.Version(ctx, r.Subject, r.Version, false)
			if err != nil {
				return fmt.Errorf("reference %s: %w", view.Printable(r.Name), err)
			}
			r.Version = latest.Version
		}
	}
	return nil
}

func schemaRegisterCommand(s *cli.Session) *cobra.Command {
	var flags schemaFlags
	command := &cobra.Command{
		Use:   "register SUBJECT FILE",
		Short: "Add a schema as the next version of a subject",
		Long: `Add a schema as the next version of a subject, if the subject's compatibility level allows it. If the subject has
the schema already, nothing changes.

` + schemaFileHelp,
		Example: `  troupe schema register orders-value order.avsc
  troupe schema register orders-value order.proto --reference money.proto=money@1`,
		Args:              subjectArguments(2, 2),
		ValidArgsFunction: view.SubjectNames(s),
		RunE: func(c *cobra.Command, arguments []string) error {
			return flags.with(c.Context(), s, arguments, func(registry *schemaclient.Client, file schemaclient.Schema) error {
				return registerSchema(c.Context(), s, registry, arguments[0], file, flags.normalize)
			})
		},
	}
	flags.register(command)
	return command
}

func registerSchema(ctx context.Context, s *cli.Session, registry *schemaclient.Client, subject string,
	file schemaclient.Schema, normalize bool) error {
	before, _ := registry.Versions(ctx, subject, false) // only for the wording; the subject may be new
	v, err := registry.Register(ctx, subject, file, normalize)
	if schemaclient.HasStatus(err, http.StatusConflict) {
		if problems, _ := registry.Check(ctx, subject, file, normalize); problems != nil {
			return incompatibleError(subject, problems)
		}
	}
	if err != nil {
		return err
	}
	existed := slices.Contains(before, v.Version)
	switch {
	case s.Output == "json":
		return s.JSON(struct {
			jsonVersion
			Created bool `json:"created"`
		}{jsonVersionOf(v), !existed})
	case existed:
		_, err = fmt.Fprintf(s.Out, "subject %s already has this schema as version %d with ID %d; nothing changed\n",
			view.Printable(subject), v.Version, v.ID)
	default:
		_, err = fmt.Fprintf(s.Out, "registered version %d of subject %s with ID %d\n", v.Version, view.Printable(subject), v.ID)
	}
	return err
}

func incompatibleError(subject string, problems []string) error {
	text := fmt.Sprintf("the schema is incompatible with subject %s:", view.Printable(subject))
	for _, problem := range problems {
		if strings.ContainsFunc(problem, unicode.IsControl) {
			problem = view.Printable(problem)
		}
		text += "\n  " + problem
	}
	return errors.New(text + "\nChange the schema, or the subject's level with `troupe schema compatibility`.")
}

func schemaCheckCommand(s *cli.Session) *cobra.Command {
	var flags schemaFlags
	command := &cobra.Command{
		Use:   "check SUBJECT FILE",
		Short: "Check whether a schema is valid and compatible with a subject",
		Long: `Check whether a schema is valid, and whether the subject's compatibility level allows it as the next version.
Nothing is registered. The exit code is 1 if it is not, and each problem names its field and rule.

` + schemaFileHelp,
		Example:           "  troupe schema check orders-value order.avsc",
		Args:              subjectArguments(2, 2),
		ValidArgsFunction: view.SubjectNames(s),
		RunE: func(c *cobra.Command, arguments []string) error {
			return flags.with(c.Context(), s, arguments, func(registry *schemaclient.Client, file schemaclient.Schema) error {
				return checkSchema(c.Context(), s, registry, arguments[0], file, flags.normalize)
			})
		},
	}
	flags.register(command)
	return command
}

func checkSchema(ctx context.Context, s *cli.Session, registry *schemaclient.Client, subject string,
	file schemaclient.Schema, normalize bool) error {
	problems, err := registry.Check(ctx, subject, file, normalize)
	if err != nil {
		return err
	}
	if problems != nil {
		err = incompatibleError(subject, problems)
	}
	if s.Output == "json" {
		return errors.Join(err, s.JSON(map[string]any{
			"subject": subject, "compatible": problems == nil, "problems": append([]string{}, problems...),
		}))
	}
	if err != nil {
		return err
	}
	verdict := "the schema is compatible with subject %s\n"
	if _, err := registry.Versions(ctx, subject, false); schemaclient.IsNotFound(err) { // it may be misspelled
		verdict = "the schema is valid; subject %s has no versions to compare it with\n"
	}
	return s.Printf(verdict, view.Printable(subject))
}
