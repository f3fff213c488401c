package main

import (
	"bytes"
	"compress/gzip"
	"strings"
	"testing"

	"troupe/cmd/troupe/internal/cli"
	"troupe/gateway/troupetest"
	"troupe/simulation/testenv"
)

func TestProduceNamesSuspiciousLines(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	b := troupetest.Start(t, troupetest.WithCompactedTopic("state", 1), troupetest.WithTopic("plain", 1))
	c := transactionTest{t, b.Addr()}
	const produce = "produce state --key-delimiter : --null-value - "
	c.run("ann:1\n\n", produce+"--transaction x", cli.ExitFailed,
		"no records were committed: line 2 of standard input is blank")
	c.run("ann:1\nben:2\ncy\n", produce+"-p 0 --expect-end 0", cli.ExitFailed, "line 3 of standard input has no key")
	c.run("cy\n", produce, cli.ExitFailed, "1 record not written: line 1 of standard input has no key")
	c.run("a:1\nb:"+strings.Repeat("x", 2<<20)+"\n", produce+"--transaction x", cli.ExitFailed,
		"the longest record is line 2 of standard input")

	c.run("ann:-\ncy:- \ndi\u00a0:1\ned:\t-\n", produce+"--output json", cli.ExitOK,
		"line 2 of standard input and 1 more line: the value differs from --null-value",
		"line 3 of standard input: the key starts or ends with white space")
	c.prints("consume state -p 0 --until end --null-value NULL --format %k=%v,", "ann=NULL,cy=- ,di\u00a0=1,ed=\t-,")

	var packed bytes.Buffer
	w := gzip.NewWriter(&packed)
	if _, err := w.Write([]byte("a\nb\n")); err != nil || w.Close() != nil {
		t.Fatal("cannot compress")
	}
	c.run(packed.String(), "produce plain", cli.ExitFailed, "compressed with gzip", "--raw")
	c.run(`{"value":"v","time":1799161200}`, "produce plain --format json", cli.ExitFailed, "line 1", "is in 1970")
	c.prints("consume plain --until end", "")
	for in, flags := range map[string]string{packed.String(): "--raw", "a:b \n": "--key-delimiter=:"} {
		if r := troupe(t, in, "produce", "plain", flags, "--broker", b.Addr()); strings.Contains(r.problems, "warning") {
			t.Errorf("produce %s: %s", flags, r.problems)
		}
	}
}
