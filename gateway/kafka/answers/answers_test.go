package answers

import (
	"flag"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"troupe/gateway/troupetest"
)

// scene is a set of topics, and the requests to send about them in order.
type scene struct {
	name     string        // of its file in testdata
	begin    func(*broker) // nil: there is nothing else to wait for
	topics   []topic
	requests []sceneRequest
}

// topic is a topic that exists before a scene begins.
type topic struct {
	name       string
	partitions int32
	settings   []string // name, value, name, value
	records    [][]byte // batches of partition 0
}

// sceneRequest is a request, and the versions in which it is sent.
type sceneRequest struct {
	what     string // describes the request
	versions []int16
	request  kmsg.Request
}

// span returns all versions from one to another.
func span(first, last int16) (all []int16) {
	for v := first; v <= last; v++ {
		all = append(all, v)
	}
	return all
}

// scenes builds all scenes. Each call returns fresh requests, because they are adapted to the
// broker that gets them.
func scenes() []scene {
	return []scene{
		clusterScene(), metadataScene(), topicsScene(), partitionsScene(), reassignmentsScene(), configsScene(),
		produceScene(), producersScene(), fetchScene(), offsetsScene(), deleteRecordsScene(), securityScene(), quotasScene(),
		adminScene(), compactionScene(), shareFetchScene(),
		coordinatorsScene(), groupsScene(), consumersScene(), shareGroupsScene(), transactionsScene(), // last: until then Kafka has no topics of its own
		streamsGroupsScene(),
	}
}

// requestLog is a request with its responses.
type requestLog struct {
	name         string // of the API, and what the request is about
	observations []observation
}

// observation is a broker's response to a request in some versions.
type observation struct {
	versions []int16
	facts    []fact
}

// play sends a scene's requests to a broker and returns the responses.
func (b *broker) play(s scene) (all []requestLog) {
	b.t.Helper()
	if s.begin != nil {
		s.begin(b)
	}
	for _, t := range s.topics {
		b.create(t)
	}
	for _, a := range s.requests {
		name := strings.TrimSuffix(reflect.TypeOf(a.request).Elem().Name(), "Request")
		one := requestLog{name: name + ": " + a.what}
		b.fit(reflect.ValueOf(a.request))
		for _, version := range a.versions {
			if !b.slow && version != futureVersion && !b.advertises(a.request.Key(), version) {
				continue // the comparison of ApiVersions reports it
			}
			a.request.SetVersion(version)
			facts := b.flatten(b.roundTrip(a.request))
			if b.slow {
				b.settle(a.request)
			}
			if last := len(one.observations) - 1; last >= 0 && slices.Equal(one.observations[last].facts, facts) {
				one.observations[last].versions = append(one.observations[last].versions, version)
			} else {
				one.observations = append(one.observations, observation{[]int16{version}, facts})
			}
		}
		all = append(all, one)
	}
	b.clear()
	return all
}

// record is the address of a real Kafka whose responses are to be recorded.
var record = flag.String("record", "", "record the answers of the Kafka at this `address`")

// TestAnswers sends every scene and every sequence to Troupe and compares the responses with those
// recorded from Kafka. The differences must be exactly those in testdata/differences.md.
func TestAnswers(t *testing.T) {
	page, ran := readDifferences(t), 0
	t.Run("scenes", func(t *testing.T) {
		ran++
		if *record != "" {
			recordScenes(t)
		}
		compareScenes(t, page)
	})
	for i, s := range suites() {
		t.Run(s.name, func(t *testing.T) {
			ran++
			if *record != "" {
				suites()[i].record(t) // a copy, because share members keep their connections
			}
			s.compare(t, page)
		})
	}
	if ran == 1+len(suites()) { // -run has not left any out
		page.checkAllUsed(t, "")
	}
}

func recording(name string) string { return filepath.Join("testdata", name+".txt") }

func recordScenes(t *testing.T) {
	kafka := connect(t, *record, true)
	kafka.clear()
	for _, s := range scenes() {
		if err := os.WriteFile(recording(s.name), write(kafka.play(s)), 0o644); err != nil {
			t.Fatal(err)
		}
	}
}

func compareScenes(t *testing.T, page *page) {
	b := connect(t, troupetest.Start(t).KafkaAddr(), false)
	for _, s := range scenes() {
		text, err := os.ReadFile(recording(s.name))
		if err != nil {
			t.Fatal(err)
		}
		want, got := parse(t, string(text)), b.play(s)
		for i, g := range got {
			if i >= len(want) || want[i].name != g.name {
				t.Fatalf("%s: Kafka's response to %q is not recorded: run make kafka-answers", s.name, g.name)
			}
			for _, d := range differences(want[i], g) {
				page.check(t, d)
			}
		}
		if len(want) != len(got) {
			t.Errorf("%s: %d responses are recorded for %d requests: run make kafka-answers", s.name, len(want), len(got))
		}
	}
}

// The scenes must send the lowest and the highest version of each API that the broker advertises.
func TestEveryAPIIsAsked(t *testing.T) {
	sent := map[int16][]int16{}
	for _, s := range scenes() {
		for _, a := range s.requests {
			sent[a.request.Key()] = append(sent[a.request.Key()], a.versions...)
		}
	}
	b := connect(t, troupetest.Start(t).KafkaAddr(), false)
	for _, api := range b.must(versions("", "")).(*kmsg.ApiVersionsResponse).ApiKeys {
		if api.ApiKey == kmsg.SASLHandshake.Int16() || api.ApiKey == kmsg.SASLAuthenticate.Int16() {
			continue // the recorded Kafka has no SASL listener; gateway/troupetest tests logins with real clients
		}
		for _, version := range []int16{api.MinVersion, api.MaxVersion} {
			if !slices.Contains(sent[api.ApiKey], version) {
				t.Errorf("no scene asks for %s in version %d: add one, and run make kafka-answers", kmsg.NameForKey(api.ApiKey), version)
			}
		}
	}
}
