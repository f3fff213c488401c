package main

import (
	"fmt"
	"slices"
	"strings"
)

// check is a shell command, which runs at the root of the checkout. $SEED stands for
// the run's first seed.
type check struct{ name, command string }

// part is a list of checks. Except in CI, they share one time limit.
type part struct {
	name   string
	checks []check
}

// background names the part that runs beside the parts that follow it.
const background = "background"

const everyWorkload = "--compaction always --transactions always --queues always --mirrors always " +
	"--schemas always --tiering always --undelete always --idle always --keys always"

var parts = []part{
	{"seeds", []check{
		{"default-seeds", "bin/troupe-sim --seed $SEED --seeds 500"},
		{"real-files", "bin/troupe-sim --seed $SEED --seeds 100 --disk real"},
		// Any fault turns off the check that a waiting fetch is woken.
		{"no-faults", "bin/troupe-sim --seed $SEED --seeds 20 --faults none"},
		{"every-workload", "bin/troupe-sim --seed $SEED --seeds 40 --disk real " + everyWorkload},
		{"examples", "make sim-examples-seeds SEED=$SEED SEEDS=50"},
	}},
	{"schedules", []check{{"schedules",
		"TROUPE_SCHEDULES=100000 TROUPE_SCHEDULE_SEED=$SEED " +
			"go test -count=1 -timeout 40m -run TestShortSchedules ./partitions/replica"}}},
	{"simtest", []check{
		{"current-clients", "make sim-applications SEED=$SEED"},
		{"reported-bugs", "make sim-reported"},
	}},
	{"acceptance", []check{{"acceptance", "make sim-examples SEEDS=5"}}},
	{"hours", []check{{"hours", "bin/troupe-sim --seed $SEED --seeds 10 --length 1h --shrink 0"}}},
	{"years", []check{{"years", "make years SEED=$SEED"}}},
	{"large-clusters", []check{{"large-clusters", "make large-clusters SEED=$SEED"}}},
	{"planted", []check{{"planted", "make planted"}}},
	{"fuzz", []check{{"fuzz", "make fuzz FUZZTIME=10000x"}}},
	{"torture", []check{
		{"processes", "bin/troupe-sim --real 5 --seed $SEED"},
		{"devices", "make torture-devices CUTS=50 SEED=$SEED"},
		{"growth", "make growth"},
		{"verifiable-producer", "make verify-kafka"},
		{"counters", "make torture-counters"},
		{"http-kills", "make bench-http ROWS=kills"},
	}},
	{"loss", []check{
		{"restores", "TEST_RESTORES=20 go test -count=1 -timeout 30m ./cmd/troupe -run TestRestoreFromSnapshots"},
		{"tiered-faults", "make bench-tiered ARGS=-rounds=0"},
		{"cold-start", "make bench-volume ROWS=cold-start ARGS=-systems=troupe"},
	}},
	{"retention", []check{
		{"retention-cuts", "make bench-volume ROWS=retention-cuts ARGS=-systems=troupe"}, // five rounds of ten
	}},
	{"tests", []check{{"test-long", "make tools test-long"}}},
	{"race", []check{{"race", "make tools race"}}},
	{"compatibility", []check{{"upgrades", "make upgrade-others"}, {"macos", "make check-macos"}}},
	{"released", []check{{"released", "make released-programs"}}},
	{"scheduled", []check{{"scheduled", "make bench-scheduled ARGS=-systems=troupe"}}},
	{"degraded", []check{{"degraded", "make bench-degraded LENGTH=45s"}}},
	{"capacity", []check{
		{"capacity", "make bench-capacity"},
		{"costs", "make bench-costs"},
		{"crowd", "make bench-crowd"},
		{"keys", "make bench-keys"},
	}},
	{"memory", []check{{"memory", "make bench-memory"}}},
	{"clients", interop(`kill restart overload recreate grow retention compacted transactions moves
		idle-compacted idle-aborted idle-restored idle-repaired undelete undelete-as undelete-replace
		undelete-running defaults`)},
	{"applications", interop(`epochs compaction-tester streams quix connect franz-etl message-copier
		streams-smoke flink`)},
	{"streams-groups", interop(`streams-group streams-group-old streams-smoke-group streams-standby
		streams-static streams-rights streams-convert streams-tools`)},
	{"features", interop(`share-franz share-java share-java-single share-python share-python-single
		queue-kills queue-kills-ordered queue-held quotas schemas racks oidc tiered keys-eventsourcing keys-producers`)},
	{"platform", []check{
		{"migration", "make verify-migration"},
		{"drill", "make verify-migration STAGES=drill"},
		{"java-methods", "make verify-java"},
		{"logins", "make verify-logins"},
		{"console-oidc", "make console-oidc"},
		{"packages", "make check-packages"},
		{"kubernetes", "make check-kubernetes"},
		{"serializers", "make check-serializers"},
	}},
}

// interop returns a check for each of the named scenarios of the interoperability suite.
func interop(scenarios string) (checks []check) {
	for name := range strings.FieldsSeq(scenarios) {
		checks = append(checks, check{name, "make interop RECORD= SCENARIOS=" + name})
	}
	return checks
}

// choose returns the parts and checks that a list names, or all if it is empty.
func choose(all []part, list string) ([]part, error) {
	names := strings.Fields(strings.ReplaceAll(list, ",", " "))
	var chosen []part
	var known []string
	var usage strings.Builder
	for _, p := range all {
		selected := part{name: p.name}
		known = append(known, p.name)
		fmt.Fprintf(&usage, "\n  %s:", p.name)
		for _, c := range p.checks {
			known = append(known, c.name)
			fmt.Fprintf(&usage, " %s", c.name)
			if len(names) == 0 || slices.Contains(names, p.name) || slices.Contains(names, c.name) {
				selected.checks = append(selected.checks, c)
			}
		}
		if len(selected.checks) > 0 {
			chosen = append(chosen, selected)
		}
	}
	for _, name := range names {
		if !slices.Contains(known, name) {
			return nil, fmt.Errorf("unknown part or check %q; the parts and their checks are:%s", name, &usage)
		}
	}
	return chosen, nil
}
