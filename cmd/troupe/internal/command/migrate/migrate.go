package migrate

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/spf13/cobra"

	"troupe/cmd/troupe/internal/cli"
	"troupe/cmd/troupe/internal/clientconfig"
	"troupe/cmd/troupe/internal/migrate"
	"troupe/cmd/troupe/login"
	"troupe/cmd/troupe/terminal"
	"troupe/gateway/client"
	"troupe/gateway/tools/health"
)

const migrateHelp = `Copy a running Kafka or Troupe cluster into this one. Records keep their offsets, timestamps and headers.
Topic settings, consumer group offsets, ACLs and client quotas are copied too.

--from names the source: HOST:PORT of its Kafka listener, or a Java or librdkafka client file with the address, TLS
and SASL settings. --broker and the login flags name the target, as for every other command.

--from-registry also copies a schema registry, with its IDs. Without --from, it copies only that. Clients of the
target can look up schemas, but cannot add any until "cutover --schemas".

If the source is Troupe, its schemas, queues, subject ACLs, revocations and cluster settings are copied too, over its
native listener. That needs an --admin user in the client file, or --from-secret-file, which also copies the users.

A copied topic is a mirror: clients can read it, but cannot write to it until its cut-over. All state is kept in the
target, so any command can be interrupted and run again, on any machine. Only "cutover --fence" and
"cutover --abort" change the source.`

const (
	// migrateRequestTimeout is how long a request to the target is retried, for example during a failover.
	migrateRequestTimeout = 30 * time.Second
	// sourceConnectTimeout limits the first request to the source.
	sourceConnectTimeout = 30 * time.Second
)

// migrateFlags are the flags that all migrate commands share.
type migrateFlags struct {
	acceptNewReaders bool
	from             string
	selection        migrate.Selection
	config           *clientconfig.Config // set by with
	line             statusLine

	fromRegistry string
	registry     *clientconfig.Registry // set by loadRegistry

	native         migrate.Native
	fromSecretFile string
}

// Command returns `troupe migrate`.
func Command(s *cli.Session) *cobra.Command {
	f := new(migrateFlags)
	command := cli.Group("migrate", "Move from Kafka with the same offsets, or keep a standby cluster",
		migratePlanCommand(s, f), migrateRunCommand(s, f), migrateStatusCommand(s, f), migrateVerifyCommand(s, f),
		migrateCutoverCommand(s, f))
	command.Long = migrateHelp
	command.Example = `  troupe migrate plan --from kafka.properties
  troupe migrate run --from kafka.properties
  troupe migrate verify --from kafka.properties
  troupe migrate cutover --from kafka.properties --topic orders --fence`
	flags := command.PersistentFlags()
	flags.StringVar(&f.from, "from", "", "the `SOURCE`: HOST:PORT, or a Java or librdkafka client file")
	flags.StringVar(&f.fromRegistry, "from-registry", "",
		"the source's schema `REGISTRY`: a URL, or a client file with schema.registry.url")
	flags.StringSliceVar(&f.selection.Topics, "topic", nil, "include only this `TOPIC` (repeatable)")
	flags.StringSliceVar(&f.selection.Exclude, "exclude-topic", nil, "leave out this `TOPIC` (repeatable)")
	flags.StringArrayVar(&f.selection.ExcludeGroups, "exclude-group", nil, "leave out this `GROUP` or queue (repeatable)")
	flags.BoolVar(&f.acceptNewReaders, "accept-new-readers", false,
		"copy a topic even if the target's ACLs let users read it who cannot in the source")
	flags.StringSliceVar(&f.native.Addresses, "from-broker", nil,
		"the native `HOST:PORT` of a source that is Troupe (default: the addresses that it advertises)")
	flags.StringVar(&f.fromSecretFile, "from-secret-file", "",
		"`FILE` with the cluster secret of a source that is Troupe, to copy its users with their passwords")
	flags.BoolVar(&f.native.NoSchemas, "no-schemas", false, "leave out the schema registry of a source that is Troupe")
	return command
}

// with calls use with connections to both clusters.
func (f *migrateFlags) with(c *cobra.Command, s *cli.Session, use func(*migrate.Migration) error) (err error) {
	if f.from == "" {
		return terminal.Usagef("--from is required: the source's HOST:PORT, or a Java or librdkafka client file")
	}
	if f.config, err = clientconfig.Load(f.from); err != nil {
		return terminal.Usagef("%v", err)
	}
	if err := f.loadRegistry(c); err != nil {
		return err
	}
	if err := f.loadNative(); err != nil {
		return err
	}
	defer f.native.Close()
	source, err := migrate.OpenSource(f.config.Options()...)
	if err != nil {
		return err
	}
	defer source.Close()
	return f.withTarget(c, s, func(m *migrate.Migration) error {
		for _, warning := range f.config.Warnings {
			m.Warn(warning)
		}
		ctx, cancel := context.WithTimeout(c.Context(), sourceConnectTimeout)
		defer cancel()
		if err := f.config.Explain(source.Client.Ping(ctx)); err != nil {
			return errors.New(cli.OneLine(err)) // without the cause, which explain would attribute to the target
		}
		m.Source = source
		return use(m)
	})
}

// loadNative prepares the login to a source that is Troupe.
func (f *migrateFlags) loadNative() error {
	if f.native.NoSchemas && f.registry != nil {
		return terminal.Usagef("--no-schemas cannot be combined with --from-registry")
	}
	transport, credentials := f.config.NativeOptions()
	if f.fromSecretFile != "" {
		operator, err := login.FromSecret(f.fromSecretFile)
		if err != nil {
			return terminal.Usagef("%s", strings.Replace(err.Error(), "--secret-file", "--from-secret-file", 1))
		}
		credentials, f.native.SourceSecret = operator.Options(), true
	}
	f.native.Options = slices.Concat(credentials, transport) // the client file's CAs replace the secret's
	f.native.NoSchemas = f.native.NoSchemas || f.registry != nil
	return nil
}

// checkTarget refuses a target whose feature level is too low.
func checkTarget(ctx context.Context, target *client.Client) error {
	cluster, err := target.DescribeCluster(ctx)
	if errors.Is(err, client.CodeNotAuthorized) { // such a user can copy nothing, but may compare schemas
		return nil
	} else if err != nil {
		return err
	}
	return health.CheckMinLevel(cluster)
}

// withTarget calls use with a migration that has no source.
func (f *migrateFlags) withTarget(c *cobra.Command, s *cli.Session, use func(*migrate.Migration) error) error {
	f.line.out = s.Hints(s.Problems)
	defer f.line.show("")
	err := s.WithClient(c.Context(), func(target *client.Client) error {
		if err := checkTarget(c.Context(), target); err != nil {
			return err
		}
		warn := func(message string) { f.line.print("warning: " + message) }
		f.native.TargetSecret = s.User.Operator()
		f.native.TargetUser = s.User.User != "" || s.User.Certificate != nil || s.User.Token != nil
		return use(&migrate.Migration{Target: target, Native: &f.native, Selection: f.selection, AcceptNewReaders: f.acceptNewReaders, Warn: warn})
	}, client.WithRequestTimeout(migrateRequestTimeout))
	switch {
	case err == nil, errors.As(err, new(*migrate.LossError)):
	case c.Context().Err() != nil:
		return errors.New("interrupted; run the same command again to continue")
	case errors.As(err, new(*migrate.SourceError)):
		return errors.New(cli.OneLine(err))
	}
	return err
}

// statusLine writes messages. On a terminal, it also keeps a line below them that can be rewritten.
type statusLine struct {
	out io.Writer

	mu   sync.Mutex
	text string
}

const eraseLine = "\r\x1b[K"

// show replaces the line.
func (l *statusLine) show(text string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if text != l.text && terminal.IsTerminal(l.out) {
		l.text = text
		fmt.Fprint(l.out, eraseLine+text)
	}
}

// print writes a message above the line.
func (l *statusLine) print(message string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.text != "" {
		fmt.Fprint(l.out, eraseLine)
	}
	fmt.Fprint(l.out, message+"\n"+l.text)
}
