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

// Upgrade runs three brokers of a release under load, and upgrades them in place as UPGRADING.md
// describes: all stop, and all start. It first holds the feature level and rolls back, and then lets
// the level rise. The commands of both versions are tested against each broker, and a produce and a
// consume of the outgoing version run throughout. No record may be lost or duplicated. Config.Length
// is the duration of the quiet stage before the first upgrade.
func Upgrade(ctx context.Context, c Config) (*Report, error) {
	s := shape{replayFlags: fmt.Sprintf("--upgrade --from-level %d", c.ReleasedLevel), places: brokers, partitions: 12,
		rate: 1000, filling: 500, program: c.released()}
	if c.ReleasedLevel >= catalog.Queues {
		s.compacted = true
		s = c.withKafkaClients(s)
		if c.ReleasedLevel >= catalog.Tiering {
			s.tiered, s.program.path = true, c.Released
			s.rate /= 4 // leaves CPU time for the store and the many commands
			s.places++  // for the source of a mirror
			return c.run(ctx, s, (*run).upgradePlatform)
		}
		s.program = program{path: c.Released}
	}
	return c.run(ctx, s, (*run).upgrade)
}

// upgrade runs the stages of Upgrade for a release without tiered storage.
func (r *run) upgrade(ctx context.Context) {
	begin, current := []stagePlan{{"released", (*run).wait}}, r.config.current()
	end := []stagePlan{{"large", (*run).readLarge}, {"compacted", (*run).readCompacted}}
	if r.shape.kafka {
		current, end = r.config.withKafka(), end[1:]
	}
	if r.config.ReleasedLevel > catalog.FirstLevel {
		begin, end = []stagePlan{{"released", (*run).writeKept}}, append(end, stagePlan{"kept", (*run).readKept})
	}
	r.runStages(ctx, slices.Concat(begin, upgradeBelowMinLevel(r.shape.program, current), end))
}

// upgradeBelowMinLevel returns the stages that upgrade a release below catalog.MinLevel. A first attempt
// holds the level, and must leave the directories to the release.
func upgradeBelowMinLevel(released, current program) []stagePlan {
	return []stagePlan{
		{"held", refusing(current.holding())},
		{"back", replacingAll(released)},
		{"upgrade", relayed(released, replacingAll(current))},
		{"commands", (*run).runOperatorCommands},
		{"raised", (*run).raised},
	}
}

// replacingAll returns a stage that stops all brokers, and then starts them with another program.
func replacingAll(p program) func(*run, context.Context) error {
	return func(r *run, ctx context.Context) error {
		if err := r.respawnAll(p); err != nil {
			return err
		}
		if err := concurrently(r.brokers, func(b *broker) error { return b.await(ctx) }); err != nil {
			return err
		}
		_, err := r.command(ctx, p, "", r.gateways(), whenHealthy)
		return err
	}
}

// refusing is like replacingAll for a program that holds too low a level. Each broker must exit, and say why.
func refusing(p program) func(*run, context.Context) error {
	return func(r *run, _ context.Context) error {
		if err := r.respawnAll(p); err != nil {
			return err
		}
		return concurrently(r.brokers, func(b *broker) error {
			b.allowExit()
			select {
			case <-b.gone():
				if tail := b.logTail(); !b.process.ProcessState.Success() && strings.Contains(tail, "without cluster.hold_feature_level") {
					return nil
				}
			case <-time.After(startTimeout):
			}
			return fmt.Errorf("%s must fail, and name cluster.hold_feature_level; end of its log: %s", b.name, b.logTail())
		})
	}
}

// respawnAll stops all brokers, and then spawns them with another program.
func (r *run) respawnAll(p program) error {
	if err := concurrently(r.brokers, (*broker).stop); err != nil {
		return err
	}
	return concurrently(r.brokers, func(b *broker) error {
		b.program = p
		return b.spawn(r.bootstrapArguments()...)
	})
}

const whenHealthy = "cluster status --exit-when-healthy --interval 100ms --timeout 60s"

// raised waits until every broker reports the newest feature level.
func (r *run) raised(ctx context.Context) error { return r.awaitLevel(ctx, catalog.NewestLevel) }

// held checks that the feature level is still the release's, because the brokers hold it.
func (r *run) held(ctx context.Context) error {
	want := fmt.Sprintf("feature level %d; upgrade to %d is blocked by", r.config.ReleasedLevel, r.config.ReleasedLevel+1)
	return r.script(ctx, r.config.Binary, r.brokers[0], step{line: whenHealthy, want: want})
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

// replacing returns a stage that restarts one broker at a time, in random order, with a program that
// can connect to the running one.
func replacing(p program) func(*run, context.Context) error {
	return func(r *run, ctx context.Context) error {
		for _, i := range r.random.Perm(len(r.brokers)) {
			if err := r.restartWith(ctx, r.brokers[i], p); err != nil {
				return err
			}
			if _, err := r.command(ctx, p, "", r.gateways(), whenHealthy); err != nil {
				return err
			}
		}
		return nil
	}
}

// restartWith stops a broker, starts it with another program, and waits until it responds.
func (r *run) restartWith(ctx context.Context, b *broker, p program) error {
	r.tracef(b.name, "restarting with another program; the broker leads %d partitions", len(r.led(ctx, b)))
	if err := b.stop(); err != nil {
		return err
	}
	b.program = p
	return b.start(ctx, r.bootstrapArguments()...) // an operator would keep the command line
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
