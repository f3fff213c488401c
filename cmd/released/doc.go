// Package released knows the commits that count as released: what their users have on disk, in their programs and in their scripts
// goes on working with every later one. Oldest is the first of them, Last the one before today's.
//
//   - Program builds a release's broker from git, for tests that run it beside today's. catalog_test.go puts a small program of its own
//     among the sources of the oldest; `make upgrade` replaces brokers of the oldest and of the last by today's under
//     load, `make check-packages` those that the last release's packages installed.
//   - directories/ holds data directories that they left, and an account of what was in them; kafkaview/ adds what
//     Kafka clients see.
//   - surface/ lists what users hold on to: names, commands, settings, metrics, JSON and the protocol.
//
// What is in directories/ and surface/ stays as it is when something breaks: the change that broke it is what has to be mended.
package released
