package console

import (
	"fmt"
	"strings"
	"testing"

	"troupe/gateway/troupetest"
	"troupe/simulation/browsertest"
)

// TestProduceAndTailInABrowser produces a record by keyboard, and tails more rows than the page keeps.
func TestProduceAndTailInABrowser(t *testing.T) {
	t.Parallel()
	own := browsertest.Start(t)
	b := troupetest.Start(t, troupetest.WithTopic("pets", 1))
	s := serveConsole(t, b)
	p := own.Open(t)
	key := "customer-" + strings.Repeat("0123456789", 8)
	p.Visit(s.URL + "/topics/pets/produce")
	p.Focus(`[name=value]`)
	p.Press("\n" + hostile[4])
	p.Focus(`[name=key]`)
	p.Press(key)
	p.Press("Enter")
	p.Load()
	p.Until(`document.querySelector(".notice")?.textContent.includes("partition 0 at offset 0")`)
	if r := stored(t, b, "pets", 0, 0); string(r.Key) != key || string(r.Value) != "\n"+hostile[4] {
		t.Errorf("the record has key %q and value %q", r.Key, r.Value)
	}
	p.Visit(s.URL + "/topics/pets/records")
	const shown = `(cell => cell.scrollWidth <= cell.clientWidth && cell.textContent)(document.querySelector("td.key"))`
	if got := p.Eval(shown); got != key {
		t.Errorf("the key is cut off: %s", got)
	}

	p.Do("Page.navigate", map[string]any{"url": s.URL + "/topics/pets/records?follow=1"}, nil)
	p.Until(`document.querySelector(".follow table") && document.querySelector(".copy")`)
	const rows = `[...document.querySelectorAll(".follow .records > tbody > tr")]`
	for _, last := range []int{600, 1200} {
		write(t, b, "pets", 600, 10)
		p.Until(fmt.Sprintf(rows+`.at(-1)?.querySelector(".offset")?.textContent == "%d"`, last))
	}
	p.Until(rows + `.length == 1000 && ` + rows + `[0].querySelector(".offset").textContent == "201"`)
}
