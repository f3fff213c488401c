# The simulator and the example applications that use it.

# Only runs with real files have a commit journal.
sim-briefly: build
	bin/troupe-sim --seed 100 --seeds 80
	bin/troupe-sim --seed 200 --seeds 20 --disk real

# The examples are a separate module, so that the broker does not depend on their clients. The prefix is the same in every
# run, because Go's build cache is keyed by directory.
ACCEPTANCE = ACCEPTANCE_BIN="$(CURDIR)/bin/sim-examples/bin" ACCEPTANCE_SEEDS=$(SEEDS) ACCEPTANCE_SEED=$(SEED) \
  go -C simulation/examples test -count=1 -vet=off -timeout 3h -v ./acceptance

sim-examples: sim-examples-install ## use troupe-sim test as an application does: the tutorial, planted bugs, SEEDS=500 of their fixes, replay and speed
	$(ACCEPTANCE) -bench . -benchtime $$(( ($(SEEDS) + 9) / 10 ))x

sim-tutorial: sim-examples-install
	$(ACCEPTANCE) -run '^TestTutorial$$'

sim-examples-seeds: sim-examples-install
	$(ACCEPTANCE) -run 'TestCorrectVersionsPass|TestClientsReplay'

sim-applications: sim-examples-install tools ## run SEEDS=500 with the current Go clients, and test a service with SQLite and an outbox
	$(call lint-module,simulation/examples/outbox,-tags planted)
	go -C simulation/examples/outbox test -short -vet=off -tags synctests ./...
	$(ACCEPTANCE) -tags nightly -run 'TestCurrentClientsPass|TestLongFaults|TestOutbox'

sim-reported: sim-examples-install ## search old versions of Go clients for their publicly reported bugs
	$(ACCEPTANCE) -tags nightly -run TestReportedBugsAreFound

sim-examples-install:
	@$(MAKE) --no-print-directory install BUILT=bin/troupe DESTDIR= PREFIX="$(CURDIR)/bin/sim-examples"

sim-examples-lint: staticcheck
	$(call lint-module,simulation/examples,-tags 'planted nightly')

years: ## check that memory, files, checkpoints and objects level off in five simulated years, from SEED=1
	TROUPE_YEARS=5 TROUPE_SEED=$(or $(SEED),1) go test -count=1 -timeout 45m -run '^TestStateLevelsOffWithinAYear$$' -v ./simulation

large-clusters: SEEDS = 10
large-clusters: ## simulate SEEDS=10 clusters of 30 brokers in three racks that grow, lose a rack and shrink, from SEED=1
	TROUPE_CLUSTERS=$(SEEDS) TROUPE_SEED=$(or $(SEED),1) go test -count=1 -timeout 45m -run '^TestLargeClusters$$' -v ./simulation

planted: ## check that the simulator finds each planted bug through the expected invariant
	TROUPE_PLANTED=all go test -count=1 -timeout 45m -run '^TestPlantedBugsAreFound$$' -v ./simulation
