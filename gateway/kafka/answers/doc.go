// Package answers compares Troupe's responses with those of a real Kafka broker, which are recorded
// in testdata. It has only tests. They send the same requests, including invalid ones, to both.
//
// There are two kinds of input:
//   - A scene is a fixed list of requests, each sent in several versions. Its recording has one
//     line for each structure of a response, without what varies from run to run (see
//     tell_test.go).
//   - A suite is a set of sequences of config, group or transaction requests, most of them drawn
//     from a seed. Its recording has one line for each step (see sequences_test.go).
//
// outage_test.go compares three brokers of each kind, of which one is down. java_test.go calls every
// method of the Java clients, on Troupe and on a running Kafka: `make verify-java`.
//
// testdata/differences.md explains every difference that remains. A difference without a row fails
// the test, and so does a row without a difference. `go test -v` logs what each row covers.
//
// After adding a request or changing a generator, run `make kafka-answers` to record again.
//
// Start reading at answers_test.go.
package answers
