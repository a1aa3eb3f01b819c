# labmesh: what a person types. `make` alone lists the targets.

SHELL       := bash
.SHELLFLAGS := -eu -o pipefail -c
.DEFAULT_GOAL := help
MAKEFLAGS   += --no-builtin-rules

GO        ?= go
BIN       ?= bin/labmesh
PREFIX    ?= /usr/local
FUZZTIME  ?= 30s
BENCH     ?= .
BENCHTIME ?= 1s

# Packages tested at the same time, and the longest that one of them may take.
TEST_PARALLEL ?= 2
TEST_TIMEOUT  ?= 20m
LONGEST       := ./lab ./runner ./node/nodetest # begin first, so that nothing waits for them alone at the end

# These start no goroutines (architecture_test.go sees to that), and would compute for many minutes under the race detector.
SERIAL := ./api ./junit ./report ./scheduler ./scheduler/policy ./state ./stats ./suite ./sweep

STATICCHECK_VERSION := v0.7.0
GOLANGCI_VERSION    := v2.12.2
GOVULNCHECK_VERSION := v1.9.0

# The headers of go-nvml call functions that they mark as deprecated.
CGO_CFLAGS ?= -O2 -g -Wno-deprecated-declarations
export CGO_CFLAGS

# The version of a build: the last tag and what came after it, or the commit
# alone; nothing outside git. There go must not look for a commit either.
VERSION := $(shell git describe --tags --always --dirty 2>/dev/null)
ifeq ($(VERSION),)
export GOFLAGS := $(shell $(GO) env GOFLAGS) -buildvcs=false
endif
LDFLAGS := -X main.release=$(VERSION)

# Go compiles everything once with -trimpath and once without, so tests take it as the build does.
VETFLAGS  ?= -trimpath
TESTFLAGS := -trimpath -count=1 -vet=off -ldflags='-s -w'

# What `make chaos` does; e.g. CHAOS="-bench LeaderKilled -chaos.kills 300", or CHAOS="-run Whatever -bench XXX -chaos.seed 42".
CHAOS ?= -bench . -chaos.long

# Seeds that make sim runs, and the first of them.
SEEDS ?= 2000
FIRST ?= 1

.PHONY: help build install uninstall packages test-packages fmt vet check needs test test-all test-newest test-gpu test-browser pictures test-python test-workflows short race serial sim fuzz bench bench-browser bench-engine chaos demo lab clean

help: ## list the targets
	@awk -F ':.*## ' '/^[a-z-]+:.*## / { printf "  make %-13s %s\n", $$1, $$2 }' $(firstword $(MAKEFILE_LIST))

build: ## build bin/labmesh
	$(GO) build -trimpath -ldflags '$(LDFLAGS)' -o $(BIN) ./cmd/labmesh
	@cp $(BIN) $(BIN).copy && mv $(BIN).copy $(BIN) # as it was linked, Linux keeps it in huge pages, and a node seems to take 25 MB more

# Under sudo it installs what was built: root has neither your Go nor its caches.
install: $(if $(and $(SUDO_USER),$(wildcard $(BIN))),,build) ## install labmesh, completions and the manual in PREFIX (/usr/local), below DESTDIR
	umask 022 && mkdir -p "$(DESTDIR)$(PREFIX)/bin"
	install -m 755 $(BIN) "$(DESTDIR)$(PREFIX)/bin/labmesh"
	packaging/share "$(DESTDIR)$(PREFIX)/bin/labmesh" "$(DESTDIR)$(PREFIX)/share"

uninstall: ## remove what make install has installed
	rm -rf "$(DESTDIR)$(PREFIX)"/{bin/labmesh,share/{labmesh,doc/labmesh,bash-completion/completions/labmesh,zsh/site-functions/_labmesh,fish/vendor_completions.d/labmesh.fish}}

packages: ## .deb, .rpm, archives, SBOMs and checksums in dist; ARCHS and WORKERS choose (docs/install.md)
	@scripts/needs packages
	packaging/build dist

test-packages: packages ## install, run, upgrade and remove the packages on fresh systems; takes root
	@scripts/needs test-packages
	packaging/test dist

fmt: # each version of gofmt aligns a little otherwise: that of go.mod counts
	@unformatted=$$(gofmt -l .) ours=go$$(sed -nE 's/^go ([0-9]+\.[0-9]+).*/\1/p' go.mod); \
	if [ -z "$$unformatted" ]; then exit; fi; \
	case $$($(GO) env GOVERSION) in \
	"$$ours".*) echo "gofmt -w these:"; echo "$$unformatted"; exit 1 ;; \
	*) echo "this gofmt would change these, but that of $$ours counts:" $$unformatted ;; \
	esac

vet:
	$(GO) vet $(VETFLAGS) ./...

check: fmt vet ## gofmt and go vet, and staticcheck, golangci-lint, govulncheck, ruff and mypy where they are installed
	@scripts/check-with staticcheck   honnef.co/go/tools/cmd/staticcheck@$(STATICCHECK_VERSION) ./...
	@scripts/check-with golangci-lint github.com/golangci/golangci-lint/v2/cmd/golangci-lint@$(GOLANGCI_VERSION) run ./...
	@scripts/check-with govulncheck   golang.org/x/vuln/cmd/govulncheck@$(GOVULNCHECK_VERSION) ./...
	@if command -v ruff >/dev/null; then ruff check --no-cache runner/suite/plugin && ruff check --no-cache --config runner/suite/plugin/ruff.toml worker/environment/built.py; else echo "ruff is not installed: skipped" >&2; fi
	@if command -v mypy >/dev/null; then mypy --cache-dir=/dev/null --ignore-missing-imports runner/suite/plugin worker/environment/built.py; else echo "mypy is not installed: skipped" >&2; fi

test-workflows: ## the jobs in examples/ci against the schemas of their build servers
	@scripts/check-workflows

needs:
	@scripts/needs

test: needs fmt vet test-python short ## every package, whole meshes and real processes, a sample of each kind: about 20 minutes on two cores

short: # its tests of real processes mostly wait: four at a time
	@$(GO) build testing os/exec encoding/json # for the Go suites that tests run, which should not wait for it
	scripts/gotest -short $(TESTFLAGS) -p $(TEST_PARALLEL) -parallel 4 -timeout $(TEST_TIMEOUT) $(LONGEST) ./...

test-all: export LABMESH_TEST_TORCH = 1
test-all: VETFLAGS = -race # looks at what the tests compile anyway
test-all: needs fmt vet test-python race serial sim chaos test-browser ## all tests whole: under the race detector, with PyTorch, 2,000 meshes in virtual time, broken machines and lines, in a browser

test-newest: ## the packages that run tests, ask git or read JSON, with new versions of Go, Python, pytest, Node and git (scripts/test-newest)
	scripts/test-newest -short $(TESTFLAGS) -p $(TEST_PARALLEL) -parallel 4 -timeout $(TEST_TIMEOUT) \
		./runner/... ./content/pack ./cmd/labmesh/detect ./api ./node/httpapi ./state ./taskconfig ./taskfile

test-gpu: build ## what only a machine with an NVIDIA GPU can show, with figures; says why where it skips
	scripts/test-gpu $(BIN)

test-browser: export LABMESH_TEST_BROWSER = 1
test-browser: ## the dashboard in Chromium, against meshes of real processes, and the types of its source
	@scripts/needs browser
	@scripts/check-web
	scripts/gotest $(TESTFLAGS) -timeout $(TEST_TIMEOUT) ./web/browser

bench-browser: export LABMESH_TEST_BROWSER = 1
bench-browser: ## the figures of the dashboard in Chromium; BENCH=regexp chooses
	@scripts/needs browser
	$(GO) test -trimpath -run '^$$' -bench '$(BENCH)' -benchtime 1x -timeout 30m ./web/browser

pictures: export LABMESH_TEST_BROWSER = 1
pictures: ## the pictures of the manual, from a mesh that works, in docs/pictures
	@scripts/needs browser
	@mkdir -p docs/pictures
	$(GO) test -trimpath -count=1 ./web/browser -run Pictures -pictures "$(CURDIR)/docs/pictures"

test-python: ## the tests of the Python package (clients/python)
	@scripts/test-python

race: export GORACE ?= atexit_sleep_ms=0# tests start their own program as children, and each would wait a second
race: ## go test -race on every package in which goroutines may meet
	scripts/gotest -race -count=1 -vet=off -ldflags='-s -w' -p $(TEST_PARALLEL) -timeout $(TEST_TIMEOUT) $(LONGEST) \
		$$($(GO) list ./... | sed 's|^github.com/labmesh/labmesh/*|./|' | grep -vxF $(SERIAL:%=-e %))

serial: ## the other packages, whole
	scripts/gotest $(TESTFLAGS) -p $(TEST_PARALLEL) -timeout $(TEST_TIMEOUT) $(SERIAL)

sim: ## SEEDS (2000) meshes in virtual time through random work and faults (docs/reliability.md)
	scripts/gotest ./node $(TESTFLAGS) -run 'TestSim$$' -seeds $(SEEDS) -first $(FIRST) -timeout 1h

fuzz: ## every fuzz target, each for FUZZTIME (30s)
	@scripts/each-fuzz $(FUZZTIME)

bench: ## the benchmarks, but for those of make chaos and make bench-browser; BENCH=regexp chooses, BENCHTIME says how long
	@scripts/needs
	$(GO) test -trimpath -run '^$$' -bench '$(BENCH)' -benchtime $(BENCHTIME) -benchmem -p 1 -timeout 30m \
		$$(grep -rl --include='*_test.go' '^func Benchmark' . | xargs -n1 dirname | sort -u | grep -vx -e ./chaos -e ./web/browser)

bench-engine: ## the built-in engine against ONNX Runtime (fetched with npm) and PyTorch (if a Python has it)
	@scripts/bench-engine

chaos: sim ## break machines and lines under meshes of real processes, best as root; CHAOS=flags chooses (docs/reliability.md)
	@scripts/needs
	scripts/gotest $(TESTFLAGS) -benchtime 1x -timeout 10h ./chaos/ $(CHAOS)

demo: build ## three nodes on this machine, real work, the leader killed in the middle; exits 1 if anything is lost
	$(BIN) lab --chaos

lab: build ## the same three nodes, left running until Ctrl-C
	$(BIN) lab --stay

clean: ## remove what was built
	rm -rf bin dist
	find . -name '*.test' -o -name '*.prof' | xargs -r rm -f
