// Package bugs shows five common bugs of Kafka applications, each beside its correct version. The
// correct versions pass. The build tag "planted" adds the tests with the bugs, which fail:
//
//	troupe-sim test ./bugs
//	troupe-sim test ./bugs --tags planted -run Planted --seeds 50
package bugs
