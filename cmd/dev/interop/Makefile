# Installs the clients, Kafka, its applications and the linters at pinned versions into bin/interop,
# for the interop targets of the top-level Makefile. Needs Go, Java 25, Maven, Node.js 26, and the Python
# of .python-version with venv. lz4, and the confluent-kafka that Quix Streams accepts, have no build for a later one.

KAFKA        := 4.4.0
JAVA_CLIENTS := 3.9.2 4.4.0
OLD_STREAMS  := 4.2.1
FLINK        := 2.2.1
FLINK_KAFKA  := 5.0.0-2.2

BIN := ../../../bin/interop
# Copies the jars of a rule's first prerequisite, a POM, to the directory of its target.
MVN = mvn -q -B -f $< dependency:copy-dependencies -DincludeScope=runtime -DoutputDirectory=$(abspath $(@D))

.PHONY: clients applications franz-tests quix serdes oidc provider kafka programs check
.DELETE_ON_ERROR:

clients: programs $(BIN)/python/installed $(BIN)/node/client.mjs $(JAVA_CLIENTS:%=$(BIN)/java-%/Client.class)
clients: $(BIN)/java-$(KAFKA)/ShareWorker.class

applications: $(BIN)/tools-$(KAFKA)/LineSource.class $(BIN)/flink-$(FLINK)/FlinkCopy.class
applications: streams franz-tests quix serdes oidc

.PHONY: streams
streams: $(BIN)/streams-$(KAFKA)/Visits.class $(BIN)/streams-$(OLD_STREAMS)/Visits.class $(BIN)/smoke-$(KAFKA)/installed

.PHONY: producers
producers: $(BIN)/python/installed $(BIN)/java-$(KAFKA)/Client.class

.PHONY: tools
tools: $(BIN)/tools-$(KAFKA)/installed

.PHONY: connect
connect: programs $(BIN)/tools-$(KAFKA)/LineSource.class

franz-tests: $(BIN)/kgo.test

quix: $(BIN)/quix/installed

# Confluent's serializers. The Go ones need a C compiler.
serdes: $(BIN)/python/installed $(BIN)/serdes/installed
	cp clients/serdes/node/serdes.mjs $(BIN)/serdes
	go build -C clients/serdes/golang -o $(abspath $(BIN))/serdes/ .

oidc: programs provider $(BIN)/python/installed $(BIN)/oauth-$(KAFKA)/Client.class

provider: $(BIN)/oidc/installed
	cp clients/oidc/provider.mjs $(BIN)/oidc

kafka: $(BIN)/kafka-$(KAFKA)/installed

programs:
	go build -o $(BIN)/ . ./clients/golang

# The clients' linters and type checkers. The Java client is compiled with -Xlint:all -Werror.
check: clients quix
	cd clients/python && ../../$(BIN)/python/bin/ruff check --no-cache --config pyproject.toml . ../quix
	cd clients/python && ../../$(BIN)/python/bin/ruff format --no-cache --config pyproject.toml --check . ../quix
	cd clients/python && ../../$(BIN)/python/bin/mypy --cache-dir ../../$(BIN)/python/mypy-cache .
	cd clients/python && ../../$(BIN)/python/bin/mypy --cache-dir ../../$(BIN)/quix/mypy-cache \
		--python-executable ../../$(BIN)/quix/bin/python ../quix
	cp clients/serdes/node/serdes.mjs clients/oidc/provider.mjs $(BIN)/node
	cd $(BIN)/node && npm run --silent lint

$(BIN)/python/installed $(BIN)/quix/installed: $(BIN)/%/installed: clients/%/requirements.txt
	python$(file < .python-version) -m venv --clear $(@D)
	$(@D)/bin/pip install --quiet --disable-pip-version-check -r $<
	@touch $@

$(BIN)/node/installed: clients/node/package.json
$(BIN)/serdes/installed: clients/serdes/node/package.json
$(BIN)/oidc/installed: clients/oidc/package.json
$(BIN)/node/installed $(BIN)/serdes/installed $(BIN)/oidc/installed:
	@mkdir -p $(@D)
	cp $< $(@D)
	cd $(@D) && npm install --no-package-lock --ignore-scripts --no-audit --no-fund --loglevel error
	@touch $@

# Node.js looks for packages next to the importing file, so the sources are copied there.
$(BIN)/node/client.mjs: $(wildcard clients/node/*.mjs) $(BIN)/node/installed
	cp clients/node/*.mjs $(@D)

.PRECIOUS: $(BIN)/java-%/installed
$(BIN)/java-%/installed: clients/java/pom.xml
	rm -rf $(@D)
	$(MVN) -Dkafka.artifact=kafka-clients -Dkafka.version=$*
	@touch $@

$(BIN)/java-%/Client.class: clients/java/Client.java $(BIN)/java-%/installed
	javac -Xlint:all -Werror -cp '$(@D)/*' -d $(@D) $<

$(BIN)/java-$(KAFKA)/ShareWorker.class: clients/java/ShareWorker.java $(BIN)/java-$(KAFKA)/installed
	javac -Xlint:all -Werror -cp '$(@D)/*' -d $(@D) $<

$(BIN)/oauth-$(KAFKA)/installed: clients/java/oauth.pom.xml
	rm -rf $(@D)
	$(MVN) -Dkafka.version=$(KAFKA)
	@touch $@

$(BIN)/oauth-$(KAFKA)/Client.class: clients/java/Client.java $(BIN)/oauth-$(KAFKA)/installed
	javac -Xlint:all -Werror -cp '$(@D)/*' -d $(@D) $<

$(BIN)/kafka-%/installed: clients/java/pom.xml
	rm -rf $(@D)
	$(MVN) -Dkafka.artifact=kafka_2.13 -Dkafka.version=$*
	@touch $@

# kafka-tools depends on Connect's runtime, so one directory serves both.
$(BIN)/tools-$(KAFKA)/installed: clients/java/pom.xml
	rm -rf $(@D)
	$(MVN) -Dkafka.artifact=kafka-tools -Dkafka.version=$(KAFKA)
	@touch $@

.PRECIOUS: $(BIN)/streams-%/installed
$(BIN)/streams-%/installed: clients/java/pom.xml
	rm -rf $(@D)
	$(MVN) -Dkafka.artifact=kafka-streams -Dkafka.version=$*
	@touch $@

# -path: the manifests of some jars name optional jars that are absent.
$(BIN)/tools-$(KAFKA)/LineSource.class: clients/java/LineSource.java $(BIN)/tools-$(KAFKA)/installed
	@mkdir -p $(@D)/META-INF/services
	echo LineSource > $(@D)/META-INF/services/org.apache.kafka.connect.source.SourceConnector
	javac -Xlint:all,-path -Werror -proc:none -cp '$(@D)/*' -d $(@D) $<

$(BIN)/streams-%/Visits.class: clients/java/Visits.java $(BIN)/streams-%/installed
	javac -Xlint:all -Werror -cp '$(@D)/*' -d $(@D) $<

$(BIN)/smoke-$(KAFKA)/installed: clients/java/smoke.pom.xml
	rm -rf $(@D)
	$(MVN) -Dkafka.version=$(KAFKA)
	@touch $@

$(BIN)/flink-$(FLINK)/installed: clients/java/flink.pom.xml
	rm -rf $(@D)
	$(MVN) -Dflink.version=$(FLINK) -Dconnector.version=$(FLINK_KAFKA)
	@touch $@

$(BIN)/flink-$(FLINK)/FlinkCopy.class: clients/java/FlinkCopy.java $(BIN)/flink-$(FLINK)/installed
	javac -Xlint:all,-path -Werror -proc:none -cp '$(@D)/*' -d $(@D) $<

# franz-go's own tests, compiled from the module cache.
$(BIN)/kgo.test: go.mod
	go test -c -o $@ github.com/twmb/franz-go/pkg/kgo
