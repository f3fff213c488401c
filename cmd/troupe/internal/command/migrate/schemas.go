package migrate

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"github.com/spf13/cobra"

	"troupe/cmd/troupe/internal/cli"
	"troupe/cmd/troupe/internal/clientconfig"
	"troupe/cmd/troupe/internal/migrate"
	"troupe/cmd/troupe/internal/schemacopy"
	"troupe/cmd/troupe/terminal"
	"troupe/gateway/tools/display"
)

// schemaInterval is the time between two passes over the source registry.
const schemaInterval = 5 * time.Second

// loadRegistry reads --from-registry, with the settings of the client file in --from.
func (f *migrateFlags) loadRegistry(c *cobra.Command) (err error) {
	if !c.Flags().Changed("from-registry") {
		return nil
	}
	if f.registry, err = clientconfig.LoadRegistry(f.fromRegistry, f.config); err != nil {
		return terminal.Usagef("invalid --from-registry: %v", err)
	}
	return nil
}

// onlySchemas reports whether the command has a source registry, but no source cluster.
func onlySchemas(c *cobra.Command) bool {
	return c.Flags().Changed("from-registry") && !c.Flags().Changed("from")
}

// withCopier calls use with a copier, for a command that does not concern topics.
func (f *migrateFlags) withCopier(c *cobra.Command, s *cli.Session, use func(*schemacopy.Copier) error) error {
	for _, name := range []string{"topic", "exclude-topic", "recopy", "reset-group", "last", "partitions", "fence", "abort"} {
		if c.Flags().Changed(name) {
			return terminal.Usagef("--%s applies to topics, but this command concerns only the schema registry, "+
				"which moves as a whole", name)
		}
	}
	if lost, _ := c.Flags().GetBool("without-source"); f.registry == nil && !lost {
		return f.with(c, s, func(m *migrate.Migration) error {
			copier, err := m.SchemaCopier(c.Context())
			if copier == nil {
				return cmp.Or(err, terminal.Usagef("--schemas requires --from-registry, unless the source is Troupe and its "+
					"native listener can be used"))
			}
			return use(copier)
		})
	}
	return f.withTarget(c, s, func(m *migrate.Migration) error {
		copier := schemacopy.New(f.registry, m.Target.CallRegistry)
		defer copier.Close()
		return use(copier)
	})
}

// schemaProblems returns what fails a command. Only verify counts changes that are not copied yet.
func schemaProblems(c *cobra.Command, r *schemacopy.Report) []string {
	if c.Name() == "verify" {
		return slices.Concat(r.Problems(), r.Pending)
	}
	return r.Problems()
}

func compareRegistries(c *cobra.Command, copier *schemacopy.Copier) (*schemacopy.Report, error) {
	if c.Name() == "plan" {
		return copier.Plan(c.Context())
	}
	return copier.Compare(c.Context())
}

func schemaError(problems []string) error {
	if len(problems) == 0 {
		return nil
	}
	return &migrate.LossError{Problems: problems}
}

// compareOnlySchemas is plan, status or verify without a source cluster.
func (f *migrateFlags) compareOnlySchemas(c *cobra.Command, s *cli.Session) error {
	if err := f.loadRegistry(c); err != nil {
		return err
	}
	return f.withCopier(c, s, func(copier *schemacopy.Copier) error {
		r, err := compareRegistries(c, copier)
		if err != nil {
			return err
		}
		if err = schemaError(schemaProblems(c, r)); err != nil && c.Name() == "plan" {
			err = errors.New(err.Error()) // a plan's problems have another exit status
		}
		return cmp.Or(showSchemas(s, r), err)
	})
}

// compareSchemas returns nil without --from-registry. Otherwise it adds to problems, and prints a
// summary unless the output is JSON.
func (f *migrateFlags) compareSchemas(c *cobra.Command, s *cli.Session, m *migrate.Migration,
	problems *[]string) (*schemacopy.Report, error) {
	if f.registry == nil {
		return nil, nil
	}
	copier := schemacopy.New(f.registry, m.Target.CallRegistry)
	defer copier.Close()
	r, err := compareRegistries(c, copier)
	if err != nil {
		return nil, err
	}
	*problems = append(*problems, schemaProblems(c, r)...)
	if s.Output == "json" {
		return r, nil
	}
	return r, showSchemas(s, r)
}

func showSchemas(s *cli.Session, r *schemacopy.Report) error {
	if s.Output == "json" {
		return s.JSON(map[string]any{"schemas": r, "problems": append([]string{}, r.Problems()...)})
	}
	for _, warning := range r.Warnings[:min(len(r.Warnings), s.Rows())] {
		fmt.Fprintln(s.Problems, "warning:", warning)
	}
	if err := display.WriteRest(s.Problems, len(r.Warnings), s.Rows(), "warning"); err != nil {
		return err
	}
	return s.Printf("schema registry: %s, %s with %s, %s to copy\n", r.State,
		display.Plural(int64(r.Subjects), "subject"), display.Plural(int64(r.Versions), "version"),
		display.Plural(int64(len(r.Pending)), "change"))
}

// schemaFollower copies schemas during a run.
type schemaFollower struct {
	copier *schemacopy.Copier
	line   *statusLine
	warned map[string]bool
	last   atomic.Pointer[schemacopy.Report]
}

// pass copies once, and prints what is new among the warnings and gaps. It fails for a conflict.
func (f *schemaFollower) pass(ctx context.Context) error {
	r, err := f.copier.Sync(ctx)
	if err != nil {
		return err
	}
	f.last.Store(r)
	warned := map[string]bool{}
	for _, message := range slices.Concat(r.Warnings, r.Gaps) {
		if warned[message] = true; !f.warned[message] {
			f.line.print("warning: " + message)
		}
	}
	f.warned = warned
	return schemaError(r.Conflicts)
}

// addTo returns a status with the last report on the schemas.
func (f *schemaFollower) addTo(status migrate.Status) *migrate.Status {
	status.Schemas = f.last.Load()
	status.Problems = append(slices.Clone(status.Problems), status.Schemas.Problems()...)
	return &status
}

// runWithSchemas is m.Run. With --from-registry, it copies the schemas before any record, follows them,
// and ends at a conflict.
func (f *migrateFlags) runWithSchemas(ctx context.Context, m *migrate.Migration,
	o migrate.RunOptions) (*migrate.Status, error) {
	if f.registry == nil {
		return m.Run(ctx, o)
	}
	follower := &schemaFollower{copier: schemacopy.New(f.registry, m.Target.CallRegistry), line: &f.line}
	defer follower.copier.Close()
	if err := follower.pass(ctx); err != nil {
		return nil, err
	}
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	report := o.Report
	o.Report = func(status *migrate.Status) { report(follower.addTo(*status)) }
	o.Extra = append(o.Extra, migrate.Task{Name: "copy schemas", Every: schemaInterval, Do: func(ctx context.Context) error {
		err := follower.pass(ctx)
		if errors.As(err, new(*migrate.LossError)) {
			stop()
		}
		return err
	}})
	status, err := m.Run(ctx, o)
	if status == nil {
		return nil, err
	}
	status = follower.addTo(*status)
	if err == nil || len(status.Schemas.Conflicts) > 0 || errors.As(err, new(*migrate.LossError)) {
		err = status.Err()
	}
	return status, err
}

// runOnlySchemas is run without a source cluster.
func (f *migrateFlags) runOnlySchemas(c *cobra.Command, report *migrateReport, once bool) error {
	if err := f.loadRegistry(c); err != nil {
		return err
	}
	return f.withCopier(c, report.Session, func(copier *schemacopy.Copier) error {
		ctx, follower := c.Context(), &schemaFollower{copier: copier, line: &f.line}
		err := follower.pass(ctx)
		if err == nil && !once {
			f.line.print("copied the schemas; following the source registry until interrupted")
		}
		for err == nil && !once && ctx.Err() == nil {
			report.metrics.Update(follower.addTo(migrate.Status{Copied: new(migrate.Copied)}))
			select {
			case <-ctx.Done():
			case <-time.After(schemaInterval):
				if err = follower.pass(ctx); err != nil && !errors.As(err, new(*migrate.LossError)) {
					if ctx.Err() == nil {
						f.line.print("warning: copy schemas: " + cli.OneLine(err) + "; retrying")
					}
					err = nil
				}
			}
		}
		r := follower.last.Load()
		if r == nil {
			return err
		}
		if report.Output != "json" {
			r.Warnings = nil // they were printed
		}
		return cmp.Or(showSchemas(report.Session, r), schemaError(r.Problems()))
	})
}

// cutOverSchemas is cutover --schemas. It does not concern topics.
func (f *migrateFlags) cutOverSchemas(c *cobra.Command, s *cli.Session, o *cutoverFlags) (err error) {
	if !o.withoutSource {
		if !c.Flags().Changed("from-registry") && f.from == "" {
			return terminal.Usagef("--schemas requires --from-registry, or --without-source if the source is lost")
		}
		if f.from != "" {
			if f.config, err = clientconfig.Load(f.from); err != nil {
				return terminal.Usagef("%v", err)
			}
		}
		if err := f.loadRegistry(c); err != nil {
			return err
		}
	}
	return f.withCopier(c, s, func(copier *schemacopy.Copier) (err error) {
		var r *schemacopy.Report
		if o.withoutSource {
			r, err = copier.Failover(c.Context())
		} else {
			r, err = copier.Cutover(c.Context(), o.AcceptGaps)
		}
		if err != nil {
			return err
		}
		if len(r.Conflicts) > 0 {
			err = schemaError(r.Conflicts)
		} else if err = schemaError(slices.Concat(r.Gaps, r.Pending)); err != nil && o.AcceptGaps {
			r.Warnings, err = append(r.Warnings, r.Gaps...), nil
		} else if err != nil && r.State != schemacopy.StateCutOver {
			err = fmt.Errorf("%w\nTo cut over regardless, pass --accept-gaps", err)
		}
		return cmp.Or(showSchemas(s, r), err)
	})
}
