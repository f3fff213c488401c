package main

// ciParts has the checks of .ci/run. Those that fail most often come first.
var ciParts = []part{
	// These keep the CPUs busy, so the background part starts after them.
	{"short", []check{
		{"build", "GOGC=300 make tools build"},
		{"lint", "make lint"},
		{"test", "make test"},
	}},
	// These use the CPU time that real brokers leave idle. They must need no port and no deadline.
	{background, []check{
		{"seeds", "nice -n 10 make sim-briefly"},
		{"simulation", "nice -n 10 make test-remaining-simulation"},
		{"race-build", "nice -n 10 make race-build"},
		// At a lower priority, the check for a stopped virtual clock could fail.
		{"sim-tutorial", "nice -n 5 make sim-tutorial"},
		{"lint-modules", "nice -n 10 make lint-modules"},
	}},
	{"long", []check{{"long-tests", "make tools test-remaining-packages"}}},
	{"processes", []check{
		{"upgrade-last", "make upgrade-last"},
		{"upgrade-oldest", "make upgrade-oldest"},
		{"torture", "make torture-briefly"},
		{"minio", "make test-minio"},
		{"deployment", "make check-deployment"},
		{"test-modules", "make test-modules"},
	}},
	{"clients", []check{
		{"interop", "make interop-briefly"},
		{"serve-example", "make serve-example"},
		{"first-programs", "make first-programs"},
		{"console-avro", "make console-avro"},
		{"interop-check", "make interop-check"},
	}},
	{"race", []check{{"race", "make race-briefly"}}},
}
