# DEngine. `make help` lists the targets. Needs the .NET SDK and make, nothing else.

CONFIGURATION := Release
CLUSTER := examples/quick-start
LAST_RELEASE := 0.8.0
SEEDS ?= 1-1000
COVERAGE_SEEDS ?= 500
PROPERTY_SEEDS ?= 360
FLIPS ?= 1-5000
PACKAGES ?= artifacts/packages
PROFILE_SECONDS ?= 10
MINUTES ?= 30
FLAT_SECONDS ?= 600
KILL_SECONDS ?= 300
ETCD_SEEDS ?= 20
TORTURE_MINUTES ?= 30
SOAK_MINUTES ?= 30
FUZZ_MINUTES ?= 5

COMMA := ,
UNIT_PROJECTS := Core Storage.Faster Storage Interleaving Runtime Network

# Ignore these variables unless they are set on the command line, because their names are common in the environment.
$(foreach name,PROJECT TEST MODE RATE RUNS REPEAT TIER LANE,$(if $(filter environment,$(origin $(name))),$(eval $(name) :=)))
RUN_TESTS = $(if $(TEST),FILTER='FullyQualifiedName~$(TEST)$(if $(filter test-unit,$@),&Size!=Long)') ANALYZERS=$${ANALYZERS:-false} .ci/test.sh

RELEASE_CHECK = PROPERTY_SEEDS=$(PROPERTY_SEEDS) KILL_SECONDS=$(KILL_SECONDS) ETCD_SEEDS=$(ETCD_SEEDS) SOAK_MINUTES=$(SOAK_MINUTES) \
	TORTURE_MINUTES=$(TORTURE_MINUTES) FUZZ_MINUTES=$(FUZZ_MINUTES) .ci/release-check

export DOTNET_CLI_TELEMETRY_OPTOUT := 1
export DOTNET_NOLOGO := 1

# Where .ci/tools.sh puts the programs that it fetches.
export PATH := $(PATH):$(CURDIR)/artifacts/tools/usr/bin:$(CURDIR)/artifacts/tools/conda/bin

.DEFAULT_GOAL := build
# Two targets would compile the same libraries concurrently.
.NOTPARALLEL:
.PHONY: build server simulator dist packages docs demo test test-all test-unit release-check coverage tidy api format bench bench-etcd bench-distance bench-library bench-check bench-check-store bench-check-library bench-services bench-sqlite bench-sqlite-rates bench-sqlite-large bench-long-write bench-postgres bench-calls bench-archive bench-large bench-flat bench-tenants sweep sweep-coverage bit-flips search mutants torture limits soak fuzz clean help
.PHONY: start-cluster start-node1 start-node2 start-node3 join-node4 join-node5 promote clean-log-db perf-cluster console-cluster tokio-console-cluster

build: ## the server and the simulator: dist/dengine, dist/dengine-sim; NATIVE=no is quicker, and needs the runtime
	@.ci/build.sh server simulator

server simulator: ## builds only the server, or only the simulator
	@.ci/build.sh $@

dist: ## an archive of dengine that needs no .NET, and its checksum: artifacts/dist; PLATFORMS="linux-arm64 win-x64"
	@.ci/dist.sh $(PLATFORMS)

# Directory.Build.props has the settings, so that `dotnet pack` alone does the same.
packages: ## the NuGet packages, with their symbols: artifacts/packages
	@dotnet pack -o $(PACKAGES) --nologo -v quiet
	@echo "The packages are in $(PACKAGES)"

docs: ## the documentation site, with search and an API reference: artifacts/site
	@.ci/docs.sh

demo: ## three nodes in one process elect a leader, lose it and fail over
	@.ci/demo.sh

test: ## the first tier of tests; PROJECT=Core and TEST=part_of_a_name select from all tiers; REPEAT=20 repeats them next to a busy core
	@TIER=$(if $(PROJECT)$(TEST)$(FILTER),,first) $(RUN_TESTS) $(PROJECT)

test-all: ## the complete suite, which CI runs; PROJECT=, TEST= and REPEAT= as above
	@$(RUN_TESTS) $(PROJECT)

test-unit: ## the unit tests, which start no server process; PROJECT= and TEST= as above
	@$(RUN_TESTS) $(or $(PROJECT),$(UNIT_PROJECTS))

release-check: ## every test that CI leaves out; installs what they need, and a skip fails; PARTS="etcd store" runs only those
	@$(RELEASE_CHECK) $(PARTS)

coverage: ## the tests under coverlet, as one report: artifacts/coverage/index.html
	@rm -rf artifacts/coverage
	@dotnet tool restore >/dev/null
	@COVERAGE=$(CURDIR)/artifacts/coverage/raw .ci/test.sh; code=$$?; \
	dotnet reportgenerator -reports:'artifacts/coverage/raw/*/coverage.cobertura.xml' -targetdir:artifacts/coverage \
		-reporttypes:'Html;Cobertura;TextSummary' -title:DEngine -verbosity:Error || exit 1; \
	rm -rf artifacts/coverage/raw; \
	grep -E '^  (Line|Branch) coverage|^[A-Za-z].*%' artifacts/coverage/Summary.txt; \
	echo "The report is artifacts/coverage/index.html"; exit $$code

tidy: ## only Tidy's checks of purity, references, links, wording and the public API
	@.ci/test.sh tests/Tidy/DEngine.Tidy.csproj

api: ## rewrites docs/api from the compiled assemblies
	@DENGINE_REWRITE=1 .ci/test.sh tests/Tidy/DEngine.Tidy.csproj

# Code style and analyzer rules are build errors, so `dotnet format` need not load the solution, which takes minutes.
format: ## fixes the whitespace of the C# sources; CI runs this with FORMAT=--verify-no-changes
	@dotnet format whitespace --folder $(FORMAT) --include \
		$$(find * .ci -type d \( -name bin -o -name obj -o -name artifacts \) -prune -o -name '*.cs' -print)

# The journal is named after the seeds and the build, so that a sweep starts again after a change to the code.
sweep: simulator ## simulated runs under faults, on all cores; after Ctrl+C, the same command resumes; SEEDS=1-1000
	@dist/dengine-sim sweep --seeds $(SEEDS) --journal artifacts/sweeps/$(SEEDS)-$$(cat dist/DEngine.*.dll dist/dengine-sim.dll | cksum | cut -d ' ' -f 1).jsonl

sweep-coverage: ## the branches of core and storage that no simulated run takes: artifacts/sweep-coverage/untaken.txt; COVERAGE_SEEDS=500
	@.ci/sweep-coverage.sh $(COVERAGE_SEEDS)

bit-flips: simulator ## flips one bit of a data directory in each simulated run; FLIPS=1-5000; three minutes
	dist/dengine-sim flip-bits --seeds $(FLIPS)

search: ## checks the Raft paper's properties under random orders of events; RUNS=200000 SEED=1
	@DENGINE_SEARCH_RUNS=$(or $(RUNS),200000) DENGINE_SEARCH_SEED=$(SEED) dotnet test tests/Core.Tests -c $(CONFIGURATION) --nologo -p:RunAnalyzers=false \
		--filter RaftSearchTests --logger "console;verbosity=detailed"

mutants: ## injects known bugs, one at a time; tests/mutants/README.md lists those that a sweep finds; MUTANTS="--only C1 --seeds 500"
	@dotnet run --project tests/MutantRunner -c $(CONFIGURATION) -p:RunAnalyzers=false -- $(MUTANTS)

# The tests recognize a server that runs on the runtime by the files next to it, so resolve the link.
torture: server ## real processes under random faults, checked against an exact model, and a restore; MINUTES=30 SEED= RATE=300 MODE=disk-wal CHEAT=1
	@DENGINE_PROGRAM=$(CURDIR)/dist/$$(readlink dist/dengine || echo dengine) dotnet run --project tests/Server.Tests -c $(CONFIGURATION) -p:RunAnalyzers=false -- \
		torture artifacts/torture MINUTES=$(MINUTES) SEED=$(SEED) RATE=$(RATE) MODE=$(MODE) CHEAT=$(CHEAT)

limits: ## floods of connections and bytes against real nodes, at full size, with what they cost; a quarter of an hour
	@DENGINE_FULL_SIZE=1 dotnet test tests/Server.Tests -c $(CONFIGURATION) -p:RunAnalyzers=false --filter Tests.Limits --logger "console;verbosity=detailed"

soak: ## 1,000 operations a second and a kill -9 each minute: memory, file descriptors and disk usage must not grow; MINUTES=30
	@dotnet run --project tests/Server.Tests -c $(CONFIGURATION) -p:RunAnalyzers=false -- soak $(MINUTES)

fuzz: ## our parsers under AFL++ (Debian: afl++), which share the time; findings are in artifacts/fuzz; MINUTES=30 TARGET=
	@dotnet run --project tests/Server.Tests -c $(CONFIGURATION) -p:RunAnalyzers=false -- fuzz artifacts/fuzz $(MINUTES) $(TARGET)

bench: server ## load on three servers and on three embedded engines; then puts by persistence strategy
	@dotnet run --project bench -c $(CONFIGURATION) -p:RunAnalyzers=false -- cluster dist/dengine
	@dotnet run --project bench -c $(CONFIGURATION) -p:RunAnalyzers=false -- strategies

# Builds the release if one is given, and runs a benchmark command that compares with it: $(call beside_release,COMMAND,RELEASE)
beside_release = $(if $(2),releases=$$(.ci/build-released.sh --bench $(2)) &&) \
	dotnet run --project bench -c $(CONFIGURATION) -p:RunAnalyzers=false -- $(1) dist/dengine artifacts/bench $(if $(2),--release "$$releases/$(2)-bench")

bench-etcd: server ## three nodes compared with etcd, in interleaved runs: artifacts/bench/ratios.json and a page with plots; RELEASE=0.8.0 also compares with that release
	@$(call beside_release,etcd,$(RELEASE)) $(ETCD_BENCH)

bench-distance: server ## three nodes 10 ms apart compared with etcd, and a client 70 ms away; three minutes; DISTANCE="--cases follower"
	@$(call beside_release,distance,) $(DISTANCE)

# The release's libraries are not precompiled here, because the current ones are not either: $(call library_bench,RELEASE)
library_bench = $(if $(1),releases=$$(.ci/build-released.sh $(1)) &&) \
	dotnet run --project bench -c $(CONFIGURATION) -p:RunAnalyzers=false -- library artifacts/bench $(if $(1),--release "$$releases/$(1)")

bench-library: ## a custom state machine compared with dotNext, on loopback and 10 ms apart; RELEASE=0.8.0 also compares with that release; LIBRARY_BENCH="--cases 2000"
	@$(call library_bench,$(RELEASE)) $(LIBRARY_BENCH)

bench-check: bench-check-store bench-check-library ## fails if a figure is worse than that of the last release by more than 5% plus the noise

bench-check-store: server ## only the cases of bench-etcd in that check
	@$(call beside_release,etcd,$(LAST_RELEASE)) --cases check --etcd none --window 0.9 --warm-up 7 $(ETCD_BENCH)

bench-check-library: ## only the cases of bench-library in that check
	@$(call library_bench,$(LAST_RELEASE)) --cases check --systems today,release,twin $(LIBRARY_BENCH)

bench-services: ## a service's commands compared with puts, 100,000 timers, and a JsonStateMachine compared with the last release; four minutes
	@releases=$$(.ci/build-released.sh $(LAST_RELEASE)) && \
	dotnet run --project bench -c $(CONFIGURATION) -p:RunAnalyzers=false -- services "$$releases/$(LAST_RELEASE)"

bench-sqlite: bench-sqlite-rates bench-sqlite-large ## replicated SQLite: both of the following

DQLITE_SOURCE := $(wildcard /usr/share/gocode/src/github.com/canonical/go-dqlite)

bench-sqlite-rates: ## lookups and inserts, also through EF Core, compared with plain SQLite, and with dqlite if it is installed; RELEASE=0.8.0 also compares with that release
	@$(if $(DQLITE_SOURCE),GO111MODULE=off GOPATH=/usr/share/gocode CGO_LDFLAGS_ALLOW='-Wl$(COMMA)-z$(COMMA)now' \
		go build -tags libsqlite3 -o artifacts/bench/dqlite-node bench/Library/Nodes/dqlite.go)
	@$(call library_bench,$(RELEASE)) --cases sqlite,ef $(if $(DQLITE_SOURCE),--dqlite artifacts/bench/dqlite-node) $(LIBRARY_BENCH)

bench-sqlite-large: ## examples/sqlite with 1 GB of rows in heaps of 512 MiB, compared with that of the last release: bytes written, restart, insert rate and CPU; 30 GB of disk; SQLITE_MB=1000
	@dotnet build examples/sqlite -c $(CONFIGURATION) --nologo -v quiet -p:RunAnalyzers=false >/dev/null
	@releases=$$(.ci/build-released.sh --sqlite) && dotnet run --project bench -c $(CONFIGURATION) -p:RunAnalyzers=false -- \
		sqlite examples/sqlite/bin/$(CONFIGURATION)/net11.0/replicated-sqlite "$$releases/$(LAST_RELEASE)-sqlite/replicated-sqlite" $(or $(SQLITE_MB),1000)

bench-long-write: ## the slowest put, lost locks and elections while one statement deletes many indexed rows; DELETED_ROWS=1500000
	@dotnet run --project bench -c $(CONFIGURATION) -p:RunAnalyzers=false -- long-write $(or $(DELETED_ROWS),1500000)

bench-postgres: ## EF Core compared with PostgreSQL and two synchronous standbys, which it starts (Debian: postgresql); seven minutes; POSTGRES_BENCH="--rtt 2"
	@dotnet run --project bench -c $(CONFIGURATION) -p:RunAnalyzers=false -- postgres $(POSTGRES_BENCH)

bench-calls: ## a service's external calls: their rate, and the idle cost of 100,000 pending ones; three minutes
	@dotnet run --project bench -c $(CONFIGURATION) -p:RunAnalyzers=false -- calls

bench-archive: server ## a restore from a distant S3 compared with the last release, listings, and puts with an unencrypted and an encrypted archive; 6 GB of disk; ARCHIVE_BENCH="--hours 6"
	@releases=$$(.ci/build-released.sh $(LAST_RELEASE)) && \
	dotnet run --project bench -c $(CONFIGURATION) -p:RunAnalyzers=false -- archive dist/dengine --release "$$releases/$(LAST_RELEASE)" $(ARCHIVE_BENCH)
	@work=$$(mktemp -d) && trap 'rm -rf "$$work"' EXIT && mkdir "$$work/clear" "$$work/encrypted" && dist/dengine backup key "$$work/key" >/dev/null && \
	$(call beside_release,etcd,) --etcd none --cases memfirst-put-100,diskfirst-put-100,native-put-100 --with "archive=,backup.to=$$work/clear" \
		--with "encrypted=,backup.to=$$work/encrypted,backup.encryption_key_path=$$work/key" $(ETCD_BENCH) && \
	dotnet run --project bench -c $(CONFIGURATION) --no-build -- replay "$$work/clear"

bench-large: server ## 1 GB on one node compared with etcd: memory, disk and startup time; RELEASE=0.8.0; LARGE="--data-mb 4000 --heap-mib 384" or "--cluster"
	@$(call beside_release,large,$(RELEASE)) $(LARGE)

bench-flat: server ## puts at full speed over 20,000 keys; fails if the memory or disk usage of a node grows; FLAT_SECONDS=600
	@dotnet run --project bench -c $(CONFIGURATION) -p:RunAnalyzers=false -- flat dist/dengine $(FLAT_SECONDS)

bench-tenants: server ## a quiet tenant's p99 alone, and next to a flooding tenant that has quotas; under a minute
	@dotnet run --project bench -c $(CONFIGURATION) -p:RunAnalyzers=false -- tenants dist/dengine

# dotnet-trace samples only a server on the runtime.
perf-cluster: ## records three nodes under load: artifacts/profiles/*.speedscope.json; PROFILE_SECONDS=10
	@dotnet tool restore >/dev/null
	@dotnet build transport/Server -c $(CONFIGURATION) --nologo -v quiet -p:RunAnalyzers=false >/dev/null
	@dotnet run --project bench -c $(CONFIGURATION) -p:RunAnalyzers=false -- profile transport/Server/bin/$(CONFIGURATION)/net11.0/dengine artifacts/profiles $(PROFILE_SECONDS)

console-cluster: ## loop lag, queues, thread pool and GC of the three nodes; starts them if needed
tokio-console-cluster: console-cluster
start-cluster: ## three nodes with the default settings in the foreground; Ctrl+C stops all three; STORAGE=faster TLS=1
start-node1 start-node2 start-node3: ## one node in the foreground
join-node4 join-node5: ## one more node in the foreground, which joins as a learner
promote: ## nodes 4 and 5 become voters
clean-log-db: ## removes that cluster's logs and data

start-cluster start-node1 start-node2 start-node3 join-node4 join-node5 promote console-cluster clean-log-db:
	@$(MAKE) --no-print-directory -C $(CLUSTER) $@

clean: ## removes build output, and the examples' logs and data
	@$(MAKE) --no-print-directory -C $(CLUSTER) clean-log-db
	@$(MAKE) --no-print-directory -C examples/three-nodes-standalone clean-log-db
	@$(MAKE) --no-print-directory -C examples/single-node-expansion clean-log-db
	@$(MAKE) --no-print-directory -C examples/three-nodes-embedded clean-log-db
	rm -rf dist artifacts examples/web-farm/db examples/sqlite/db examples/box-office/db examples/box-office/bank examples/box-office/mail
	find . -type d \( -name bin -o -name obj -o -name TestResults \) -not -path './.git/*' -prune -exec rm -rf {} +

help: ## this list
	@awk -F ':.*## ' '/^[a-z0-9 -]+:.*## / { printf "  make %-42s %s\n", $$1, $$2 }' $(MAKEFILE_LIST)
