package main

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"troupe/cmd/troupe/internal/schemaclient"
	"troupe/cmd/troupe/terminal"
	"troupe/gateway/client"
)

func schemaCommand(s *session) *cobra.Command {
	command := noun("schema", "Manage the schemas of the built-in registry",
		schemaListCommand(s), schemaVersionsCommand(s), schemaShowCommand(s), schemaRegisterCommand(s),
		schemaCheckCommand(s), schemaDeleteCommand(s), schemaCompatibilityCommand(s), schemaModeCommand(s))
	command.Long = `The schema registry stores Avro, Protobuf and JSON schemas as numbered versions of subjects. Serializers use the
subject TOPIC-value for a topic's values, and TOPIC-key for its keys. These commands use the broker's address and
login, and work even if the registry's HTTP listener is off.`
	command.Example = `  troupe schema register orders-value order.avsc
  echo '{"id": 1, "item": "lamp"}' | troupe produce orders --schema orders-value
  troupe consume orders --decode`
	return command
}

// withRegistry calls use with a client of the cluster's schema registry.
func (s *session) withRegistry(ctx context.Context, use func(*schemaclient.Client) error) error {
	return s.with(ctx, func(broker *client.Client) error {
		return explainRegistry(use(schemaclient.New(broker.CallRegistry)))
	})
}

// explainRegistry adds the next step to an error of the registry.
func explainRegistry(err error) error {
	if schemaclient.HasCode(err, schemaclient.CodeSubjectNotFound) {
		return fmt.Errorf("%s; list subjects with `troupe schema list`", strings.TrimSuffix(err.Error(), "."))
	}
	return err
}

// subjectArguments requires between minCount and maxCount arguments, of which the first is a subject.
func subjectArguments(minCount, maxCount int) cobra.PositionalArgs {
	return func(c *cobra.Command, arguments []string) error {
		switch {
		case len(arguments) < minCount || len(arguments) > maxCount:
			return fmt.Errorf("got %s; usage: %s", terminal.Plural(int64(len(arguments)), "argument"), c.UseLine())
		case len(arguments) > 0 && arguments[0] == "": // it would mean the whole registry
			return fmt.Errorf("the subject is empty; usage: %s", c.UseLine())
		}
		return nil
	}
}

// subjectNames completes the name of a subject, and then that of a file.
func subjectNames(s *session) cobra.CompletionFunc {
	list := func(ctx context.Context, broker *client.Client) ([]string, error) {
		names, err := schemaclient.New(broker.CallRegistry).Subjects(ctx, false)
		return slices.DeleteFunc(names, func(name string) bool { return printable(name) != name }), err
	}
	return s.complete(list, cobra.ShellCompDirectiveDefault)
}

// parseVersion parses a version number, or "latest".
func parseVersion(text string) (version int, ok bool) {
	if text == "latest" {
		return schemaclient.Latest, true
	}
	n, err := strconv.ParseInt(text, 10, 32)
	return int(n), err == nil && n > 0
}

func parseVersionFlag(text string) (int, error) {
	version, ok := parseVersion(text)
	if !ok {
		return 0, terminal.Usagef("invalid value %q for --version: must be a number from 1, or latest", text)
	}
	return version, nil
}

// splitVersion parses SUBJECT[@VERSION]. A subject can itself contain an @.
func splitVersion(text string) (subject string, version int) {
	if i := strings.LastIndexByte(text, '@'); i > 0 {
		if version, ok := parseVersion(text[i+1:]); ok {
			return text[:i], version
		}
	}
	return text, schemaclient.Latest
}

// jsonVersion is a version or a schema as --output json prints it.
type jsonVersion struct {
	Subject    string                   `json:"subject,omitempty"`
	Version    int                      `json:"version,omitempty"`
	ID         int                      `json:"id,omitempty"`
	GUID       string                   `json:"guid,omitempty"`
	Type       string                   `json:"type"`
	Deleted    bool                     `json:"deleted"`
	References []schemaclient.Reference `json:"references"`
	Schema     string                   `json:"schema,omitempty"` // not in lists
	Metadata   json.RawMessage          `json:"metadata,omitempty"`
	RuleSet    json.RawMessage          `json:"rule_set,omitempty"`
}

func jsonVersionOf(v *schemaclient.Version) jsonVersion {
	return jsonVersion{
		Subject: v.Subject, Version: v.Version, ID: v.ID, GUID: v.GUID, Type: v.Type, Deleted: v.Deleted,
		References: append([]schemaclient.Reference{}, v.References...),
	}
}
