// Command troupe-sim injects faults into a simulated cluster and checks its invariants. The same
// seed gives exactly the same run on any machine; see package simulation and docs/internals/SIMULATOR.md.
//
//	troupe-sim --seed 7 --html run.html  one run and its timeline
//	troupe-sim --seeds 500               seeds 0 to 499, in one process per core
//	troupe-sim --scenario FILE --trace   only the steps in a file, with every event printed
//	troupe-sim --real 20                 real broker processes; see package real
//	troupe-sim --study failover --seeds 1000 --nodes 3
//
// A process runs one simulation at a time, so seeds are distributed over worker processes, by
// default one per processor (--jobs).
//
// If a run fails, the command shrinks it, saves the result as a scenario file, prints the command
// that replays it, and exits with 1. It exits with 2 for an invalid command line or a mistake in a
// scenario.
//
// Start reading at main.go, then runs.go. subcommands.go lists the commands that test applications.
package main
