package records

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"troupe/cmd/troupe/internal/cli"
	"troupe/cmd/troupe/terminal"
	"troupe/gateway/client"
	"troupe/gateway/protocol"
)

// keyAppend holds the flag --key of produce, and those that go with it.
type keyAppend struct {
	text, encoding string
	ifVersion      int64
	ifNew          bool
	options        client.AppendOptions
	key            []byte // set by parse; nil without --key
}

func (k *keyAppend) register(command *cobra.Command) {
	f := command.Flags()
	f.StringVar(&k.text, "key", "", "append all lines to this key of an indexed topic, as one atomic batch")
	f.StringVar(&k.encoding, "key-encoding", "text", "encoding of --key: text, hex or base64")
	f.Int64Var(&k.ifVersion, "if-version", 0, "with --key, append only if the key's last record has this offset")
	f.BoolVar(&k.ifNew, "if-new", false, "with --key, append only if the key has no record, or was deleted")
	f.StringVar(&k.options.ID, "id", "", "with --key, append nothing if an earlier append to the key had this ID")
}

func (k *keyAppend) parse(c *cobra.Command, acks string) (err error) {
	given := c.Flags().Changed
	for _, name := range []string{"if-version", "if-new", "id", "key-encoding"} {
		if given(name) && !given("key") {
			return terminal.Usagef("--%s requires --key", name)
		}
	}
	if !given("key") {
		return nil
	}
	for _, name := range []string{
		"key-delimiter", "key-regex", "key-schema", "partition", "keep-partition", "partitioner", "expect-end", "transaction",
	} {
		if given(name) {
			return terminal.Usagef("--key cannot be combined with --%s", name)
		}
	}
	switch {
	case cli.AcksName(acks) != "quorum":
		return terminal.Usagef("--key requires --acks quorum (the default)")
	case given("if-version") && k.ifNew:
		return terminal.Usagef("--if-version and --if-new cannot be used together")
	case k.ifVersion < 0:
		return terminal.Usagef("invalid value %d for --if-version: must be 0 or more; for a key without records, use --if-new", k.ifVersion)
	case given("id") && (k.options.ID == "" || len(k.options.ID) > protocol.MaxIDBytes):
		return terminal.Usagef("invalid value for --id: must have 1 to %d bytes", protocol.MaxIDBytes)
	case given("if-version"):
		k.options.If = client.IfVersion(client.VersionAt(client.Offset(k.ifVersion)))
	case k.ifNew:
		k.options.If = client.IfNew()
	}
	if k.key, err = cli.DecodeKey(k.text, k.encoding); err == nil && len(k.key) == 0 {
		return terminal.Usagef("--key is empty, and such keys are not indexed")
	}
	return err
}

// jsonAppended is the result of produce --key.
type jsonAppended struct {
	Topic        string  `json:"topic"`
	Partition    int32   `json:"partition"`
	Version      int64   `json:"version"`
	Duplicate    bool    `json:"duplicate"`
	Acknowledged int64   `json:"acknowledged"` // records that this run has appended
	Bytes        int64   `json:"bytes"`
	Seconds      float64 `json:"seconds"`
}

// sendToKey appends all lines to one key.
func (p *production) sendToKey(ctx context.Context, s *cli.Session, broker *client.Client, topic string, lines *input, k *keyAppend) error {
	records, size, err := p.readBatch(ctx, lines, "--key")
	if err != nil {
		return err
	}
	if len(records) == 0 { // a success would suggest that the condition holds
		return errors.New("nothing was written, because the input has no records")
	}
	appended, err := broker.AppendKey(ctx, topic, k.key, k.options, records...)
	if err != nil {
		return k.explain(p.explain(err, topic))
	}
	if !appended.Duplicate {
		p.progress.Add(int64(len(records)), int64(size))
	}
	done := p.progress.Finish()
	switch count, written := p.progress.Counted(); {
	case s.Output == "json":
		return s.JSON(jsonAppended{topic, appended.Partition, int64(appended.Version.Offset()), appended.Duplicate,
			count, written, time.Since(p.progress.Began).Seconds()})
	case appended.Duplicate:
		fmt.Fprintf(s.Problems, "wrote nothing: an earlier append with the ID %q has made version %v\n", k.options.ID, appended.Version)
	default:
		fmt.Fprintf(s.Problems, "wrote %s\nversion %v\n", done, appended.Version)
	}
	return nil
}

// explain adds the next step to the error of an append.
func (k *keyAppend) explain(err error) error {
	switch brokerErr, _ := errors.AsType[*protocol.Error](err); {
	case errors.As(err, new(*client.ConflictError)):
		return cli.Exitf(cli.ExitConflict, "%s", brokerErr.Message)
	case errors.Is(err, client.ErrOutcomeUnknown) && k.options.ID != "":
		return fmt.Errorf("the records may or may not have been written; run the command again with the same --id: %s", cli.OneLine(err))
	case errors.Is(err, client.ErrOutcomeUnknown):
		return fmt.Errorf("the records may or may not have been written, so read the key before you try again; "+
			"--id would make a retry safe: %s", cli.OneLine(err))
	case errors.Is(err, client.CodeNotIndexed) && k.options == client.AppendOptions{}:
		return fmt.Errorf("%w; without an index, take the key from each line with --key-delimiter or --key-regex", err)
	}
	return err
}

// adoptKey gives a record the key of --key, unless it names another.
func (i *input) adoptKey(r *client.Record) error {
	if i.key == nil {
		return nil
	}
	if r.Key != nil && !bytes.Equal(r.Key, i.key) {
		return errors.New("the record's key differs from --key")
	}
	r.Key = i.key
	return nil
}
