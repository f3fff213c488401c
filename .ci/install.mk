# Installation, and the checks of the packages and the Helm chart.

# The profile that guides the compiler for installed and packaged programs. A build with it compiles every package
# again, so tests and other builds do without it.
PROFILE := cmd/dev/packages/troupe.pgo

# Without Go, as under sudo, install takes what make optimized or else make build has left.
BUILT ?= $(if $(wildcard bin/optimized/troupe)$(shell command -v go),bin/optimized/troupe,bin/troupe)

# The packages that the simulator and applications' tests import.
LIBRARIES := actors gateway membership partitions simulation wal

BROKER_SOURCES := go.mod go.sum $(shell find actors cmd/internal cmd/troupe gateway membership partitions wal -name '*.go' ! -name '*_test.go')
SIM_SOURCES    := go.mod go.sum $(shell find $(LIBRARIES) cmd/troupe-sim cmd/internal -type f ! -name '*_test.go' ! -path '*/examples/*' ! -path '*/testdata/*')

# A binary is rebuilt only if a source is newer, so that after make, sudo make install needs neither Go nor git.
bin/troupe bin/optimized/troupe: $(BROKER_SOURCES)
bin/troupe-sim bin/optimized/troupe-sim: $(SIM_SOURCES)

bin/troupe bin/troupe-sim:
	go build -o $@ ./cmd/$(@F)
	@touch $@

bin/optimized/troupe bin/optimized/troupe-sim: $(PROFILE)
	go build -pgo $(PROFILE) -o $@ ./cmd/$(@F)
	@touch $@

optimized: bin/optimized/troupe bin/optimized/troupe-sim ## build what install installs, with profile-guided optimization, in bin/optimized

renew-profile: bin/troupe peers ## profile three brokers under several workloads for two minutes, and replace cmd/dev/packages/troupe.pgo
	rm -rf bin/profiles
	bin/peers kafka --tls --systems troupe --brokers 3 --rounds 1 --duration 1s --profile 10s --out bin/profiles \
	  --workloads single-6,latency-6,write-1k,write-lz4,single-500,write-500,follow-3-48
	bin/peers pgo bin/profiles/*.cpu.pprof > bin/profiles/merged
	mv bin/profiles/merged $(PROFILE)

# The simulator is installed too, unless BUILT names a broker binary that has none beside it.
BUILT_SIM := $(if $(filter bin/troupe bin/optimized/troupe,$(BUILT)),$(BUILT)-sim,$(wildcard $(BUILT)-sim))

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

install: $(BUILT) $(BUILT_SIM)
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

uninstall:
	rm -f $(foreach name,troupe troupe-sim,"$(BINARY)/$(name)" "$(BASH)/$(name)" "$(ZSH)/_$(name)" "$(FISH)/$(name).fish")
	rm -f "$(MANUAL)/troupe.1" "$(MANUAL)"/troupe-*.1
	rm -rf "$(SOURCE)"

CHART_TEST = TROUPE_PROGRAM="$(CURDIR)/bin/troupe" go test -count=1 -vet=off -timeout 30m ./cmd/dev/packages/charttest

check-kubernetes: bin/troupe ## install, upgrade and scale the Helm chart in a Kubernetes control plane on loopback; needs root and .ci/install nightly
	TROUPE_KUBERNETES=1 $(CHART_TEST) -v

# Checks this machine's packages with Debian's, rpm's and systemd's tools, installs them in a fresh Debian, and upgrades
# the last release's packages to them under load. Also evaluates the alerts over two weeks of metrics.
check-packages: check-deployment
	TROUPE_PACKAGES=1 go test -count=1 -timeout 30m ./cmd/dev/packages ./cmd/troupe/metrics

# Lints and renders the Helm chart, and runs Prometheus on a cluster.
check-deployment: bin/troupe
	$(CHART_TEST)
	TROUPE_PACKAGES=1 go test -count=1 -vet=off ./cmd/troupe -run TestPrometheusAlerts
