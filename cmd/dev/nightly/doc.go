// Command nightly runs the checks that CI omits, with new seeds, and prints one table of results.
// Run it with make nightly. With -ci, which .ci/run passes, it runs CI's checks instead.
//
// A check is a shell command, which passes if it exits with 0. Checks are grouped into parts, which
// are independent of each other. Each part has a time limit; in CI, each check has. Three kinds of
// lines in a check's output appear in the table:
//
//	UNSUPPORTED: NAME: REASON    something that this kernel or user cannot run
//	CLIENT FAULT: NAME: REASON   a client's failure that also happens on Kafka, or a documented restart
//	replay: COMMAND              a command that repeats only the seed that failed
//
// The package's tests require that CI or a part runs every check in the repository.
package main
