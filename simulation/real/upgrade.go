package real

import (
	"context"
	"fmt"
	"os/exec"
	"slices"
	"strings"
	"time"

	"troupe/partitions/catalog"
	"troupe/partitions/id"
)

// upgrades is how often the oldest release is upgraded, with a downgrade in between.
const upgrades = 3

// Upgrade runs three brokers of a release under load, and upgrades them in place as an operator
// would: one at a time, each once the cluster reports that it is healthy. It then downgrades and
// upgrades them again. At the end it lets the feature level rise, and the release's commands read a
// large batch. While both versions run, the commands of each are tested against the brokers of
// each, and a produce and a consume of the outgoing version run throughout. No record may be lost
// or duplicated. Config.Length is the duration of the quiet stage before the first upgrade.
func Upgrade(ctx context.Context, c Config) (*Report, error) {
	s := shape{replayFlags: "--upgrade" + c.fromFlag(), places: brokers, partitions: 12, rate: 1000, filling: 500, programs: []program{c.released()}}
	if c.FromLast && c.releasedLevel() >= catalog.Queues {
		s.compacted = true
		s = c.withKafkaClients(s)
		if c.releasedLevel() >= catalog.Tiering {
			s.tiered, s.programs[0].path = true, c.Released
			s.rate /= 4 // leaves CPU time for the store and the many commands
			s.places++  // for the source of a mirror
			return c.run(ctx, s, (*run).upgradePlatform)
		}
		s.programs = []program{{path: c.Released}}
		return c.run(ctx, s, (*run).upgradeAllFeatures)
	}
	return c.run(ctx, s, (*run).upgrade)
}

// upgradeAllFeatures upgrades, downgrades and upgrades again a release that has compaction,
// transactions and queues, while the workloads of all three run.
func (r *run) upgradeAllFeatures(ctx context.Context) {
	released, current := r.shape.programs[0], program{path: r.config.Binary}
	holding := program{path: current.path, arguments: holdLevel}
	r.runStages(ctx, []stagePlan{
		{"released", (*run).writeKept},
		{"upgrade", relayed(released, replacing(holding, (*run).runOperatorCommands))},
		{"back", relayed(holding, replacing(released))},
		{"let go", replacing(current)},
		{"raised", (*run).raised},
		{"compacted", (*run).readCompacted},
		{"kept", (*run).readKept},
	})
}

// upgrade runs the stages of Upgrade.
func (r *run) upgrade(ctx context.Context) {
	released, current := r.shape.programs[0], r.config.current(holdLevel...)
	forward, back := relayed(released, replacing(current, (*run).runOperatorCommands)), relayed(current, replacing(released))
	end := []stagePlan{{"let go", replacing(r.config.current())}, {"raised", (*run).raised}, {"large", (*run).readLarge},
		{"compacted", (*run).readCompacted}}
	if r.config.FromLast { // upgrade and downgrade once, then upgrade without holding the level
		begin := []stagePlan{{"released", (*run).writeKept}, {"upgrade", forward}, {"held", (*run).checkLargeRejected}, {"back", back}}
		r.runStages(ctx, slices.Concat(begin, end, []stagePlan{{"kept", (*run).readKept}}))
		return
	}
	parts := []stagePlan{{"released", (*run).wait}}
	for n := range upgrades {
		if n > 0 {
			parts = append(parts, stagePlan{fmt.Sprintf("back %d", n), back})
		}
		parts = append(parts, stagePlan{fmt.Sprintf("upgrade %d", n+1), forward})
	}
	r.runStages(ctx, append(parts, end...))
}

// holdLevel holds the feature level, so that a downgrade stays possible.
var holdLevel = []string{"--set", "cluster.hold_feature_level=true"}

// raised waits until every broker reports the newest feature level.
func (r *run) raised(ctx context.Context) error { return r.awaitLevel(ctx, catalog.NewestLevel) }

// firstLevel returns the feature level that the cluster reaches before its load starts.
func (r *run) firstLevel() id.Level {
	if r.config.Released != "" {
		return r.config.releasedLevel()
	}
	return catalog.NewestLevel
}

// awaitLevel waits until every broker reports the given feature level.
func (r *run) awaitLevel(ctx context.Context, level id.Level) error {
	want := fmt.Sprintf("\nfeature level %d\n", level)
	ctx, cancel := context.WithTimeout(ctx, settleTimeout)
	defer cancel()
	for _, b := range r.brokers {
		for {
			output, err := r.command(ctx, program{path: r.config.Binary}, "", []string{b.gateway}, "cluster status")
			if err == nil && strings.Contains(output, want) {
				break
			}
			select {
			case <-time.After(200 * time.Millisecond):
			case <-ctx.Done():
				return fmt.Errorf("%s did not print %q within %v; last output: %q (%w)",
					b.name, want, settleTimeout, output, err)
			}
		}
	}
	return nil
}

// replacing returns a stage that restarts each broker with another program, in random order. The
// functions in between run after the first restart, while both versions are present.
func replacing(p program, between ...func(*run, context.Context) error) func(*run, context.Context) error {
	return func(r *run, ctx context.Context) error {
		for _, i := range r.random.Perm(len(r.brokers)) {
			b := r.brokers[i]
			r.tracef(b.name, "restarting with another version; the broker leads %d partitions", len(r.led(ctx, b)))
			if err := b.stop(); err != nil {
				return err
			}
			b.programs = []program{p}
			if err := b.start(ctx, r.bootstrapArguments()...); err != nil { // an operator would keep the command line
				return err
			}
			if _, err := r.command(ctx, p, "", r.gateways(), "cluster status --exit-when-healthy --interval 100ms --timeout 60s"); err != nil {
				return err
			}
			for _, action := range between {
				if err := action(r, ctx); err != nil {
					return err
				}
			}
			between = nil
		}
		return nil
	}
}

// large is a line of nearly the maximum batch size below feature level 4.
var large = strings.Repeat("0123456789abcde ", 260_000)[:260_000*16-1] + "\n"

// operatorCommands lists an operator's commands, each with its input and a part of its expected output.
// TOPIC stands for a new topic.
var operatorCommands = []struct{ line, in, want string }{
	{"topic create TOPIC --partitions 2 --replicas 3 --set max.message.bytes=1MiB", "", "TOPIC"},
	{"produce TOPIC --partition 1 --key-delimiter : --header from:here --compression zstd", "a:1\nb:2\nc:3\n", ""},
	{"produce TOPIC --partition 1 --expect-end 3", "4\n", ""},
	{"consume TOPIC --until end --format %p/%o:%k=%v,%h\\n", "", "1/0:a=1,from=here\n1/1:b=2,from=here\n1/2:c=3,from=here\n1/3:=4,\n"},
	{"topic alter TOPIC --set max.message.bytes=4MiB", "", ""},
	{"topic describe TOPIC --output json", "", "4194304"},
	{"topic list", "", "TOPIC"},
	{"topic trim TOPIC --before 2 --partition 1", "", ""},
	{"consume TOPIC --until end --output json", "", `"offset":2`},
	{"cluster status --exit-when-healthy --interval 100ms --timeout 30s", "", "healthy, 3 brokers"},
	{"cluster nodes --output json", "", "active"},
	{"cluster partitions TOPIC", "", "TOPIC"},
	{"cluster rebalance --dry-run", "", ""},
	{"cluster verify TOPIC", "", ""},
	{"produce TOPIC --partition 0", large, ""}, // it travels between brokers in one frame
	{"consume TOPIC --partition 0 --until end", "", large},
	{"topic delete TOPIC", "", ""},
}

// runOperatorCommands runs operatorCommands with both versions against each broker.
func (r *run) runOperatorCommands(ctx context.Context) error {
	for name, p := range map[string]program{"released": {path: r.config.Released}, "today": {path: r.config.Binary}} {
		for _, b := range r.brokers {
			topic := fmt.Sprintf("%s-%s-%d", name, b.name, r.chronicle.now().Milliseconds())
			for _, c := range operatorCommands {
				output, err := r.command(ctx, p, c.in, []string{b.gateway}, strings.ReplaceAll(c.line, "TOPIC", topic))
				if err != nil {
					return err
				}
				if want := strings.ReplaceAll(c.want, "TOPIC", topic); !strings.Contains(output, want) {
					return fmt.Errorf("`%s`, run with %s against %s, printed %.2000q; expected the output to contain "+
						"%.2000q",
						c.line, p.path, b.name, output, want)
				}
			}
		}
	}
	return nil
}

// command runs a command line that must succeed, and returns its output. Arguments cannot contain
// spaces.
func (r *run) command(ctx context.Context, p program, in string, gateways []string, line string) (string, error) {
	ctx, cancel := context.WithTimeout(ctx, settleTimeout+10*time.Second)
	defer cancel()
	var problems strings.Builder
	command := exec.CommandContext(ctx, p.path, append(strings.Fields(line), "--broker", strings.Join(gateways, ","))...)
	command.Stdin, command.Stderr, command.SysProcAttr = strings.NewReader(in), &problems, childAttributes()
	output, err := command.Output()
	if err != nil {
		return "", fmt.Errorf("command `%s` failed (binary %s): %w: %s%s", line, p.path, err, output, problems.String())
	}
	return string(output), nil
}
