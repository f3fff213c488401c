// Package stage runs an application's processes against a simulated cluster, in virtual or in real
// time. It provides their connections, injects a scenario's faults and feeds the application checks.
// Package simtest and `troupe-sim serve` are built on it.
//
// One goroutine, the simulator's, runs the cluster and calls the methods of [Stage]. The processes
// run on other goroutines. They reach the cluster only through queues, which the simulator's
// goroutine empties whenever the cluster is idle (bridge.go). In virtual time, it waits there until
// all other goroutines are blocked, so brokers and processes never run at the same time.
package stage
