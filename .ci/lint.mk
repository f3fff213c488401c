# Linters, and the checks of the other Go modules.

STATICCHECK := honnef.co/go/tools/cmd/staticcheck@v0.8.2
AXE         := axe-core@4.14.2

# The linter and the console's accessibility checker are installed into bin/ at exact versions, so that all machines agree.
staticcheck:
	@GOBIN=$(CURDIR)/bin go install $(STATICCHECK)

tools: staticcheck
	@npm install --prefix bin --no-save --no-package-lock --ignore-scripts --no-audit --no-fund --silent $(AXE) || \
	  { echo "cannot install $(AXE), which the console's accessibility test needs"; test -z "$$TEST_STRICT"; }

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
check-modules: lint-modules test-modules

lint-modules: staticcheck sim-examples-lint
	$(call lint-module,cmd/dev/peers)
	$(call lint-module,cmd/dev/volume)

# Go caches results without regard to files outside a module, and the tests of cmd/dev/peers read the manual.
test-modules:
	go -C cmd/dev/peers test -vet=off -count=1 ./...
	go -C cmd/dev/volume test -vet=off ./...

# Without go mod tidy, which would download 200 modules that only the library's own tests need.
check-serializers: staticcheck
	go -C cmd/dev/interop/clients/serdes/golang vet ./...
	cd cmd/dev/interop/clients/serdes/golang && "$(CURDIR)/bin/staticcheck" ./...

# go vet also compiles the tests.
check-macos:
	GOOS=darwin GOARCH=arm64 go vet -trimpath ./...
	GOOS=darwin GOARCH=arm64 go build -trimpath -o /dev/null ./cmd/troupe
