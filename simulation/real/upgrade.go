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

// upgrades is how often the oldest release is replaced, with a way back in between.
const upgrades = 3

// Upgrade runs three brokers of the released program under load, and replaces them one by one by today's over the same data, as an
// operator does: the next one's turn comes when the cluster says that it is healthy. Then it takes the same way back, and forth
// again; in the end it gives up the way back, the feature level rises, and the released commands read a large batch. While both
// programs are there, commands of both talk with brokers of both, and all the time a produce and a consume of the program that goes run
// on. Nothing may be lost or doubled by it. Config's length is that of the calm before the first.
func Upgrade(ctx context.Context, c Config) (*Report, error) {
	s := shape{again: "--upgrade" + c.fromFlag(), places: brokers, partitions: 12, rate: 1000, filling: 500, programs: []program{c.released()}}
	if c.FromLast && c.releasedLevel() >= catalog.Queues {
		s.compacted = true
		s = c.withKafkaClients(s)
		s.programs = []program{{path: c.Released}}
		return c.run(ctx, s, (*run).upgradeAllFeatures)
	}
	return c.run(ctx, s, (*run).upgrade)
}

// upgradeAllFeatures upgrades, downgrades and upgrades again a release that has compaction,
// transactions and queues, while the workloads of all three run.
func (r *run) upgradeAllFeatures(ctx context.Context) {
	released, today := r.shape.programs[0], program{path: r.config.Binary}
	holding := program{path: today.path, arguments: keepsWayBack}
	r.pass(ctx, []part{
		{"released", (*run).writeKept},
		{"upgrade", relayed(released, replacing(holding, (*run).converse))},
		{"back", relayed(holding, replacing(released))},
		{"let go", replacing(today)},
		{"raised", (*run).raised},
		{"compacted", (*run).readCompacted},
		{"kept", (*run).readKept},
	})
}

// upgrade replaces the brokers' program again and again.
func (r *run) upgrade(ctx context.Context) {
	released, today := r.shape.programs[0], r.config.today(keepsWayBack...)
	forth, back := relayed(released, replacing(today, (*run).converse)), relayed(today, replacing(released))
	end := []part{{"let go", replacing(r.config.today())}, {"raised", (*run).raised}, {"large", (*run).readLarge},
		{"compacted", (*run).readCompacted}}
	if r.config.FromLast { // once forth and back, and then directly to brokers that do not hold the level
		begin := []part{{"released", (*run).writeKept}, {"upgrade", forth}, {"held", (*run).refuseLarge}, {"back", back}}
		r.pass(ctx, slices.Concat(begin, end, []part{{"kept", (*run).readKept}}))
		return
	}
	parts := []part{{"released", (*run).wait}}
	for n := range upgrades {
		if n > 0 {
			parts = append(parts, part{fmt.Sprintf("back %d", n), back})
		}
		parts = append(parts, part{fmt.Sprintf("upgrade %d", n+1), forth})
	}
	r.pass(ctx, append(parts, end...))
}

// keepsWayBack keeps the way back to an earlier program open.
var keepsWayBack = []string{"--set", "cluster.hold_feature_level=true"}

// raised returns when every broker knows that the feature level has risen: nobody holds it any more.
func (r *run) raised(ctx context.Context) error { return r.awaitLevel(ctx, catalog.NewestLevel) }

// firstLevel returns the feature level that the cluster reaches before its load starts.
func (r *run) firstLevel() id.Level {
	if r.config.Released != "" {
		return r.config.releasedLevel()
	}
	return catalog.NewestLevel
}

// awaitLevel returns when every broker knows that the cluster is at a feature level.
func (r *run) awaitLevel(ctx context.Context, level id.Level) error {
	want := fmt.Sprintf("\nfeature level %d\n", level)
	ctx, cancel := context.WithTimeout(ctx, settlePatience)
	defer cancel()
	for _, b := range r.brokers {
		for {
			said, err := r.command(ctx, program{path: r.config.Binary}, "", []string{b.gateway}, "cluster status")
			if err == nil && strings.Contains(said, want) {
				break
			}
			select {
			case <-time.After(200 * time.Millisecond):
			case <-ctx.Done():
				return fmt.Errorf("%s did not print %q within %v; last output: %q (%w)",
					b.name, want, settlePatience, said, err)
			}
		}
	}
	return nil
}

// replacing has each broker in turn, in any order, stop and start again as another program. What is to happen while there are both
// happens after the first.
func replacing(p program, between ...func(*run, context.Context) error) func(*run, context.Context) error {
	return func(r *run, ctx context.Context) error {
		for _, i := range r.random.Perm(len(r.brokers)) {
			b := r.brokers[i]
			r.say(b.name, "restarting with another version; the broker leads %d partitions", len(r.led(ctx, b)))
			if err := b.stop(); err != nil {
				return err
			}
			b.programs = []program{p}
			if err := b.start(ctx, r.founding()...); err != nil { // an operator's command line stays the same
				return err
			}
			if _, err := r.command(ctx, p, "", r.gateways(), "cluster status --exit-when-healthy --interval 100ms --timeout 60s"); err != nil {
				return err
			}
			for _, happens := range between {
				if err := happens(r, ctx); err != nil {
					return err
				}
			}
			between = nil
		}
		return nil
	}
}

// large is a line of nearly as many bytes as a batch can have below feature level 4.
var large = strings.Repeat("0123456789abcde ", 260_000)[:260_000*16-1] + "\n"

// conversation is what an operator types, and a part of what has to be answered. TOPIC is one that is there for this alone.
var conversation = []struct{ line, in, want string }{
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
	{"produce TOPIC --partition 0", large, ""}, // between brokers it travels in one piece
	{"consume TOPIC --partition 0 --until end", "", large},
	{"topic delete TOPIC", "", ""},
}

// converse has commands of both programs talk with each broker.
func (r *run) converse(ctx context.Context) error {
	for name, p := range map[string]program{"released": {path: r.config.Released}, "today": {path: r.config.Binary}} {
		for _, b := range r.brokers {
			topic := fmt.Sprintf("%s-%s-%d", name, b.name, r.chronicle.now().Milliseconds())
			for _, c := range conversation {
				said, err := r.command(ctx, p, c.in, []string{b.gateway}, strings.ReplaceAll(c.line, "TOPIC", topic))
				if err != nil {
					return err
				}
				if want := strings.ReplaceAll(c.want, "TOPIC", topic); !strings.Contains(said, want) {
					return fmt.Errorf("`%s`, run with %s against %s, printed %.2000q; expected the output to contain "+
						"%.2000q",
						c.line, p.path, b.name, said, want)
				}
			}
		}
	}
	return nil
}

// command runs a command line that has to succeed, and returns what it prints. No word of it can hold a space.
func (r *run) command(ctx context.Context, p program, in string, gateways []string, line string) (string, error) {
	ctx, cancel := context.WithTimeout(ctx, settlePatience+10*time.Second)
	defer cancel()
	var problems strings.Builder
	command := exec.CommandContext(ctx, p.path, append(strings.Fields(line), "--broker", strings.Join(gateways, ","))...)
	command.Stdin, command.Stderr, command.SysProcAttr = strings.NewReader(in), &problems, childAttributes()
	said, err := command.Output()
	if err != nil {
		return "", fmt.Errorf("command `%s` failed (binary %s): %w: %s%s", line, p.path, err, said, problems.String())
	}
	return string(said), nil
}
