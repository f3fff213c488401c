// Command longtests selects the tests that the short tier skips or reduces, so that CI does not run
// the others twice. Run it at the root of the checkout:
//
//	go test $(go run ./cmd/dev/nightly/longtests PACKAGE...)
//
// It prints a -run flag, and those of the packages that have such tests. A test is selected if it
// refers to testenv.Short, directly or through other declarations such as testenv.Long. References
// are matched by name, so a few other tests are selected too.
package main
