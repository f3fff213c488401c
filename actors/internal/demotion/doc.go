// Package demotion decides, from what brokers report about each other, which broker is slow and which
// links are broken.
//
// It has no actor, clock, lock or goroutine. Time is counted in the caller's ticks and rounds, so a
// broker that was paused draws no conclusion from the pause.
//
// report.go has what brokers exchange, and finds broken links. window.go turns samples into one
// figure. compare.go compares brokers at one moment, and detector.go decides over time.
package demotion
