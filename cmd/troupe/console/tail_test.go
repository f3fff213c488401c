package console

import (
	"fmt"
	"strings"
	"testing"

	"troupe/gateway/troupetest"
)

// TestProduceAndTailInABrowser produces a record by keyboard, and tails more rows than the page keeps.
func TestProduceAndTailInABrowser(t *testing.T) {
	t.Parallel()
	own := browse(t)
	b := troupetest.Start(t, troupetest.WithTopic("pets", 1))
	s := serveConsole(t, b)
	p := own.open(t)
	key := "customer-" + strings.Repeat("0123456789", 8)
	p.visit(s.URL + "/topics/pets/produce")
	p.focus(`[name=value]`)
	p.press("\n" + hostile[4])
	p.focus(`[name=key]`)
	p.press(key)
	p.press("Enter")
	p.load()
	p.until(`document.querySelector(".notice")?.textContent.includes("partition 0 at offset 0")`)
	if r := stored(t, b, "pets", 0, 0); string(r.Key) != key || string(r.Value) != "\n"+hostile[4] {
		t.Errorf("the record has key %q and value %q", r.Key, r.Value)
	}
	p.visit(s.URL + "/topics/pets/records")
	const shown = `(cell => cell.scrollWidth <= cell.clientWidth && cell.textContent)(document.querySelector("td.key"))`
	if got := p.eval(shown); got != key {
		t.Errorf("the key is cut off: %s", got)
	}

	p.do("Page.navigate", map[string]any{"url": s.URL + "/topics/pets/records?follow=1"}, nil)
	p.until(`document.querySelector(".follow table") && document.querySelector(".copy")`)
	const rows = `[...document.querySelectorAll(".follow .records > tbody > tr")]`
	for _, last := range []int{600, 1200} {
		write(t, b, "pets", 600, 10)
		p.until(fmt.Sprintf(rows+`.at(-1)?.querySelector(".offset")?.textContent == "%d"`, last))
	}
	p.until(rows + `.length == 1000 && ` + rows + `[0].querySelector(".offset").textContent == "201"`)
}
