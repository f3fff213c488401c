# Real Kafka clients and tools, and the recorded behaviour of other programs.

INTEROP = bin/interop/interop -scenarios '$(SCENARIOS)' -clients '$(CLIENTS)'
RECORD ?= -record

interop: build ## test real Kafka clients through kills, restarts, overload, topic changes, compaction, transactions and queues, and update COMPATIBILITY.md; select with SCENARIOS=a,b and CLIENTS=a,b
	@$(MAKE) --no-print-directory -C cmd/dev/interop clients applications
	$(INTEROP) $(RECORD)

interop-kafka: ## run the interop suite against Apache Kafka and record the results that Troupe must match
	@$(MAKE) --no-print-directory -C cmd/dev/interop clients applications kafka
	$(INTEROP) $(RECORD) -system kafka

interop-racks: ## test that Java and librdkafka consumers read from their own rack while its broker is killed, paused and cut off
interop-connect: ## test that a distributed Kafka Connect worker restarts while one of three brokers is down
interop-quotas: ## set quotas with kafka-configs, and check that Java and librdkafka get them
interop-tiered: ## test that real clients read a tiered topic through an outage of the object store; needs SeaweedFS
interop-schemas: ## test Confluent's Python, JavaScript and Go serializers while each broker is killed in turn
interop-oidc: ## test Java, librdkafka and franz-go with a real OpenID provider, through token expiry, a key rotation and an outage

# The targets of cmd/dev/interop/Makefile that each scenario needs.
NEEDS_racks   := clients
NEEDS_connect := connect
NEEDS_quotas  := clients tools
NEEDS_tiered  := clients tools
NEEDS_schemas := programs serdes
NEEDS_oidc    := oidc

$(addprefix interop-,racks connect quotas tiered schemas oidc): interop-%: build
	@$(MAKE) --no-print-directory -C cmd/dev/interop $(NEEDS_$*)
	bin/interop/interop -scenarios $*

console-oidc: ## log in to the console through a real OpenID provider, in a browser
	@$(MAKE) --no-print-directory -C cmd/dev/interop provider
	go test -count=1 -vet=off -v ./cmd/troupe -run '^TestSingleSignOnInABrowser$$' -args -oidc-provider '$(CURDIR)/bin/interop/oidc/provider.mjs'

interop-briefly: build
	@$(MAKE) --no-print-directory -C cmd/dev/interop clients franz-tests streams
	bin/interop/interop -scenarios kill,grow,retention,compacted -clients java3,java4-consumer,librdkafka,librdkafka-consumer,franz-go
	bin/interop/interop -scenarios transactions -clients java4-consumer,sarama,franz-go
	bin/interop/interop -scenarios moves,idle-compacted,idle-aborted,idle-restored,idle-repaired -clients java4,librdkafka,kafka-python,kafkajs,kafka-go
	bin/interop/interop -scenarios undelete-as,undelete-replace -clients java4,librdkafka
	bin/interop/interop -scenarios share-franz-single,share-kills,streams-group

interop-keys: build ## run the tests of Python's eventsourcing over HTTP, and Kafka's producers on topics with an index by key
	@$(MAKE) --no-print-directory -C cmd/dev/interop programs ../../../bin/interop/python/installed
	bin/interop/interop -scenarios keys-eventsourcing,keys-producers

PYTHON_BIN = $(CURDIR)/bin/interop/python/bin
PYTHON_CONFIG = $(CURDIR)/cmd/dev/interop/clients/python/pyproject.toml

serve-example: build ## lint the Python example, and check that troupe-sim serve catches its bug and passes its fix
	@$(MAKE) --no-print-directory -C cmd/dev/interop ../../../bin/interop/python/installed
	'$(PYTHON_BIN)/ruff' check --no-cache --config '$(PYTHON_CONFIG)' simulation/examples/python
	'$(PYTHON_BIN)/ruff' format --no-cache --config '$(PYTHON_CONFIG)' --check simulation/examples/python
	'$(PYTHON_BIN)/mypy' --strict --cache-dir bin/interop/python/mypy-cache simulation/examples/python
	simulation/examples/python/check.sh '$(CURDIR)/bin/troupe-sim' '$(PYTHON_BIN)/python'

first-programs: ## run the programs and tests of CLIENTS.md and QUEUES.md in docs/guides as printed; needs the default ports of troupe dev
	@$(MAKE) --no-print-directory -C cmd/dev/interop ../../../bin/interop/python/installed
	rm -rf bin/first-programs
	go test -count=1 -vet=off -v ./cmd/troupe -run '^TestFirstPrograms$$' -args -first-programs '$(CURDIR)/bin/first-programs'
	cd bin/first-programs/Python && '$(PYTHON_BIN)/ruff' check --isolated *.py && '$(PYTHON_BIN)/mypy' --strict hello.py remind.py

console-avro: ## produce the access log through Confluent's Avro serializer, and filter it in a browser before and after a restore
	@$(MAKE) --no-print-directory -C cmd/dev/interop ../../../bin/interop/python/installed
	go test -count=1 -vet=off -v ./cmd/troupe -run '^TestAvroAccessLogInABrowser$$' -args -confluent-python '$(PYTHON_BIN)/python'

interop-check: staticcheck
	$(call lint-module,cmd/dev/interop)
	go -C cmd/dev/interop test -count=1 -vet=off ./...
	@$(MAKE) --no-print-directory -C cmd/dev/interop check
	'$(PYTHON_BIN)/ruff' check --no-cache --config '$(PYTHON_CONFIG)' --ignore ANN \
	  cmd/dev/peers/internal/rehearsal/rehearsal_shop.py gateway/schema/testdata/generated
	'$(PYTHON_BIN)/ruff' check --no-cache --config '$(PYTHON_CONFIG)' cmd/dev/peers/internal/scheduled cmd/dev/peers/internal/httpapi

verify-kafka: build peers ## run Kafka's VerifiableProducer for MINUTES=1 while brokers are killed; check for loss, duplicates and order
	bin/peers verify --minutes $(or $(MINUTES),1)

verify-java: peers ## call every method of Java's admin client, consumers and producer on Troupe and on Kafka, and compare the results
	bin/peers --beside-kafka go test -count=1 ./gateway/kafka/answers -run TestJavaClients -args -kafka KAFKA -jars JARS

verify-logins: build peers ## test every authentication mechanism with Kafka's Java tools, kcat and confluent-kafka, and run Kafka Streams; skips unavailable clients
	bin/peers logins

verify-migration: build peers ## migrate from Kafka under load while processes are killed, and compare both sides; select with STAGES=records,streams,streams-group,verify, or fail over too with STAGES=drill
	bin/peers rehearse $(if $(STAGES),--stages $(STAGES))

kafka-answers: peers ## record Apache Kafka's responses to the requests in gateway/kafka/answers, which tests compare with Troupe's
	bin/peers --beside-kafka go test -count=1 ./gateway/kafka/answers -run TestAnswers -args -record KAFKA
	bin/peers --beside-kafka --kafka-brokers 3 go test -count=1 ./gateway/kafka/answers -run TestOutage -args -record KAFKA -kill PID

avro-verdicts: ## record the verdicts of Apache Avro's Java checker on generated schema pairs, which tests compare with Troupe's
	mvn -q -B -f gateway/schema/testdata/avro/pom.xml dependency:copy-dependencies -DoutputDirectory="$(CURDIR)/bin/avro"
	go test -count=1 ./gateway/schema -run '^TestAvroVerdictsEqualJava$$' -args -record "$(CURDIR)/bin/avro/*"
