// Package simtest tests an application's own producers and consumers against a simulated Troupe
// cluster that suffers faults, in virtual time. It works with any Go client that accepts a dial
// function, for the Kafka protocol or the native one.
//
//	func TestBilling(t *testing.T) {
//		simtest.Run(t, "brokers 3\ntopic orders partitions 3", func(s *simtest.Sim) error {
//			db := newFakeDB()
//			s.Go("shop", sendOrders)
//			s.Service("billing", func(p *simtest.Process) {
//				runBilling(p.Context(), db.For(p), kgo.SeedBrokers(p.Brokers()...), kgo.Dialer(p.Dial))
//			})
//			s.Faults(time.Minute)
//			return s.Eventually(time.Minute, db.EveryOrderBilled)
//		})
//	}
//
// With plain `go test`, a seed fixes the faults, but the Go scheduler can still change the history.
// With `troupe-sim test`, the seed fixes the whole history.
//
// # Limits
//
// The test runs in a [testing/synctest] bubble, whose clock moves only while all its goroutines are
// blocked on each other. The application must not use real sockets, cgo or external databases, and
// must create its clients, channels and timers inside the test function. With plain `go test`,
// waiting for a mutex stops the clock too, and the test is skipped. That affects Sarama and kafka-go, and
// franz-go without `-tags synctests`. The simulated brokers do not support TLS.
//
// `troupe-sim test` refuses real sockets and name lookups, and fails the run. Plain `go test` can
// refuse only the DNS queries of the default resolver.
//
// # Environment
//
// These variables control [Run]. `troupe-sim test` sets them from its flags.
//
//	TROUPE_SIM_SEEDS       the number of seeds; default 20, or 5 with -short
//	TROUPE_SIM_SEED        the first seed; without TROUPE_SIM_SEEDS, replay only this one
//	TROUPE_SIM_SCENARIO    run only this scenario file
//	TROUPE_SIM_TRACE       1: print every event
//	TROUPE_SIM_HTML        write the timeline of the failed run, or else of the last, to this file
//	TROUPE_SIM_JOBS        the number of simultaneous runs of all tests together; default GOMAXPROCS
//	TROUPE_SIM_SHRINK      the maximum number of runs for shrinking; default 200; 0: do not shrink
//	TROUPE_SIM_STALL       the real time after which a clock counts as stopped; default 10s
//	TROUPE_SIM_IN_PROCESS  1: run in the test's own process and without a watchdog, for a debugger
//	TROUPE_SIM_RESULTS     append a line of JSON for each run to this file
package simtest
