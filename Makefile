# The everyday targets. The other checks and the benchmarks are in .ci/*.mk. The help prints the text after each ##.

SEEDS   ?= 500
BENCH   ?= .
PREFIX  ?= /usr/local
DESTDIR ?=

# .ci/install puts programs in bin/tools. JDK=directory selects the Java that runs Kafka.
export PATH := $(if $(JDK),$(abspath $(JDK))/bin:)$(PATH):$(CURDIR)/bin/tools

# Every target but test runs its tests at full size. See simulation/testenv.
export TEST_LONG := 1

HELP = awk -F ':.*\#\# ' 'FNR == 1 && NR > 1 { print "\n" FILENAME } /^[a-z-]+:.*\#\# / { printf "  make %-$1s %s\n", $$1, $$2 }'

help:
	@$(call HELP,10) Makefile

build: ## build bin/troupe and bin/troupe-sim
	@mkdir -p bin
	go build -o bin/ ./cmd/troupe ./cmd/troupe-sim

# Their recipes are in .ci/install.mk.
install: ## install troupe, troupe-sim, man pages and shell completions under PREFIX=/usr/local; DESTDIR=dir stages them
uninstall: ## remove the installed files; use the same PREFIX and DESTDIR

packages: ## build reproducible tar.gz, deb, rpm and OCI packages for amd64 and arm64, and the Helm chart, in bin/packages
	go run ./cmd/dev/packages -out bin/packages

run: build ## run the demo and keep its brokers running until Ctrl-C
	@bin/troupe demo --keep

demo: build ## produce and consume an access log on three brokers while one is killed; fails on loss or duplicates
	@bin/troupe demo

test: ## run every package's short tests: units, in-process clusters, the tutorial's commands and five seeds
	@$(MAKE) --no-print-directory --keep-going --jobs 2 test-packages test-simulation TEST_LONG=

test-long: ## run the root module's tests at full size, with real processes, a browser, planted bugs and earlier releases
	@$(MAKE) --no-print-directory --keep-going --jobs 2 test-packages test-simulation

check: test rest check-packages fuzz-briefly ## run both test tiers, linters, race detector, fuzzing, 100 seeds, compatibility, torture, upgrade and packages

nightly: build ## run the checks that CI omits, with new seeds (hours); select with PARTS=a,b and repeat with SEED=n
	@go build -o bin/ ./cmd/dev/nightly
	@bin/nightly $(if $(SEED),-seed '$(SEED)') '$(PARTS)'

sim: build ## run SEEDS=500 simulator seeds, a fifth of them with compaction, and a tenth again with real files
	bin/troupe-sim --seeds $(SEEDS)
	bin/troupe-sim --seeds $$(( ($(SEEDS) + 9) / 10 )) --disk real --compaction never

bench: ## run the Go benchmarks with allocation counts; BENCH=regexp selects them
	go test -run '^$$' -bench '$(BENCH)' -benchmem ./...

fmt: ## format the code
	gofmt -w actors cmd gateway membership partitions simulation wal

clean: ## remove bin/
	rm -rf bin

help-all: ## list the other checks and the benchmarks too
	@$(call HELP,18) $(MAKEFILE_LIST)

include $(addprefix .ci/,install.mk test.mk lint.mk simulator.mk brokers.mk interop.mk bench.mk)

# Only targets below bin/ are files.
.PHONY: $(shell sed -nE 's/^([a-z-]+):.*/\1/p' $(MAKEFILE_LIST))
