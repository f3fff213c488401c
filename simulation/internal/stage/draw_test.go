package stage

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"troupe/simulation"
)

func TestDrawnStepsAreValidAndRoundTrip(t *testing.T) {
	settings, err := simulation.ParseHostedScenario("settings", "brokers 2")
	if err != nil {
		t.Fatal(err)
	}
	drawn := map[string]int{}
	for seed := range uint64(50) {
		lengths := []time.Duration{0, time.Millisecond, time.Second, 15 * time.Second, 15 * time.Second}
		if seed == 0 {
			lengths = append(lengths, maxFaultTime-time.Minute)
		}
		for _, length := range lengths {
			brokers := []string{"a", "b"}
			d := &drawing{random: rand.New(seeded(seed, "")), room: maxDrawnSteps, busy: map[string]time.Duration{}}
			d.names = [...][]string{
				anyBroker: brokers, network: brokers, anyProcess: {"shop", "billing"}, service: {"billing"},
				eachService: {"old", "new"},
			}
			steps := d.steps(time.Minute, length)
			text := settings.WithSteps(steps).String()
			parsed, err := simulation.ParseHostedScenario("drawn", text)
			if err != nil || parsed.String() != text || len(parsed.Steps()) != len(steps) {
				t.Fatalf("seed %d drew %d steps: %v\n%s", seed, len(steps), err, text)
			}
			for _, step := range steps {
				words := strings.Fields(step.Action)
				kind := fmt.Sprint(words[0], len(words))
				if words[0] == actionStop {
					kind += fmt.Sprint(slices.IndexFunc(d.names[:], func(all []string) bool { return slices.Contains(all, words[1]) }))
				}
				drawn[kind]++
				if lasts, _ := time.ParseDuration(words[len(words)-1]); step.At < time.Minute || step.At+lasts > time.Minute+length {
					t.Errorf("%v is not within %v from 1m", step, length)
				}
			}
			if strings.Contains(text, "crash shop") || length > time.Hour && steps[len(steps)-1].At < length*9/10 {
				t.Errorf("seed %d:\n%s", seed, text)
			}
		}
	}
	if len(drawn) != len(faultKinds) {
		t.Errorf("not every kind was drawn: %v", drawn)
	}
}
