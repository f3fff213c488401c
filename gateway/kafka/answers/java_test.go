package answers

import (
	"context"
	"flag"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"troupe/gateway/troupetest"
	"troupe/simulation/testenv"
)

// javaPrefix begins the names of TestJavaClients' cases in testdata/differences.md.
const javaPrefix = "Java "

var (
	liveKafka = flag.String("kafka", "", "the `address` of a new Kafka broker, for TestJavaClients")
	jars      = flag.String("jars", "", "with -kafka, the class `path` of Kafka's Java clients")
)

// TestJavaClients calls every method of Java's admin client, consumers and producer, on Kafka and on
// Troupe. Java fills in some fields differently than the scenes do. With -v it logs all results.
func TestJavaClients(t *testing.T) {
	if *liveKafka == "" {
		testenv.Elsewhere(t, "verify-java")
	}
	sources, err := filepath.Glob("testdata/java/*.java")
	if err != nil {
		t.Fatal(err)
	}
	classes := t.TempDir()
	output(t, "javac", append([]string{
		"-J-XX:TieredStopAtLevel=1", "-Xlint:all,-path", "-Werror", "-proc:none", "-cp", *jars, "-d", classes,
	}, sources...)...)
	play := func(address string) []requestLog {
		text := output(t, "java", "-XX:TieredStopAtLevel=1", "-cp", classes+":"+*jars, "methods.EveryMethod", address)
		if testing.Verbose() {
			t.Log(text)
		}
		return parse(t, text)
	}
	page, want, got := readDifferences(t), play(*liveKafka), play(troupetest.Start(t).KafkaAddr())
	if !slices.EqualFunc(want, got, func(a, b requestLog) bool { return a.name == b.name }) {
		t.Fatal("the two runs have made different calls")
	}
	for i := range got {
		for _, d := range differences(want[i], got[i]) {
			d.request, d.versions = javaPrefix+d.request, nil
			page.check(t, d)
		}
	}
	page.checkAllUsed(t, javaPrefix)
}

// output runs a program and returns its standard output.
func output(t *testing.T, program string, args ...string) string {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), 4*time.Minute)
	defer cancel()
	var stderr strings.Builder
	c := exec.CommandContext(ctx, program, args...)
	c.Stderr = &stderr
	out, err := c.Output()
	if err != nil {
		t.Fatalf("%s: %v\n%s\n%s", c, err, out, &stderr)
	}
	return string(out)
}
