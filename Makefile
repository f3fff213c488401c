# `make` alone lists the targets, each with the text after its ##.

STATICCHECK := honnef.co/go/tools/cmd/staticcheck@v0.8.2
AXE         := axe-core@4.14.1
NATS_SERVER := github.com/nats-io/nats-server/v2@v2.15.2
NEXT_GO     := go1.27.3

SEEDS    ?= 500
MINUTES  ?=
FUZZTIME ?= $(if $(MINUTES),$(MINUTES)m,20s)
BENCH    ?= .
FUZZ     ?= .
RESULTS  ?= bin/peers-results
PREFIX   ?= /usr/local
DESTDIR  ?=
BUILT    ?= bin/troupe

# .ci/install puts programs in bin/tools. JDK=directory selects the Java that runs Kafka.
export PATH := $(if $(JDK),$(abspath $(JDK))/bin:)$(PATH):$(CURDIR)/bin/tools

# Every target but test runs its tests at full size. See simulation/testenv.
export TEST_LONG := 1

.DEFAULT_GOAL := help
.PHONY: help build install uninstall packages check-packages run demo test test-long check rest race lint released sim sim-briefly planted torture torture-briefly growth upgrade bench bench-failover bench-catch-up bench-open bench-lookup bench-backup bench-compact bench-transactions bench-queues bench-idle bench-protocols bench-many bench-peers kafka-answers fuzz fuzz-briefly fmt tools clean

help: ## list the targets
	@awk -F ':.*## ' '/^[a-z-]+:.*## / { printf "  make %-16s %s\n", $$1, $$2 }' Makefile

build: ## build bin/troupe and bin/troupe-sim
	@mkdir -p bin
	go build -o bin/ ./cmd/troupe ./cmd/troupe-sim

# The packages that the simulator and applications' tests import.
LIBRARIES := actors gateway membership partitions simulation wal

# A binary is rebuilt only if a source is newer, so that after make, sudo make install needs neither Go nor git.
bin/troupe: go.mod go.sum $(shell find actors cmd/internal cmd/troupe gateway membership partitions wal -name '*.go' ! -name '*_test.go')
	go build -o $@ ./cmd/troupe
	@touch $@

bin/troupe-sim: go.mod go.sum $(shell find $(LIBRARIES) cmd/troupe-sim cmd/internal -type f ! -name '*_test.go' ! -path '*/examples/*' ! -path '*/testdata/*')
	go build -o $@ ./cmd/troupe-sim
	@touch $@

# The simulator is installed too, unless BUILT names a broker binary that has none beside it.
BUILT_SIM := $(if $(filter bin/troupe,$(BUILT)),bin/troupe-sim,$(wildcard $(BUILT)-sim))

# The standard locations of binaries, man pages and shell completions below a prefix.
BINARY := $(DESTDIR)$(PREFIX)/bin
MANUAL := $(DESTDIR)$(PREFIX)/share/man/man1
BASH   := $(DESTDIR)$(PREFIX)/share/bash-completion/completions
ZSH    := $(DESTDIR)$(PREFIX)/share/zsh/site-functions
FISH   := $(DESTDIR)$(PREFIX)/share/fish/vendor_completions.d
# Applications' tests compile the simulator from this copy of its source.
SOURCE := $(DESTDIR)$(PREFIX)/share/troupe/src

# $(call install-program,BINARY,NAME)
define install-program
install -m 755 "$1" "$(BINARY)/$2"
@"$1" completion bash > "$(BASH)/$2"
@"$1" completion zsh > "$(ZSH)/_$2"
@"$1" completion fish > "$(FISH)/$2.fish"
@"$1" man "$(MANUAL)"
endef

install: $(BUILT) $(BUILT_SIM) ## install troupe, troupe-sim, man pages and shell completions under PREFIX=/usr/local; DESTDIR=dir stages them
	@mkdir -p "$(BINARY)" "$(BASH)" "$(ZSH)" "$(FISH)"
	$(call install-program,$(BUILT),troupe)
ifneq ($(BUILT_SIM),)
	$(call install-program,$(BUILT_SIM),troupe-sim)
	@rm -rf "$(SOURCE)" && mkdir -p "$(SOURCE)"
	@find go.mod go.sum $(LIBRARIES) -type f ! -path '*/.*' ! -path '*/__pycache__/*' \
	  \( -path 'simulation/examples/*' -o ! -name '*_test.go' ! -path '*/testdata/*' \) | \
	  tar -cf - -T - | tar -xof - -C "$(SOURCE)"
	@chmod -R a+rX,go-w "$(SOURCE)"
endif

uninstall: ## remove the installed files; use the same PREFIX and DESTDIR
	rm -f $(foreach name,troupe troupe-sim,"$(BINARY)/$(name)" "$(BASH)/$(name)" "$(ZSH)/_$(name)" "$(FISH)/$(name).fish")
	rm -f "$(MANUAL)/troupe.1" "$(MANUAL)"/troupe-*.1
	rm -rf "$(SOURCE)"

packages: ## build reproducible tar.gz, deb, rpm and OCI packages for amd64 and arm64, and the Helm chart, in bin/packages
	go run ./cmd/packages -out bin/packages

CHART_TEST = TROUPE_PROGRAM="$(CURDIR)/bin/troupe" go test -count=1 -vet=off -timeout 30m ./cmd/packages/charttest

.PHONY: check-kubernetes
check-kubernetes: bin/troupe ## install, upgrade and scale the Helm chart in a Kubernetes control plane on loopback; needs root and .ci/install nightly
	TROUPE_KUBERNETES=1 $(CHART_TEST) -v

# Checks this machine's packages with Debian's, rpm's and systemd's tools, installs them in a fresh Debian, and upgrades
# the last release's packages to them under load. Also evaluates the alerts over two weeks of metrics.
check-packages: check-deployment
	TROUPE_PACKAGES=1 go test -count=1 -timeout 30m ./cmd/packages ./cmd/troupe/metrics

# Lints and renders the Helm chart, and runs Prometheus on a cluster.
.PHONY: check-deployment
check-deployment: bin/troupe
	$(CHART_TEST)
	TROUPE_PACKAGES=1 go test -count=1 -vet=off ./cmd/troupe -run TestPrometheusAlerts

run: build ## run the demo and keep its brokers running until Ctrl-C
	@bin/troupe demo --keep

demo: build ## produce and consume an access log on three brokers while one is killed; fails on loss or duplicates
	@bin/troupe demo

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

test: ## run every package's short tests: units, in-process clusters, the README's commands and five seeds
	@$(MAKE) --no-print-directory --keep-going --jobs 2 test-packages test-simulation TEST_LONG=

test-long: ## run every test at full size, with real processes, a browser, planted bugs and earlier releases
	@$(MAKE) --no-print-directory --keep-going --jobs 2 test-packages test-simulation

.PHONY: test-minio
test-minio: ## run the tests of tiered storage and buckets on MinIO instead of SeaweedFS; needs minio in PATH
	@S3TEST_SERVER=minio $(GO_TEST) -count=1 -p 2 -run '^TestTier|RealServer$$|^TestClusterIsRestoredFromBucket$$' \
	  ./cmd/troupe $(addprefix ./cmd/troupe/,backup internal/objectstore internal/tierstore)

.PHONY: test-packages test-simulation
test-packages:
	@$(GO_TEST) -p $(if $(TEST_LONG),2,3) $(PACKAGES)

test-simulation:
	@nice -n 19 env $(GO_TEST) $(if $(TEST_LONG),-timeout 2h,-exec env) ./simulation

# What make test-long adds to make test: the tests that the short tier skips or reduces.
.PHONY: test-remaining-packages test-remaining-simulation
test-remaining-packages:
	@tests=$$(go run ./cmd/nightly/longtests $(PACKAGES)) && $(GO_TEST) -p 2 $$tests

test-remaining-simulation:
	@tests=$$(go run ./cmd/nightly/longtests ./simulation) && $(GO_TEST) -timeout 2h $$tests

check: test rest check-packages fuzz-briefly ## run both test tiers, linters, race detector, fuzzing, 100 seeds, compatibility, torture, upgrade and packages

# The checks beyond make test, except packages and fuzzing. The tests run the fuzzers' seed inputs.
rest: build tools test-long race
	@$(MAKE) --no-print-directory --jobs 2 check-processes check-code

# Real brokers leave about half of the CPU time idle, so the checks that only compute run beside them.
.PHONY: check-processes check-code
check-processes:
	@MAKEFLAGS= make --no-print-directory released-programs torture-briefly upgrade check-deployment

check-code:
	@MAKEFLAGS= nice -n 10 make --no-print-directory lint check-modules check-macos sim-briefly

.PHONY: nightly
nightly: build ## run the checks that CI omits, with new seeds (hours); select with PARTS=a,b and repeat with SEED=n
	@go build -o bin/ ./cmd/nightly
	@bin/nightly $(if $(SEED),-seed '$(SEED)') '$(PARTS)'

# The race detector is about ten times slower, so it runs only on concurrent code, at the reduced sizes that
# simulation/testenv selects. Most tests of actors and wal use one goroutine, so only those in files that start goroutines
# or use a journal run. Of the two commands, selected tests cover most of a broker, the commands with goroutines, and the
# simulator's worker processes.
CONCURRENT := actors/remote membership cmd/internal/task $(addprefix cmd/troupe/,backup bench/... broker certificates console health local terminal)
RACE_FILES  = $$(grep -lE 'go func|\.Go\(|"sync|NewPool|RealClock|\.Commit\(' actors/*_test.go wal/*_test.go)
RACE_TESTS := KillsUnderLoad Crashes NodeOperations Monitoring SecretRotates CertificatesAreReplacedUnderLoad \
  BackupAndRestoreWithUsers ServeDrains SpansReachTheCollector ReadmeCluster ProduceConsume ProduceInterrupted \
  GroupLife Transactions QueueCommands QueueWorkSignals
GO_RACE := $(GO_TEST) -race -p 1

race:
	@$(MAKE) --no-print-directory --keep-going --jobs 2 race-gateway race-others

# Of the long tests, this runs only those that are selected by name.
.PHONY: race-briefly race-build race-gateway race-others
race-briefly:
	@$(MAKE) --no-print-directory race TEST_LONG=

# Otherwise both jobs would compile the same packages.
race-build:
	GOGC=300 go build -race ./gateway/... ./cmd/troupe ./cmd/troupe-sim

race-gateway: race-build
	$(GO_RACE) ./gateway/...

race-others: race-build
	$(GO_RACE) $(CONCURRENT:%=./%)
	$(GO_RACE) -run "^($$(sed -nE 's/^func (Test[A-Za-z0-9_]+)\(t .*/\1/p' $(RACE_FILES) | paste -sd '|' -))$$" ./actors ./wal
	$(GO_RACE) -run '^Test($(subst $(SPACE),|,$(strip $(RACE_TESTS))))$$' ./cmd/troupe
	$(GO_RACE) -run 'TestJobs|TestWorker' ./cmd/troupe-sim

lint: staticcheck
	@unformatted=$$(gofmt -l actors cmd gateway membership partitions simulation wal); \
	  if [ -n "$$unformatted" ]; then echo "these files are not formatted; run make fmt:"; echo "$$unformatted"; exit 1; fi
	GOGC=300 go vet ./...
	bin/staticcheck ./...
	go mod tidy -diff

# $(call lint-module,DIRECTORY,FLAGS)
define lint-module
go -C $1 mod tidy -diff
go -C $1 vet $2 ./...
cd $1 && "$(CURDIR)/bin/staticcheck" $2 ./...
endef

# Tools are separate modules, so that the broker does not depend on their libraries.
.PHONY: check-modules lint-modules test-modules check-serializers check-macos
check-modules: lint-modules test-modules

lint-modules: staticcheck sim-examples-lint
	$(call lint-module,cmd/peers)
	$(call lint-module,cmd/volume)

test-modules:
	go -C cmd/peers test -vet=off ./...
	go -C cmd/volume test -vet=off ./...

# Without go mod tidy, which would download 200 modules that only the library's own tests need.
check-serializers: staticcheck
	go -C cmd/interop/clients/serdes/golang vet ./...
	cd cmd/interop/clients/serdes/golang && "$(CURDIR)/bin/staticcheck" ./...

# go vet also compiles the tests.
check-macos:
	GOOS=darwin GOARCH=arm64 go vet -trimpath ./...
	GOOS=darwin GOARCH=arm64 go build -trimpath -o /dev/null ./cmd/troupe

released: released-programs ## test compatibility with the API, data and programs of every release; programs are built from git
	$(GO_TEST) -p 2 -run 'Released|Surface' ./cmd/released/surface ./cmd/troupe ./cmd/troupe-sim

# The part of make released that make test-long lacks. It is skipped if this clone lacks the releases' commits.
.PHONY: released-programs
released-programs:
	TROUPE_RELEASED=1 go test -count=1 -vet=off -timeout 45m -v ./cmd/released

sim: build ## run SEEDS=500 simulator seeds, a fifth of them with compaction, and a tenth again with real files
	bin/troupe-sim --seeds $(SEEDS)
	bin/troupe-sim --seeds $$(( ($(SEEDS) + 9) / 10 )) --disk real --compaction never

# Only runs with real files have a commit journal.
sim-briefly: build
	bin/troupe-sim --seed 100 --seeds 80
	bin/troupe-sim --seed 200 --seeds 20 --disk real

# The examples are a separate module, so that the broker does not depend on their clients. The prefix is the same in every
# run, because Go's build cache is keyed by directory.
.PHONY: sim-examples sim-examples-seeds sim-examples-install sim-examples-lint
ACCEPTANCE = ACCEPTANCE_BIN="$(CURDIR)/bin/sim-examples/bin" ACCEPTANCE_SEEDS=$(SEEDS) ACCEPTANCE_SEED=$(SEED) \
  go -C simulation/examples test -count=1 -vet=off -timeout 3h -v ./acceptance

sim-examples: sim-examples-install ## use troupe-sim test as an application does: the tutorial, planted bugs, SEEDS=500 of their fixes, replay and speed
	$(ACCEPTANCE) -bench . -benchtime $$(( ($(SEEDS) + 9) / 10 ))x

sim-examples-seeds: sim-examples-install
	$(ACCEPTANCE) -run 'TestCorrectVersionsPass|TestClientsReplay'

.PHONY: sim-applications sim-reported sim-next-go
sim-applications: sim-examples-install tools ## run SEEDS=500 with the current Go clients, and test a service with SQLite and an outbox
	$(call lint-module,simulation/examples/outbox,-tags planted)
	go -C simulation/examples/outbox test -short -vet=off -tags synctests ./...
	$(ACCEPTANCE) -tags nightly -run 'TestCurrentClientsPass|TestOutbox'

sim-reported: sim-examples-install ## search old versions of Go clients for their publicly reported bugs
	$(ACCEPTANCE) -tags nightly -run TestReportedBugsAreFound

sim-next-go: sim-examples-install
	GOTOOLCHAIN=$(NEXT_GO) $(ACCEPTANCE) -run 'TestClientsReplay|TestMistakes|TestOnlyARunning'

sim-examples-install:
	@$(MAKE) --no-print-directory install DESTDIR= PREFIX="$(CURDIR)/bin/sim-examples"

sim-examples-lint: staticcheck
	$(call lint-module,simulation/examples,-tags 'planted nightly')

.PHONY: years
years: ## check that memory, files, checkpoints and objects level off in five simulated years, from SEED=1
	TROUPE_YEARS=5 TROUPE_SEED=$(or $(SEED),1) go test -count=1 -timeout 45m -run '^TestStateLevelsOffWithinAYear$$' -v ./simulation

planted: ## check that the simulator finds each planted bug through the expected invariant
	TROUPE_PLANTED=all go test -count=1 -timeout 45m -run '^TestPlantedBugsAreFound$$' -v ./simulation

torture: build ## test real brokers with SIGKILL, SIGSTOP, network partitions, packet delay and loss, and corrupt files for MINUTES=1, then run torture-devices
	bin/troupe-sim --real $(or $(MINUTES),1)
	@$(MAKE) --no-print-directory torture-devices

.PHONY: torture-devices bin/volume
torture-devices: build bin/volume ## test real brokers on XFS and ext4 with write errors and CUTS=6 power cuts, from SEED=n; needs root
	bin/troupe-sim --power-cuts $(or $(CUTS),6) $(if $(SEED),--seed $(SEED))

bin/volume:
	go build -C cmd/volume -o '$(CURDIR)/$@'

# The runs on devices mostly wait, so both file systems run at once.
torture-briefly: build bin/volume
	bin/troupe-sim --real 1
	printf '%s\n' xfs ext4 | xargs -n 1 -P 2 bin/troupe-sim --power-cuts 3 --file-system

growth: build ## grow a real cluster from 3 to 5 brokers and back under load; check for loss, duplicates and balance
	bin/troupe-sim --growth

upgrade: ## test rolling upgrades under load from every release, including the feature level
	@$(MAKE) --no-print-directory --jobs 1 upgrade-oldest upgrade-others upgrade-last

.PHONY: upgrade-oldest upgrade-others upgrade-last
upgrade-oldest: build
	bin/troupe-sim --upgrade --from-level 1

upgrade-others: build
	bin/troupe-sim --upgrade --from-level 3
	bin/troupe-sim --upgrade --from-level 9
	bin/troupe-sim --upgrade --from-level 15

upgrade-last: build
	bin/troupe-sim --upgrade --from-last

.PHONY: peers
peers:
	go -C cmd/peers build -o "$(CURDIR)/bin/peers" .

bench: ## run the Go benchmarks with allocation counts; BENCH=regexp selects them
	go test -run '^$$' -bench '$(BENCH)' -benchmem ./...

bench-failover: build ## measure failover time after a leader is killed (20 times) or stopped gracefully
	bin/troupe bench failover

.PHONY: bench-degraded
bench-degraded: bin/troupe bin/volume ## measure and check how slow brokers are demoted (35 minutes); select with ROWS=regexp, each lasts LENGTH=1m; needs root
	@$(MAKE) --silent -C cmd/interop producers
	go test -C simulation/real -vet=off -timeout 0 -v -run '^TestDegraded$$/^($(or $(ROWS),.*))$$' \
	  -degraded '$(CURDIR)/bin' -length $(or $(LENGTH),1m) -baseline '$(abspath $(BASELINE))'

bench-catch-up: build ## measure produce latency while a follower catches up
	bin/troupe bench catch-up

bench-open: build ## measure startup time with 10 GB in 100 partitions, after a stop and after kill -9; data goes in IN=dir
	bin/troupe bench open $(if $(IN),--in $(IN))

.PHONY: bench-quotas
bench-quotas: build ## measure a client that offers ten times its quota, and its neighbour's latency; data goes in IN=dir
	bin/troupe bench quotas $(if $(IN),--in $(IN))

.PHONY: bench-schemas
bench-schemas: build ## measure lookups by ID among 10,000 schemas on one broker; data goes in IN=dir
	bin/troupe bench schemas $(if $(IN),--in $(IN))

bench-lookup: build ## measure a lookup by time in a 20 GB partition after a restart; data goes in IN=dir
	bin/troupe bench lookup $(if $(IN),--in $(IN))

bench-backup: build ## compare the throughput of a 10 GB backup with consuming the same data; data goes in IN=dir
	bin/troupe bench backup $(if $(IN),--in $(IN))

bench-compact: build peers ## measure log compaction of 10 GB, and compare its speed with Kafka's log cleaner; data goes in IN=dir
	bin/troupe bench compact rest producer $(if $(IN),--in $(IN))
	bin/peers compact --out $(or $(IN),$(RESULTS))

bench-transactions: build peers ## compare transactions per second with Kafka, and measure memory over a million transactions; data goes in IN=dir
	bin/peers transactions --out $(or $(IN),$(RESULTS))

bench-queues: build peers ## compare share groups with Kafka, and measure memory with a backlog of ten million records; data goes in IN=dir, flags in ARGS=
	bin/peers queues --out $(or $(IN),$(RESULTS)) $(ARGS)

.PHONY: bench-startup
bench-startup: bin/troupe peers ## compare the time from a temporary broker's start to a group's first record with Kafka's
	bin/peers startup

.PHONY: bench-migrate
bench-migrate: build peers ## compare copying 10 GB from Kafka with MirrorMaker 2, and measure the lag of following; data goes in IN=dir, flags in ARGS=
	bin/peers migrate --out $(or $(IN),$(RESULTS)) $(ARGS)

.PHONY: bench-tiered
bench-tiered: build peers ## check tiered storage with 10 GB under faults, and measure cold reads and latency; needs SeaweedFS; data goes in IN=dir, flags in ARGS=
	bin/peers tiered --out $(or $(IN),$(RESULTS)) $(ARGS)

bench-idle: build ## measure memory and CPU of an idle broker with 1,000 partitions of 1 MB; data goes in IN=dir
	bin/troupe bench idle $(if $(IN),--in $(IN))

bench-protocols: build ## compare broker CPU per record for the Kafka and native protocols
	bin/troupe bench protocols

bench-many: build ## measure scaling to thousands of partitions and topics and hundreds of clients; data goes in IN=dir
	bin/troupe bench many $(if $(IN),--in $(IN))

bench-peers: build peers ## compare with Apache Kafka, using one client for both (90 minutes); results go in RESULTS=dir, flags in ARGS=
	bin/peers kafka --out $(RESULTS) $(ARGS)

.PHONY: bench-tls bench-volume
bench-tls: bin/troupe peers ## run bench-peers with TLS; needs Java 25, in PATH or in JDK=dir
	bin/peers kafka --tls --out $(RESULTS)/tls $(ARGS)

bench-volume: bin/troupe bin/volume peers ## compare with the last release and Kafka on an emulated cloud volume; select with ROWS=a,b and FS=xfs, ext4 or local, flags in ARGS=; needs root
	bin/peers volume --rows $(or $(ROWS),all) --fs $(or $(FS),xfs) --out $(RESULTS)/volume-$(or $(FS),xfs) $(ARGS)

.PHONY: bench-nats
bench-nats: build peers ## compare with NATS JetStream, and with Kafka for 500 connections, where available; results go in RESULTS=dir
	@test -x bin/nats-server || GOBIN=$(CURDIR)/bin go install $(NATS_SERVER) || echo "cannot install nats-server; continuing without it"
	bin/peers --out $(RESULTS)
	bin/peers small --out $(RESULTS)

kafka-answers: peers ## record Apache Kafka's responses to the requests in gateway/kafka/answers, which tests compare with Troupe's
	bin/peers --beside-kafka go test -count=1 ./gateway/kafka/answers -run TestAnswers -args -record KAFKA
	bin/peers --beside-kafka --kafka-brokers 3 go test -count=1 ./gateway/kafka/answers -run TestOutage -args -record KAFKA -kill PID

.PHONY: avro-verdicts
avro-verdicts: ## record the verdicts of Apache Avro's Java checker on generated schema pairs, which tests compare with Troupe's
	mvn -q -B -f gateway/schema/testdata/avro/pom.xml dependency:copy-dependencies -DoutputDirectory="$(CURDIR)/bin/avro"
	go test -count=1 ./gateway/schema -run '^TestAvroVerdictsEqualJava$$' -args -record "$(CURDIR)/bin/avro/*"

.PHONY: verify-kafka
verify-kafka: build peers ## run Kafka's VerifiableProducer for MINUTES=1 while brokers are killed; check for loss, duplicates and order
	bin/peers verify --minutes $(or $(MINUTES),1)

.PHONY: verify-logins
verify-logins: build peers ## test every authentication mechanism with Kafka's Java tools, kcat and confluent-kafka, and run Kafka Streams; skips unavailable clients
	bin/peers logins

.PHONY: verify-migration
verify-migration: build peers ## migrate from Kafka under load while processes are killed, and compare both sides; select with STAGES=records,streams,verify, or fail over too with STAGES=drill
	bin/peers rehearse $(if $(STAGES),--stages $(STAGES))

INTEROP = bin/interop/interop -scenarios '$(SCENARIOS)' -clients '$(CLIENTS)'
RECORD ?= -record

.PHONY: interop interop-kafka interop-briefly interop-check
interop: build ## test real Kafka clients through kills, restarts, overload, topic changes, compaction, transactions and queues, and update KAFKA.md; select with SCENARIOS=a,b and CLIENTS=a,b
	@$(MAKE) --no-print-directory -C cmd/interop clients applications
	$(INTEROP) $(RECORD)

interop-kafka: ## run the interop suite against Apache Kafka and record the results that Troupe must match
	@$(MAKE) --no-print-directory -C cmd/interop clients applications kafka
	$(INTEROP) $(RECORD) -system kafka

.PHONY: interop-racks
interop-racks: build ## test that Java and librdkafka consumers read from their own rack while its broker is killed, paused and cut off
	@$(MAKE) --no-print-directory -C cmd/interop clients
	bin/interop/interop -scenarios racks

.PHONY: interop-connect
interop-connect: build ## test that a distributed Kafka Connect worker restarts while one of three brokers is down
	@$(MAKE) --no-print-directory -C cmd/interop connect
	bin/interop/interop -scenarios connect

.PHONY: interop-quotas
interop-quotas: build ## set quotas with kafka-configs, and check that Java and librdkafka get them
	@$(MAKE) --no-print-directory -C cmd/interop clients tools
	bin/interop/interop -scenarios quotas

.PHONY: interop-tiered
interop-tiered: build ## test that real clients read a tiered topic through an outage of the object store; needs SeaweedFS
	@$(MAKE) --no-print-directory -C cmd/interop clients tools
	bin/interop/interop -scenarios tiered

.PHONY: interop-schemas
interop-schemas: build ## test Confluent's Python, JavaScript and Go serializers while each broker is killed in turn
	@$(MAKE) --no-print-directory -C cmd/interop programs serdes
	bin/interop/interop -scenarios schemas

.PHONY: interop-oidc console-oidc
interop-oidc: build ## test Java, librdkafka and franz-go with a real OpenID provider, through token expiry, a key rotation and an outage
	@$(MAKE) --no-print-directory -C cmd/interop oidc
	bin/interop/interop -scenarios oidc

console-oidc: ## log in to the console through a real OpenID provider, in a browser
	@$(MAKE) --no-print-directory -C cmd/interop provider
	go test -count=1 -vet=off -v ./cmd/troupe -run '^TestSingleSignOnInABrowser$$' -args -oidc-provider '$(CURDIR)/bin/interop/oidc/provider.mjs'

interop-briefly: build
	@$(MAKE) --no-print-directory -C cmd/interop clients franz-tests
	bin/interop/interop -scenarios kill,grow,retention,compacted -clients java3,java4-consumer,librdkafka,librdkafka-consumer,franz-go
	bin/interop/interop -scenarios transactions -clients java4-consumer,sarama,franz-go
	bin/interop/interop -scenarios moves,idle-compacted,idle-aborted,idle-restored,idle-repaired -clients java4,librdkafka,kafka-python,kafkajs,kafka-go
	bin/interop/interop -scenarios share-franz-single,share-kills

PYTHON_BIN = $(CURDIR)/bin/interop/python/bin
PYTHON_CONFIG = $(CURDIR)/cmd/interop/clients/python/pyproject.toml

.PHONY: serve-example
serve-example: build ## lint the Python example, and check that troupe-sim serve catches its bug and passes its fix
	@$(MAKE) --no-print-directory -C cmd/interop ../../bin/interop/python/installed
	'$(PYTHON_BIN)/ruff' check --no-cache --config '$(PYTHON_CONFIG)' simulation/examples/python
	'$(PYTHON_BIN)/ruff' format --no-cache --config '$(PYTHON_CONFIG)' --check simulation/examples/python
	'$(PYTHON_BIN)/mypy' --strict --cache-dir bin/interop/python/mypy-cache simulation/examples/python
	simulation/examples/python/check.sh '$(CURDIR)/bin/troupe-sim' '$(PYTHON_BIN)/python'

.PHONY: first-programs
first-programs: ## run the programs and tests of docs/CLIENTS.md as printed; needs the default ports of troupe dev
	@$(MAKE) --no-print-directory -C cmd/interop ../../bin/interop/python/installed
	rm -rf bin/first-programs
	go test -count=1 -vet=off -v ./cmd/troupe -run '^TestFirstPrograms$$' -args -first-programs '$(CURDIR)/bin/first-programs'
	cd bin/first-programs/Python && '$(PYTHON_BIN)/ruff' check --isolated *.py && '$(PYTHON_BIN)/mypy' --strict hello.py

.PHONY: console-avro
console-avro: ## produce the access log through Confluent's Avro serializer, and filter it in a browser before and after a restore
	@$(MAKE) --no-print-directory -C cmd/interop ../../bin/interop/python/installed
	go test -count=1 -vet=off -v ./cmd/troupe -run '^TestAvroAccessLogInABrowser$$' -args -confluent-python '$(PYTHON_BIN)/python'

interop-check: staticcheck
	$(call lint-module,cmd/interop)
	go -C cmd/interop test -count=1 -vet=off ./...
	@$(MAKE) --no-print-directory -C cmd/interop check
	'$(PYTHON_BIN)/ruff' check --no-cache --config '$(PYTHON_CONFIG)' --ignore ANN \
	  cmd/peers/rehearsal_shop.py gateway/schema/testdata/generated

# A number of inputs instead of a duration: before Go 1.27, a fuzz test sometimes fails with "context deadline exceeded"
# when its time is up (go.dev/issue/75804).
fuzz-briefly:
	@$(MAKE) --no-print-directory fuzz FUZZTIME=5000x

# Prints the directory and name of each fuzz test whose name matches FUZZ.
.PHONY: fuzz-list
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

fmt: ## format the code
	gofmt -w actors cmd gateway membership partitions simulation wal

# The linter and the console's accessibility checker are installed into bin/ at exact versions, so that all machines agree.
.PHONY: staticcheck
staticcheck:
	@GOBIN=$(CURDIR)/bin go install $(STATICCHECK)

tools: staticcheck
	@npm install --prefix bin --no-save --no-package-lock --ignore-scripts --no-audit --no-fund --silent $(AXE) || \
	  { echo "cannot install $(AXE), which the console's accessibility test needs"; test -z "$$TEST_STRICT"; }

clean: ## remove bin/
	rm -rf bin
