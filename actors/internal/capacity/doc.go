// Package capacity turns what brokers measure on their disks into the planner's input.
//
// It has no actor, clock, lock or goroutine. Each broker's Sampler (sampler.go) makes its Report
// (report.go). usage.go combines the reports of all brokers with the catalog, which says what has
// changed since they were made.
package capacity
