# Troupe. `make` alone lists the targets: the text after ## is what it prints.

STATICCHECK := honnef.co/go/tools/cmd/staticcheck@v0.8.2
AXE         := axe-core@4.14.1
NATS_SERVER := github.com/nats-io/nats-server/v2@v2.15.2

SEEDS    ?= 500
MINUTES  ?=
FUZZTIME ?= $(if $(MINUTES),$(MINUTES)m,20s)
BENCH    ?= .
RESULTS  ?= bin/peers-results
PREFIX   ?= /usr/local
DESTDIR  ?=
BUILT    ?= bin/troupe

.DEFAULT_GOAL := help
.PHONY: help build install uninstall packages check-packages run demo test check rest race lint released sim planted torture torture-briefly growth upgrade bench bench-failover bench-catch-up bench-open bench-idle bench-protocols bench-many bench-peers kafka-answers fuzz fuzz-briefly fmt tools clean

help: ## list the targets
	@awk -F ':.*## ' '/^[a-z-]+:.*## / { printf "  make %-14s %s\n", $$1, $$2 }' Makefile

build: ## build bin/troupe and bin/troupe-sim
	@mkdir -p bin
	go build -o bin/ ./cmd/troupe ./cmd/troupe-sim

# Only what is newer than the binary has it built again, so that after make, sudo make install needs neither Go nor git.
bin/troupe: go.mod go.sum $(shell find actors cmd/troupe gateway membership partitions wal -name '*.go' ! -name '*_test.go')
	go build -o $@ ./cmd/troupe
	@touch $@

# Where the binary goes, and where shells and man look below every prefix of the system's.
BINARY := $(DESTDIR)$(PREFIX)/bin/troupe
MANUAL := $(DESTDIR)$(PREFIX)/share/man/man1
BASH   := $(DESTDIR)$(PREFIX)/share/bash-completion/completions/troupe
ZSH    := $(DESTDIR)$(PREFIX)/share/zsh/site-functions/_troupe
FISH   := $(DESTDIR)$(PREFIX)/share/fish/vendor_completions.d/troupe.fish

install: $(BUILT) ## install troupe, its manual and shell completions below PREFIX=/usr/local; DESTDIR=dir goes before it, for packages
	@mkdir -p $(dir $(BINARY) $(BASH) $(ZSH) $(FISH))
	install -m 755 $(BUILT) $(BINARY)
	@$(BUILT) completion bash > $(BASH)
	@$(BUILT) completion zsh > $(ZSH)
	@$(BUILT) completion fish > $(FISH)
	@$(BUILT) man $(MANUAL)

uninstall: ## remove what install has installed, with the same PREFIX and DESTDIR
	rm -f $(BINARY) $(BASH) $(ZSH) $(FISH) $(MANUAL)/troupe.1 $(MANUAL)/troupe-*.1

packages: ## tar.gz, deb, rpm and OCI images for amd64 and arm64, in bin/packages; the same commit gives the same bytes
	go run ./cmd/packages -out bin/packages

# The packages for this machine, read by Debian's, rpm's and systemd's own tools, started from an empty root, installed in a fresh Debian;
# and Prometheus on a running cluster; the last release's, built from git, replaced by them under load. Tests whose tool is missing say so.
check-packages:
	TROUPE_PACKAGES=1 go test -count=1 -timeout 30m ./cmd/packages ./cmd/troupe/metrics

run: build ## the demo, then the brokers stay up until Ctrl-C with a list of things to try
	@bin/troupe demo --keep

demo: build ## three brokers, a real web-server log in and out, kill -9 on the way; exits 0 when nothing was lost or doubled
	@bin/troupe demo

# The quick packages come first: go test prints a package when it has ended, and not before those that it began with. Two of them run at a time,
# since most wait more than they work. The long ones run brokers or worlds for all processors; side by side they would need twice the memory, and
# be late for each other. They run whatever became of the quick ones, so that one run tells everything.
LONG  := actors simulation/real cmd/troupe simulation
SPACE := $(subst ,, )

test: ## unit tests, text stories, the README's commands and a short simulation
	@echo "This takes 6 minutes on 2 quiet cores, most of them in the last packages: $(LONG). Each tells when it has ended."
	go build ./...
	@failed=; \
	  go test -p 2 -timeout 30m $$(go list ./... | grep -vE '/($(subst $(SPACE),|,$(LONG)))$$') || failed=yes; \
	  go test -p 1 -timeout 30m $(LONG:%=./%) || failed=yes; \
	  test -z "$$failed"

check: test rest ## everything a change must pass: test, race, gofmt, vet, staticcheck, tidy, a little fuzzing and torture

# What check does beyond test; .ci/run calls the two one after the other.
rest: lint race fuzz-briefly released torture-briefly upgrade check-packages

# -short: the race detector is about ten times slower, and every interleaving it looks for occurs in the short forms. A simulation
# runs on one goroutine, where it can find nothing.
race:
	go test -race -short -timeout 30m $$(go list ./... | grep -v '/simulation$$')

lint: tools
	@unformatted=$$(gofmt -l actors cmd gateway membership partitions simulation wal); \
	  if [ -n "$$unformatted" ]; then echo "not formatted, run make fmt:"; echo "$$unformatted"; exit 1; fi
	go vet ./...
	bin/staticcheck ./...
	go mod tidy -diff
	go test -run '^Fuzz' ./...

released: ## hold today's program to released ones, built from git; says so where this clone lacks their commits
	TROUPE_RELEASED=1 go test -count=1 -timeout 15m -v ./cmd/released

sim: build ## run SEEDS=500 seeds of the simulator, and a fifth of them over real files
	bin/troupe-sim --seeds $(SEEDS)
	bin/troupe-sim --seeds $$(( ($(SEEDS) + 4) / 5 )) --disk real

planted: ## plant bugs, one after the other, and demand that the simulator finds each by the promise it breaks
	TROUPE_PLANTED=all go test -count=1 -timeout 30m -run '^TestPlantedBugsAreFound$$' -v ./simulation

torture: build ## real brokers under SIGKILL, SIGSTOP, cut links, damaged files: MINUTES=1, judged by the simulator's checker
	bin/troupe-sim --real $(or $(MINUTES),1)

torture-briefly:
	@$(MAKE) --no-print-directory torture MINUTES=1

growth: build ## real brokers grow from 3 to 5 and shrink to 3 under load: nothing lost or doubled, replicas and leaders even
	bin/troupe-sim --growth

upgrade: build ## brokers of the oldest release, then of the last, are replaced by today's one by one under load: nothing lost or doubled, and the feature level rises
	bin/troupe-sim --upgrade
	bin/troupe-sim --upgrade --from-last

bench: ## run the Go benchmarks with allocations; BENCH=regexp chooses
	go test -run '^$$' -bench '$(BENCH)' -benchmem ./...

bench-failover: build ## how long writes wait when a leader is killed (20 times) and when it stops in order
	bin/troupe bench failover

bench-catch-up: build ## what a follower that catches up costs those who write: five pairs of measurements
	bin/troupe bench catch-up

bench-open: build ## how long a broker takes to start on 10 GB in 100 partitions, after a stop and after kill -9; IN=dir
	bin/troupe bench open $(if $(IN),--in $(IN))

bench-idle: build ## memory and processor time of a broker with 1,000 partitions of 1 MB that nobody uses; IN=dir
	bin/troupe bench idle $(if $(IN),--in $(IN))

bench-protocols: build ## what a record costs the broker through Kafka's protocol, beside the same through msgpack
	bin/troupe bench protocols

bench-many: build ## what thousands of partitions and topics cost, and hundreds of clients that send a record at a time; IN=dir
	bin/troupe bench many $(if $(IN),--in $(IN))

bench-peers: build ## the same load on NATS JetStream and Apache Kafka, if they can run here; RESULTS=dir keeps raw figures
	@test -x bin/nats-server || GOBIN=$(CURDIR)/bin go install $(NATS_SERVER) || echo "nats-server cannot be installed; going on without"
	cd cmd/peers && go vet -mod=mod . && go test -mod=mod . && go build -mod=mod -o $(CURDIR)/bin/peers .
	bin/peers --out $(RESULTS)
	bin/peers small --out $(RESULTS)

kafka-answers: ## put the requests of gateway/kafka/answers to a real Kafka, and record what it says: tests hold the broker to that
	cd cmd/peers && go build -mod=mod -o $(CURDIR)/bin/peers .
	bin/peers --beside-kafka go test -count=1 ./gateway/kafka/answers -args -record KAFKA

.PHONY: verify-kafka
verify-kafka: build ## Kafka's VerifiableProducer writes to three brokers that are killed in turn, MINUTES=1: nothing lost or doubled, order kept
	cd cmd/peers && go build -mod=mod -o $(CURDIR)/bin/peers .
	bin/peers verify --minutes $(or $(MINUTES),1)

.PHONY: verify-logins
verify-logins: build ## Kafka's Java tools, kcat and Python's confluent-kafka log in by every mechanism, and Kafka Streams counts words; what cannot be installed is skipped
	cd cmd/peers && go build -mod=mod -o $(CURDIR)/bin/peers .
	bin/peers logins

INTEROP = bin/interop/interop -scenarios '$(SCENARIOS)' -clients '$(CLIENTS)'

.PHONY: interop interop-kafka interop-briefly interop-check
interop: build ## real Kafka clients through kills, restarts, overload and topic changes; updates the table in KAFKA.md. SCENARIOS=a,b and CLIENTS=a,b select cells
	@$(MAKE) --no-print-directory -C cmd/interop clients
	$(INTEROP) -record

interop-kafka: ## run the same suite against Apache Kafka and record its results, which decide what Troupe must pass
	@$(MAKE) --no-print-directory -C cmd/interop clients kafka
	$(INTEROP) -record -system kafka

interop-briefly: build
	@$(MAKE) --no-print-directory -C cmd/interop clients
	bin/interop/interop -scenarios kill,grow,retention -clients java3,java4-consumer,librdkafka,librdkafka-consumer,franz-go

interop-check: tools
	@$(MAKE) --no-print-directory -C cmd/interop check

# So many inputs, and no time: below Go 1.27 a fuzz test fails now and then, with nothing but "context deadline exceeded", when its time
# is over (go.dev/issue/75804).
fuzz-briefly:
	@$(MAKE) --no-print-directory fuzz FUZZTIME=5000x

fuzz: ## run every fuzz test for FUZZTIME=20s, or MINUTES=10
	@grep -rlE --include='*_test.go' '^func Fuzz' . | while read -r file; do \
	  for name in $$(sed -nE 's/^func (Fuzz[A-Za-z0-9_]*)\(.*/\1/p' "$$file"); do \
	    echo "$$(dirname "$$file") $$name"; \
	    go test -run '^$$' -fuzz "^$$name\$$" -fuzztime $(FUZZTIME) -fuzzminimizetime 1s "$$(dirname "$$file")" || exit 1; \
	  done; \
	done

fmt: ## format the code
	gofmt -w actors cmd gateway membership partitions simulation wal

# The linter, and what looks for barriers in the console's pages, are installed by their exact versions into bin/, so that two machines never
# disagree and the project does not carry them.
tools:
	@mkdir -p bin
	@GOBIN=$(CURDIR)/bin go install $(STATICCHECK)
	@npm install --prefix bin --no-save --no-package-lock --ignore-scripts --no-audit --no-fund --silent $(AXE) || \
	  echo "$(AXE) cannot be installed; the test that looks for barriers in the console's pages is skipped"

clean: ## remove what was built
	rm -rf bin
