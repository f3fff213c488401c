# Benchmarks of real brokers, alone and beside other systems.

NATS_SERVER := github.com/nats-io/nats-server/v2@v2.15.2
HEY         := github.com/rakyll/hey@v0.1.4
RESULTS     ?= bin/peers-results

bench-failover: build ## measure failover time after a leader is killed (20 times) or stopped gracefully
	bin/troupe bench failover

bench-open: ## measure startup time with 10 GB in 100 partitions, after a stop and after kill -9; data goes in IN=dir
bench-many: ## measure startup time and idle cost with 10,000 partitions; data goes in IN=dir
$(addprefix bench-,open many): bench-%: build
	bin/troupe bench $* $(if $(IN),--in $(IN))

# $(call go-benchmark,NAME,FLAGS)
go-benchmark = $(if $(IN),TMPDIR='$(abspath $(IN))') go test ./cmd/troupe -vet=off -timeout 0 -v -run '^$$' -bench '^Benchmark$1$$' -benchtime 1x $2

bench-quotas: ## measure a client that offers ten times its quota, and its neighbour's latency; data goes in IN=dir
	$(call go-benchmark,Quotas)

bench-schemas: ## measure lookups by ID among 10,000 schemas on one broker; data goes in IN=dir
	$(call go-benchmark,Schemas)

bench-backup: ## compare the throughput of a 10 GB backup with consuming the same data; data goes in IN=dir
	$(call go-benchmark,Backup,-backup-bytes 10000000000)

bench-degraded: bin/troupe bin/volume ## measure and check how slow brokers are demoted (35 minutes); select with ROWS=regexp, each lasts LENGTH=1m; needs root
	@$(MAKE) --silent -C cmd/dev/interop producers
	go test -C simulation/real -vet=off -timeout 0 -v -run '^TestDegraded$$/^($(or $(ROWS),.*))$$' \
	  -degraded '$(CURDIR)/bin' -length $(or $(LENGTH),1m) -baseline '$(abspath $(BASELINE))'

bench-capacity: bin/troupe bin/volume ## measure and check growth from 3 to 6 brokers, and rebuilds (6 minutes); select with ROWS=regexp, another broker with BROKER=path; needs root
	go test -C simulation/real -vet=off -timeout 0 -v -run '^TestCapacity$$/^($(or $(ROWS),.*))$$' \
	  -capacity '$(abspath $(or $(BROKER),bin/troupe))' -volume '$(CURDIR)/bin/volume'

peers:
	go -C cmd/dev/peers build -o "$(CURDIR)/bin/peers" .

figures: bin/optimized/troupe bin/volume peers ## measure the figures of README.md and SIZING.md, and write their tables (70 minutes); resumes, or select with PARTS=a,b; needs root, and Java 25 in PATH or in JDK=dir
	bin/peers figures --parts '$(PARTS)' --out $(RESULTS)/figures

bench-queues: ## compare share groups with Kafka, and measure memory with a backlog of ten million records; data goes in IN=dir, flags in ARGS=
bench-migrate: ## compare copying 10 GB from Kafka with MirrorMaker 2, and measure the lag of following; data goes in IN=dir, flags in ARGS=
bench-tiered: ## check tiered storage with 10 GB under faults, and measure cold reads and latency; needs SeaweedFS; data goes in IN=dir, flags in ARGS=
$(addprefix bench-,queues migrate tiered): bench-%: build peers
	bin/peers $* --out $(or $(IN),$(RESULTS)) $(ARGS)

bench-compact: build peers ## measure log compaction of 10 GB, and compare its speed with Kafka's log cleaner; data goes in IN=dir
	bin/peers compact --out $(or $(IN),$(RESULTS))

bench-transactions: build peers ## compare transactions per second with Kafka, and measure memory over a million transactions; data goes in IN=dir
	bin/peers transactions --out $(or $(IN),$(RESULTS))

bench-costs: ## check that common requests take as long beside 10,000 partitions as beside 100
bench-crowd: ## compare 10,000 connections that return after a restart with Kafka
$(addprefix bench-,costs crowd): bench-%: bin/troupe peers
	bin/peers $*

bench-streams: bin/troupe peers ## compare with Kafka how long Kafka Streams pauses when an instance joins and when its coordinator is killed (6 minutes); flags in ARGS=
	bin/peers streams --out $(RESULTS)/streams $(ARGS)

bench-startup: bin/troupe peers ## compare the time from a temporary broker's start to a group's first record with Kafka's
	bin/peers startup

bench-peers: build peers ## compare with Apache Kafka, using one client for both (90 minutes); results go in RESULTS=dir, flags in ARGS=
	bin/peers kafka --out $(RESULTS) $(ARGS)

bench-tls: bin/troupe peers ## run bench-peers with TLS; needs Java 25, in PATH or in JDK=dir
	bin/peers kafka --tls --out $(RESULTS)/tls $(ARGS)

bench-volume: bin/troupe bin/volume peers ## compare with the last release and Kafka on an emulated cloud volume; select with ROWS=a,b and FS=xfs, ext4 or local, flags in ARGS=; needs root
	bin/peers volume --rows $(or $(ROWS),all) --fs $(or $(FS),xfs) --out $(RESULTS)/volume-$(or $(FS),xfs) $(ARGS)

bench-sleep: bin/troupe peers ## compare idle partitions, downtime after faults and CPU per write with the last release and Kafka; select with ROWS=a,b, flags in ARGS=; needs iptables, and Java 25 for Kafka
	bin/peers idle --rows $(or $(ROWS),default) --out $(RESULTS)/idle $(ARGS)

install-nats = @test -x bin/nats-server || GOBIN=$(CURDIR)/bin go install $(NATS_SERVER) || echo "cannot install nats-server; continuing without it"

bench-scheduled: bin/troupe peers ## compare scheduled queues with NATS JetStream's message schedules (20 minutes); select with ROWS=a,b, flags in ARGS=
	$(install-nats)
	bin/peers scheduled --rows $(or $(ROWS),all) --out $(RESULTS)/scheduled $(ARGS)

bench-http: bin/troupe peers ## measure writes and event streams over HTTP, and check HTTP clients through kills (10 minutes); select with ROWS=a,b, flags in ARGS=
	@test '$(ROWS)' = kills || command -v hey >/dev/null || GOBIN=$(CURDIR)/bin/tools go install $(HEY)
	bin/peers http --rows $(or $(ROWS),all) --out $(RESULTS)/http $(ARGS)

bench-keys: bin/troupe peers ## measure and check reads and appends by key (6 minutes); select with ROWS=a,b, compare with BEFORE=path, flags in ARGS=
	$(install-nats)
	bin/peers keys --rows $(or $(ROWS),all) --before '$(BEFORE)' --out $(RESULTS)/keys $(ARGS)

bench-memory: bin/troupe peers ## check that a broker of 256 or 512 MiB stays within its memory under every load (15 minutes); select with ROWS=a,b, another broker with BROKER=path, flags in ARGS=
	bin/peers memory --troupe $(or $(BROKER),bin/troupe) --rows $(or $(ROWS),all) --out $(RESULTS)/memory $(ARGS)

bench-nats: build peers ## compare with NATS JetStream, and with Kafka for 500 connections, where available; results go in RESULTS=dir
	$(install-nats)
	bin/peers --out $(RESULTS)
	bin/peers small --out $(RESULTS)
