package answers

import (
	"fmt"
	"math/rand/v2"
	"os"
	"strconv"
	"strings"
	"sync"
	"testing"

	"troupe/gateway/troupetest"
)

// suite is a set of sequences that share a recording. The recording has one line per step:
//
//	# seed 3
//	AlterConfigs: topic retention.ms=0 => retention.ms=0/topic
//	AlterConfigs: topic retention.ms=-2 => ErrorCode=INVALID_CONFIG
type suite struct {
	name       string
	setUp      func(*broker)
	concurrent bool // the sequences share no state and spend their time waiting
	// recordAlone records one sequence at a time although the suite is concurrent.
	recordAlone bool
	sequences   []sequence
}

// sequence is a list of steps on a topic or group of its own. The steps depend on a seed only,
// never on a response, so that every broker gets the same ones.
type sequence struct {
	name  string
	steps []step
}

// step sends one or more requests and summarizes the outcome.
type step struct {
	name string // the API, a colon, and the arguments
	run  func(*broker) outcome
}

// outcome is the summary of a step. Like a response, it omits fields that have their default.
type outcome []fact

func (o *outcome) add(name string, value any) {
	*o = append(*o, fact{whole, name, escape(fmt.Sprint(value))})
}

func (o *outcome) addError(name string, code int16) {
	if code != 0 {
		o.add(name, errorName(code))
	}
}

// escape makes a value one non-empty word.
func escape(value string) string {
	if value == "" || strings.ContainsAny(value, " |") {
		return strings.NewReplacer(" ", `\x20`, "|", `\x7c`).Replace(strconv.Quote(value))
	}
	return value
}

func suites() []suite {
	return []suite{
		valuesSuite(), randomTopicsSuite(), randomDefaultsSuite(), randomGroupConfigsSuite(),
		randomGroupsSuite("classic", classic), randomGroupsSuite("consumer", consumer),
		randomGroupsSuite("mixed", classic, consumer), randomTransactionsSuite(), fetchSessionsSuite(), transactionalCommitsSuite(),
		shareFetchSuite(),
	}
}

// seeded returns one sequence for each seed from 1 to n.
func seeded(n int, generate func(seed int, r *rand.Rand) []step) (all []sequence) {
	for seed := 1; seed <= n; seed++ {
		all = append(all, sequence{fmt.Sprint("seed ", seed), generate(seed, rand.New(rand.NewPCG(uint64(seed), 0)))})
	}
	return all
}

func pick[T any](r *rand.Rand, from ...T) T { return from[r.IntN(len(from))] }

// each calls f for each sequence, in a subtest and with a connection of its own.
func (s suite) each(b *broker, f func(b *broker, i int)) {
	s.setUp(b)
	var running sync.WaitGroup
	for i, q := range s.sequences {
		running.Go(func() { b.t.Run(q.name, func(t *testing.T) { f(b.fork(t), i) }) })
		if !s.concurrent || s.recordAlone && b.slow {
			running.Wait()
		}
	}
	running.Wait()
}

func (s suite) record(t *testing.T) {
	kafka, texts := connect(t, *record, true), make([]string, len(s.sequences))
	s.each(kafka, func(b *broker, i int) {
		texts[i] = "# " + s.sequences[i].name + "\n"
		for _, step := range s.sequences[i].steps {
			texts[i] += step.name + " =>"
			for _, f := range step.run(b) {
				texts[i] += " " + f.name + "=" + f.value
			}
			texts[i] += "\n"
		}
	})
	kafka.clear()
	if err := os.WriteFile(recording(s.name), []byte(strings.Join(texts, "\n")), 0o644); err != nil {
		t.Fatal(err)
	}
}

// compare runs the sequences on Troupe. It reports only the first step of a sequence that has an
// unexplained difference: after it, the two brokers may be in different states.
func (s suite) compare(t *testing.T, page *page) {
	text, err := os.ReadFile(recording(s.name))
	if err != nil {
		t.Fatal(err)
	}
	recorded := strings.Split(strings.TrimSpace(string(text)), "\n\n")
	if len(recorded) != len(s.sequences) {
		t.Fatalf("%d sequences are recorded, there are %d: run make kafka-answers", len(recorded), len(s.sequences))
	}
	s.each(connect(t, troupetest.Start(t).KafkaAddr(), false), func(b *broker, i int) {
		lines := strings.Split(recorded[i], "\n")[1:]
		for n, step := range s.sequences[i].steps {
			if n >= len(lines) || !strings.HasPrefix(lines[n], step.name+" =>") {
				b.t.Fatalf("step %d, %q, is not recorded: run make kafka-answers", n+1, step.name)
			}
			var want outcome
			for _, word := range strings.Fields(strings.TrimPrefix(lines[n], step.name+" =>")) {
				name, value, _ := strings.Cut(word, "=")
				want = append(want, fact{whole, name, value})
			}
			for _, d := range diffFacts(want, step.run(b)) {
				d.request, d.field = step.name, strings.TrimPrefix(d.field, whole+".")
				page.check(b.t, d)
			}
			if b.t.Failed() {
				b.t.Fatalf("that was step %d of this sequence in %s", n+1, recording(s.name))
			}
		}
	})
}
