package console

import (
	"fmt"
	"testing"

	"troupe/gateway/client"
	"troupe/gateway/troupetest"
	"troupe/simulation/browsertest"
)

// says is a condition for Tab.Until: the page shows a text.
func says(text string) string { return fmt.Sprintf(`document.body?.innerText.includes(%q)`, text) }

// tailed lists the partition and offset of each record in a live tail.
const tailed = `[...document.querySelectorAll(".follow td.offset a")].map(a => a.href.split("/").at(-1)).join()`

func openTail(t *testing.T, own *browsertest.Browser, topic string) *browsertest.Tab {
	t.Helper()
	p := own.Open(t)
	p.Do("Page.navigate", map[string]any{"url": topic + "/records?follow=1"}, nil)
	p.Until(`document.querySelector(".follow [data-next]") && document.querySelector(".copy")`)
	return p
}

func TestTailReadsAddedAndReturnedPartitions(t *testing.T) {
	own := browsertest.Start(t)
	cluster := troupetest.StartCluster(t, 3)
	last := spreadTopic(t, cluster)
	b := cluster.Broker(0)
	topic := serveConsole(t, b).URL + "/topics/orders"
	cluster.Kill(t, 2)
	awaitPage(t, topic, nil, ">offline<")
	p := openTail(t, own, topic)
	p.Until(says(fmt.Sprintf("Partition %d is unavailable", last)))
	cluster.Start(t, 2)
	p.Until(says(fmt.Sprintf("Partition %d is read from offset 10", last)))
	produceTo(t, b.Client(t), "orders", last, 1)
	p.Until(fmt.Sprintf(`%s == "%d-10"`, tailed, last))
	expectPost(t, topic+"/partitions", "partitions=4", nil, 303)
	produceTo(t, b.Client(t), "orders", 3, 1)
	p.Until(fmt.Sprintf(`%s == "%d-10,3-0"`, tailed, last))
}

// A browser opens six connections to a broker at most.
func TestHiddenTailsPauseAndMissNothing(t *testing.T) {
	own := browsertest.Start(t)
	b := troupetest.Start(t, troupetest.WithTopic("pets", 1))
	c, s := b.Client(t), serveConsole(t, b)
	first := openTail(t, own, s.URL+"/topics/pets")
	produceTo(t, c, "pets", 0, 1)
	first.Until(tailed + ` == "0-0"`)
	var last *browsertest.Tab
	for range 6 {
		last = openTail(t, own, s.URL+"/topics/pets")
	}
	for _, want := range []string{"0-0,0-1", "0-0,0-1,0-2"} {
		last.Do("Page.bringToFront", nil, nil)
		first.Until(`document.hidden`)
		produceTo(t, c, "pets", 0, 1)
		first.Do("Page.bringToFront", nil, nil)
		first.Until(fmt.Sprintf(`%s == %q`, tailed, want))
	}
}

func TestLivePageSaysWhenItIsStale(t *testing.T) {
	own := browsertest.Start(t)
	b := troupetest.Start(t, troupetest.WithTopic("pets", 1), troupetest.WithTopic("vets", 1))
	c, s := b.Client(t), serveConsole(t, b)
	p := own.Open(t)
	p.Visit(s.URL + "/topics/pets")
	must(t, c.DeleteTopic(t.Context(), "pets"))
	p.Until(says("This page is out of date") + " && " + says("does not exist"))

	p.Visit(s.URL + "/topics/vets")
	addUser(t, b, "ann", "all") // that ends anonymous access
	p.Until(says("This page is out of date") + " && " + says("log in") + ` && !document.querySelector(".health .good")`)

	other := serveConsole(t, troupetest.Start(t, troupetest.WithTopic("pets", 1)))
	p.Visit(other.URL + "/topics/pets")
	p.Until(`events?.readyState == EventSource.OPEN`)
	other.Listener.Close()
	other.CloseClientConnections()
	p.Until(says("does not respond") + ` && !document.querySelector(".health .good")`)
	p.Visit("about:blank")
	p.TakeErrors() // about the status 401, and that connection
}

func TestTailSaysWhenItsConnectionEnds(t *testing.T) {
	own := browsertest.Start(t)
	b := troupetest.Start(t, troupetest.WithTopic("pets", 1))
	s := serveConsole(t, b)
	p := openTail(t, own, s.URL+"/topics/pets")
	s.CloseClientConnections()
	produceTo(t, b.Client(t), "pets", 0, 1)
	p.Until(tailed + ` == "0-0"`) // it has resumed
	s.CloseClientConnections()
	p.Until(says("The connection to the broker has ended") + ` && !document.querySelector(".health .good")`)
	p.Visit("about:blank")
	p.TakeErrors() // about those connections
}

func TestDeadRecordsAppearOnALivePage(t *testing.T) {
	own := browsertest.Start(t)
	b := troupetest.Start(t, troupetest.WithTopic("jobs", 1))
	c, s := b.Client(t), serveConsole(t, b)
	worker := rejectAll(t, c, 0)
	reject := func() {
		produceTo(t, c, "jobs", 0, 1)
		taken, err := worker.Acquire(t.Context(), 1, testTimeout)
		must(t, err)
		must(t, worker.Acknowledge(t.Context(), client.Ack{Delivery: taken[0], Type: client.AckReject})[0])
	}
	p := own.Open(t)
	p.Visit(s.URL + queuePath("mail"))
	reject()
	p.Until(says("jobs/0@0"))
	p.Eval(`document.querySelector("[name=letter]").checked = true`)
	reject()
	p.Until(says("while records are selected") + ` && document.querySelector("[name=letter]").checked`)
	p.Eval(`document.querySelector("[name=letter]").checked = false`)
	p.Until(says("jobs/0@1"))
}
