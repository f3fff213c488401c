# Go tests: both tiers, the race detector, earlier releases and fuzzing.

# Most tests wait more than they compute, while the simulation only computes. It therefore runs beside them at the
# lowest priority, where it uses idle CPU time and delays no test that depends on the clock.
# All packages run even if one fails, so that one run reports everything. make lint runs go vet.
# Compiling takes half of the short tier's time, so the compiler and linker, but not the tests, collect garbage less often.
# So does that tier's simulation, whose runs are small.
GO_TEST = MAKEFLAGS= GOGC=300 go test -exec 'env -u GOGC' -vet=off -timeout 30m
# The slowest packages start first. The limit on parallel packages keeps memory under 2 GB.
SLOW  := cmd/troupe gateway/troupetest actors wal
SPACE := $(subst ,, )
PACKAGES = $(SLOW:%=./%) $$(go list ./... | grep -vE '^troupe/($(subst $(SPACE),|,$(SLOW))|simulation)$$')

test-minio: ## run the tests of tiered storage and buckets on MinIO instead of SeaweedFS; needs minio in PATH
	@S3TEST_SERVER=minio $(GO_TEST) -count=1 -p 2 -run '^TestTier|RealServer$$|^TestClusterIsRestoredFromBucket$$' \
	  ./cmd/troupe $(addprefix ./cmd/troupe/,backup internal/objectstore internal/tierstore)

test-packages:
	@$(GO_TEST) -p $(if $(TEST_LONG),2,3) $(PACKAGES)

test-simulation:
	@nice -n 19 env $(GO_TEST) $(if $(TEST_LONG),-timeout 2h,-exec env) ./simulation

# What make test-long adds to make test: the tests that the short tier skips or reduces.
test-remaining-packages:
	@tests=$$(go run ./cmd/dev/nightly/longtests $(PACKAGES)) && $(GO_TEST) -p 2 $$tests

test-remaining-simulation:
	@tests=$$(go run ./cmd/dev/nightly/longtests ./simulation) && $(GO_TEST) -timeout 2h $$tests

# The checks beyond make test, except packages and fuzzing. The tests run the fuzzers' seed inputs.
rest: build tools test-long race
	@$(MAKE) --no-print-directory --jobs 2 check-processes check-code

# Real brokers leave about half of the CPU time idle, so the checks that only compute run beside them.
check-processes:
	@MAKEFLAGS= make --no-print-directory released-programs torture-briefly upgrade check-deployment

check-code:
	@MAKEFLAGS= nice -n 10 make --no-print-directory lint check-modules check-macos sim-briefly

# The race detector is about ten times slower, so it runs only on concurrent code, at the reduced sizes that
# simulation/testenv selects. Most tests of actors and wal use one goroutine, so only those in files that start goroutines
# or use a journal run. Of the two commands, selected tests cover most of a broker, the commands with goroutines, and the
# simulator's worker processes.
CONCURRENT := actors/remote membership $(addprefix cmd/troupe/,backup bench/... broker certificates local terminal)
RACE_FILES  = $$(grep -lE 'go func|\.Go\(|"sync|NewPool|RealClock|\.Commit\(' $(addsuffix /*_test.go,actors wal wal/directory actors/internal/* wal/internal/*))
RACE_TESTS := KillsUnderLoad Crashes NodeOperations Monitoring SecretRotates CertificatesAreReplacedUnderLoad \
  BackupAndRestoreWithUsers ServeDrains SpansReachTheCollector InstallCluster ProduceConsume ProduceInterrupted \
  GroupLife Transactions QueueCommands QueueWorkSignals
GO_RACE := $(GO_TEST) -race -p 1

race:
	@$(MAKE) --no-print-directory --keep-going --jobs 2 race-gateway race-others

# Of the long tests, this runs only those that are selected by name.
race-briefly:
	@$(MAKE) --no-print-directory race TEST_LONG=

# Otherwise both jobs would compile the same packages.
race-build:
	GOGC=300 go build -race ./gateway/... ./cmd/troupe ./cmd/troupe-sim

race-gateway: race-build
	$(GO_RACE) ./gateway/...

race-others: race-build
	$(GO_RACE) $(CONCURRENT:%=./%)
	$(GO_RACE) -run "^($$(sed -nE 's/^func (Test[A-Za-z0-9_]+)\(t .*/\1/p' $(RACE_FILES) | paste -sd '|' -))$$" \
	  ./actors ./wal ./wal/directory ./actors/internal/... ./wal/internal/...
	$(GO_RACE) -run '^Test($(subst $(SPACE),|,$(strip $(RACE_TESTS))))$$' ./cmd/troupe
	$(GO_RACE) -run 'TestJobs|TestWorker' ./cmd/troupe-sim

released: released-programs ## test compatibility with the API, data and programs of every release; programs are built from git
	$(GO_TEST) -p 2 -run 'Released|Surface' ./cmd/dev/released/surface ./cmd/troupe ./cmd/troupe-sim

# The part of make released that make test-long lacks. It is skipped if this clone lacks the releases' commits.
released-programs:
	TROUPE_RELEASED=1 go test -count=1 -vet=off -timeout 45m -v ./cmd/dev/released

FUZZ     ?= .
FUZZTIME ?= $(if $(MINUTES),$(MINUTES)m,20s)

fuzz-briefly:
	@$(MAKE) --no-print-directory fuzz FUZZTIME=5000x

# Prints the directory and name of each fuzz test whose name matches FUZZ.
fuzz-list:
	@grep -rE --include='*_test.go' '^func Fuzz' actors cmd gateway membership partitions simulation wal | \
	  sed -E 's|/[^/]*:func (Fuzz[A-Za-z0-9_]*).*| \1|' | awk '$$2 ~ /$(value FUZZ)/' | LC_ALL=C sort

# Each package is linked once, because that takes longer than a brief run. All tests run even if one fails.
fuzz: ## run each fuzz test for FUZZTIME=20s, or for MINUTES=n; FUZZ=regexp selects them
	@mkdir -p bin
	@make --no-print-directory fuzz-list > bin/fuzz-list
	@test -s bin/fuzz-list || { echo 'no fuzz test matches FUZZ'; exit 1; }
	@status=0; while read -r dir name; do \
	  echo "$$dir $$name"; cd "$(CURDIR)/$$dir"; \
	  [ "$$dir" = "$$linked" ] || go test -c -vet=off -fuzz . -o '$(CURDIR)/bin/fuzz.test' || exit 1; linked=$$dir; \
	  '$(CURDIR)/bin/fuzz.test' -test.run '^$$' -test.fuzz "^$$name\$$" -test.fuzztime $(FUZZTIME) \
	    -test.fuzzminimizetime 1s -test.fuzzcachedir "$$(go env GOCACHE)/fuzz/$$(go list)" </dev/null || \
	    { status=1; echo "replay: go -C $$dir test -run '^$$name\$$'"; }; \
	done < bin/fuzz-list; exit $$status
