// Command troupe-sim injects faults into a simulated cluster and checks its invariants. The same
// seed gives exactly the same run on any machine; see package simulation.
//
//	troupe-sim --seed 7 --trace          one run, with every event printed
//	troupe-sim --seeds 500               seeds 0 to 499, in one process per core
//	troupe-sim --seeds 500 --nodes 3     all of them with three brokers
//	troupe-sim --seed 7 --check-determinism
//	troupe-sim --seeds 100 --disk real   use the production wal and real files instead of the twin
//	troupe-sim --faults list             list the fault kinds
//	troupe-sim --seeds 500 --faults crash,cut-leader
//	troupe-sim --seed 7 --only crash:1,lost-frame:3-5 --operations producer-a:1-9
//	troupe-sim --scenario FILE --trace   run only the events in a file
//	troupe-sim --scenario list           print the syntax of such a file
//	troupe-sim --real 20                 test real broker processes; see package real
//	troupe-sim --upgrade                 upgrade from a release to this version under load
//	troupe-sim --upgrade --from-last     the same from the latest release instead of the oldest
//	troupe-sim --study failover --seeds 1000 --nodes 3
//
// A process runs one simulation at a time, so seeds are distributed over worker processes, by
// default one per processor (--jobs).
//
// If an invariant is violated, it shrinks the first failing run to the faults and operations that
// it needs, prints them with a command that replays them, and exits with 1. It exits with 2 for an
// invalid command line.
package main
