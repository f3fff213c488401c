// Package serve runs a simulated cluster in real time behind Kafka ports on the loopback interface,
// for programs in any language. It implements `troupe-sim serve`.
//
// [Run] injects the same faults and applies the same checks as package simtest. A seed fixes the
// faults, but not their timing relative to the programs, so a run cannot be replayed exactly.
//
// Each command has its own ports, and the brokers advertise those to it. That is how a connection is
// attributed to a process (ports.go). A command runs in a process group of its own (child.go), and
// reports its work on standard output (output.go).
package serve
