// Package released lists the commits that count as releases, and builds them for compatibility
// tests. Their data, and programs and scripts written against them, must keep working with every
// later commit. Oldest is the first release, and Last the latest.
//   - Program builds a release's broker from git. catalog_test.go compiles a small program against
//     the oldest release's source. `make upgrade` replaces released brokers with current ones under
//     load, and `make check-packages` does so with installed packages.
//   - platform_test.go continues releases' tiered topics, schemas, quotas and mirrors, and
//     standby_test.go their standby clusters.
//   - directories/ holds data directories that releases wrote, and a listing of their contents.
//     kafkaview/ adds what Kafka clients see.
//   - surface/ lists the public surface: names, commands, settings, metrics, JSON and the protocol.
//
// If a test of these files fails, fix the change that broke it. Do not edit the files.
package released
