package schema

import (
	"context"
	"encoding/json"
	"fmt"

	"github.com/spf13/cobra"

	"troupe/cmd/troupe/internal/cli"
	"troupe/cmd/troupe/terminal"
	"troupe/gateway/client"
	"troupe/gateway/tools/display"
	"troupe/gateway/tools/schemaclient"
)

// Command returns `troupe schema`.
func Command(s *cli.Session) *cobra.Command {
	command := cli.Group("schema", "Manage the schemas of the built-in registry",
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
func withRegistry(ctx context.Context, s *cli.Session, use func(*schemaclient.Client) error) error {
	return s.WithClient(ctx, func(broker *client.Client) error {
		return cli.ExplainRegistry(use(schemaclient.New(broker.CallRegistry)))
	})
}

// subjectArguments requires between minCount and maxCount arguments, of which the first is a subject.
func subjectArguments(minCount, maxCount int) cobra.PositionalArgs {
	return func(c *cobra.Command, arguments []string) error {
		switch {
		case len(arguments) < minCount || len(arguments) > maxCount:
			return fmt.Errorf("got %s; usage: %s", display.Plural(int64(len(arguments)), "argument"), c.UseLine())
		case len(arguments) > 0 && arguments[0] == "": // it would mean the whole registry
			return fmt.Errorf("the subject is empty; usage: %s", c.UseLine())
		}
		return nil
	}
}

func parseVersionFlag(text string) (int, error) {
	version, ok := schemaclient.ParseVersion(text)
	if !ok {
		return 0, terminal.Usagef("invalid value %q for --version: must be a number from 1, or latest", text)
	}
	return version, nil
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
