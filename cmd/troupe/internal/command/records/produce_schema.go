package records

import (
	"context"
	"fmt"
	"slices"
	"unicode/utf8"

	"github.com/spf13/cobra"

	"troupe/cmd/troupe/internal/cli"
	"troupe/cmd/troupe/internal/cli/view"
	"troupe/cmd/troupe/terminal"
	"troupe/gateway/client"
	"troupe/gateway/tools/recordjson"
	"troupe/gateway/tools/schemaclient"
)

// partEncoder encodes the keys or the values of produce with a schema, if one is given.
type partEncoder struct {
	part             schemaclient.Part
	subject, message string // the flags' values
	encoder          *schemaclient.Encoder
}

// flag returns the name of a flag for this part.
func (e *partEncoder) flag(name string) string {
	if e.part == schemaclient.Key {
		return "key-" + name
	}
	return name
}

func (e *partEncoder) register(s *cli.Session, command *cobra.Command, part schemaclient.Part) {
	e.part = part
	command.Flags().StringVar(&e.subject, e.flag("schema"), "",
		fmt.Sprintf("encode each %v, given as JSON, with the schema SUBJECT[@VERSION]", part))
	command.Flags().StringVar(&e.message, e.flag("message"), "",
		fmt.Sprintf("Protobuf message of --%s (default: the first one)", e.flag("schema")))
	complete := func(c *cobra.Command, _ []string, prefix string) ([]string, cobra.ShellCompDirective) {
		return view.SubjectNames(s)(c, nil, prefix)
	}
	_ = command.RegisterFlagCompletionFunc(e.flag("schema"), complete) // fails only for a flag that does not exist
}

func (e *partEncoder) check(c *cobra.Command) error {
	if e.subject == "" && (c.Flags().Changed(e.flag("schema")) || e.message != "") {
		return terminal.Usagef("--%s must name a subject", e.flag("schema"))
	}
	return nil
}

// load reads the schema from the registry.
func (e *partEncoder) load(ctx context.Context, broker *client.Client) (err error) {
	if e.subject != "" {
		subject, version := schemaclient.SplitVersion(e.subject)
		e.encoder, err = schemaclient.NewEncoder(ctx, schemaclient.New(broker.CallRegistry), subject, version, e.message)
	}
	return cli.ExplainRegistry(err)
}

// encode replaces *data, which is the key or value of r. from is the schema with which consume has
// decoded it, or nil. Null stays null.
func (e *partEncoder) encode(r *client.Record, data *[]byte, from *recordjson.Decoded) error {
	switch {
	case e.encoder == nil && from != nil:
		// The line's schema ID may be of another cluster, so it cannot be used.
		return fmt.Errorf("the %v was decoded with a schema; add --%s SUBJECT, or consume without --decode", e.part,
			e.flag("schema"))
	case e.encoder == nil || *data == nil:
		return nil
	case !utf8.Valid(*data):
		return fmt.Errorf("the %v is not valid UTF-8, but --%s needs JSON", e.part, e.flag("schema"))
	}
	message := ""
	if from != nil {
		message = from.Message
	}
	encode := e.encoder.EncodeAs
	if e.part == schemaclient.Key && from == nil {
		encode = e.encoder.EncodeKey
	}
	encoded, err := encode(*data, message)
	if err != nil {
		return fmt.Errorf("the %v does not match version %d of subject %s: %w", e.part, e.encoder.Version.Version,
			view.Printable(e.encoder.Version.Subject), err)
	}
	*data = encoded
	// Consumers would prefer such a header to the new prefix.
	if stale := func(h client.Header) bool { return h.Key == e.part.Header() }; slices.ContainsFunc(r.Headers, stale) {
		r.Headers = slices.DeleteFunc(slices.Clone(r.Headers), stale)
	}
	return nil
}
