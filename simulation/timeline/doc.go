// Package timeline records the events of a simulated run and presents them as a text trace, as JSON
// lines and as one self-contained HTML page.
//
// The simulator adds each Event to a Recorder. The recorder prints the event at once if it has an
// output, and keeps it if a page was requested. Events name brokers, processes and partitions as
// users do ("broker-a", "orders/0"). The package knows nothing of the simulator, and never affects
// a run.
//
// The page is page.html with page.css, the scripts and the events inlined. It draws SVG for the
// visible time range only, and inserts all text as text nodes. Its content security policy allows
// those scripts and that style sheet, by hash, and nothing else.
//
// Start reading at event.go, then recorder.go and html.go.
package timeline
