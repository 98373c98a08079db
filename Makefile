# DEngine. `make help` lists what there is. Needs the .NET SDK and make, nothing else.

CONFIGURATION := Release
EXAMPLE := examples/three-nodes-standalone
NATIVE ?= auto
STAMP := dist/.built-$(NATIVE)
SEEDS ?= 1-1000
PROPERTY_SEEDS ?= 360
FLIPS ?= 1-5000
ROUNDS ?= 20
KILL_ALL ?= 4
OPERATIONS ?= 1000
FAULTS ?= kill,stop,swap,copy,rollback
MODES ?= disk-wal,mem-wal,disk-faster,mem-faster
HISTORY ?= artifacts/rounds.jsonl
PACKAGES ?= artifacts/packages
PROFILE_SECONDS ?= 10
MINUTES ?= 30
FLAT_SECONDS ?= 600
KILL_SECONDS ?= 300
ETCD_SEEDS ?= 20
SOAK_MINUTES ?= 30
FUZZ_MINUTES ?= 5

# Everything that an executable is made of; a change of any of it builds anew.
SOURCES := $(shell find core storage transport simulation \
	-type d \( -name bin -o -name obj \) -prune -o -type f \( -name '*.cs' -o -name '*.csproj' -o -path '*/Page/*' \) -print 2>/dev/null) \
	Directory.Build.props Directory.Build.targets Directory.Packages.props global.json

export DOTNET_CLI_TELEMETRY_OPTOUT := 1
export DOTNET_NOLOGO := 1

# Where .ci/tools.sh puts the programs that it fetches.
export PATH := $(PATH):$(CURDIR)/artifacts/tools/usr/bin:$(CURDIR)/artifacts/tools/conda/bin

.DEFAULT_GOAL := build
.PHONY: build dist packages test release-check test-long test-store test-etcd test-kubernetes test-update test-platforms coverage tidy api format bench bench-etcd bench-large bench-flat bench-snapshot bench-join bench-restart sweep bit-flips corpus mutants rounds limits soak fuzz clean help
.PHONY: start-cluster start-node1 start-node2 start-node3 join-node4 join-node5 promote clean-log-db perf-cluster console-cluster tokio-console-cluster

build: $(STAMP) ## the server and the simulator: dist/dengine, dist/dengine-sim; NATIVE=no is quicker, and needs the runtime

$(STAMP): $(SOURCES) .ci/build.sh
	@NATIVE=$(NATIVE) ANALYZERS=$(ANALYZERS) .ci/build.sh
	@touch $@

dist: ## an archive of dengine that needs no .NET, and its checksum: artifacts/dist; PLATFORMS="linux-arm64 win-x64"
	@.ci/dist.sh $(PLATFORMS)

# Built apart, so that no path of this machine is in them. Of the analyzers, the one that guards the released API stays on.
packages: ## the NuGet packages, with their symbols: artifacts/packages
	@dotnet pack DEngine.sln -c $(CONFIGURATION) -o $(PACKAGES) --artifacts-path artifacts/build --nologo -v quiet \
		-p:EnableNETAnalyzers=false -p:EnforceCodeStyleInBuild=false -p:ContinuousIntegrationBuild=true
	@echo "The packages are in $(PACKAGES)"

test: ## the tests; the last line is the total
	@.ci/test.sh

release-check: ## every test that CI leaves out; installs what they need, and a skip fails; PARTS="etcd store" runs only those
	@PROPERTY_SEEDS=$(PROPERTY_SEEDS) KILL_SECONDS=$(KILL_SECONDS) ETCD_SEEDS=$(ETCD_SEEDS) SOAK_MINUTES=$(SOAK_MINUTES) FUZZ_MINUTES=$(FUZZ_MINUTES) \
		.ci/release-check $(PARTS)

test-long: build ## the long tests of real processes; then core, storage, simulator and engine at full size; PROPERTY_SEEDS=360
	@FILTER='Size=Long&FullyQualifiedName!~Tests.Etcd.Clients&FullyQualifiedName!~Tests.Etcd.Differential&FullyQualifiedName!~Tests.Kubernetes.' DENGINE_PROGRAM=$(CURDIR)/dist/dengine .ci/test.sh tests/Server.Tests/DEngine.Server.Tests.csproj
	@FILTER='Size=Long|Size!=Long' DENGINE_FULL_SIZE=1 DENGINE_SEEDS=$(PROPERTY_SEEDS) .ci/test.sh $(wildcard $(patsubst %,tests/%.Tests/*.csproj,Core Storage Storage.Faster Simulation Hosting))
	@TRIMMED=1 .ci/test-packages.sh
	@.ci/test-extensions.sh
	@.ci/test-released-binary.sh
	@$(MAKE) --no-print-directory mutants MUTANTS="--only C1,C2,D1a,D10,O3,RI1 --seeds 50"

test-store: build ## leases, watches and transactions on real nodes that are killed and frozen; KILL_SECONDS=300
	@DENGINE_KILL_SECONDS=$(KILL_SECONDS) DENGINE_FULL_SIZE=1 DENGINE_PROGRAM=$(CURDIR)/dist/dengine \
		dotnet test tests/Server.Tests -c $(CONFIGURATION) -p:RunAnalyzers=false --filter Tests.Situations --logger "console;verbosity=detailed"

test-etcd: build ## random requests beside a real etcd; etcdctl, client libraries and Patroni across kills; ETCD_SEEDS=20
	@[ -d artifacts/npm/node_modules/etcd3 ] || npm install --prefix artifacts/npm --ignore-scripts --silent etcd3@1.1.2 \
		|| echo "npm cannot install etcd3: its test is skipped."
	@DENGINE_ETCD_SEEDS=$(ETCD_SEEDS) NODE_PATH=$(CURDIR)/artifacts/npm/node_modules DENGINE_PROGRAM=$(CURDIR)/dist/dengine \
		dotnet test tests/Server.Tests -c $(CONFIGURATION) -p:RunAnalyzers=false --filter Tests.Etcd --logger "console;verbosity=detailed"

test-kubernetes: ## a real kube-apiserver and controller manager on three nodes with mutual TLS, and a move from etcd and back; installs them
	@.ci/release-check kubernetes

test-update: ## updates real clusters of each release, which it builds from the history, and runs programs compiled for them
	@.ci/release-check update

test-platforms: ## storage and a cluster through kills: the build for Windows under Wine, and that for arm64 under qemu; installs them
	@.ci/release-check platforms

coverage: ## the tests under coverlet, as one report: artifacts/coverage/index.html
	@rm -rf artifacts/coverage
	@dotnet tool restore >/dev/null
	@COVERAGE=$(CURDIR)/artifacts/coverage/raw .ci/test.sh; code=$$?; \
	dotnet reportgenerator -reports:'artifacts/coverage/raw/*/coverage.cobertura.xml' -targetdir:artifacts/coverage \
		-reporttypes:'Html;Cobertura;TextSummary' -title:DEngine -verbosity:Error || exit 1; \
	rm -rf artifacts/coverage/raw; \
	grep -E '^  (Line|Branch) coverage|^[A-Za-z].*%' artifacts/coverage/Summary.txt; \
	echo "The report is artifacts/coverage/index.html"; exit $$code

tidy: ## the tests of purity, references, links and the public API alone
	@.ci/test.sh tests/Tidy/DEngine.Tidy.csproj

api: ## rewrites docs/api from what is compiled
	@DENGINE_REWRITE=1 .ci/test.sh tests/Tidy/DEngine.Tidy.csproj

format: ## puts the sources into the house's format
	dotnet format DEngine.sln

sweep: build ## simulated runs under faults; SEEDS=1-1000
	dist/dengine-sim sweep --seeds $(SEEDS)

bit-flips: build ## single bits of a data directory turn over, one in each simulated run; FLIPS=1-5000; three minutes
	dist/dengine-sim flip-bits --seeds $(FLIPS)

corpus: build ## the seeds that the tests replay, chosen anew: tests/corpus/seeds.txt; ten minutes
	dist/dengine-sim sweep --seeds 1-3000 --corpus tests/corpus/seeds.txt

mutants: ## puts known bugs in, one at a time; tests/mutants/README.md says which a sweep finds; MUTANTS="--only C1 --seeds 500"
	@dotnet run --project tests/MutantRunner -c $(CONFIGURATION) -p:RunAnalyzers=false -- $(MUTANTS)

rounds: ## real nodes are killed and stopped under load, judged; ROUNDS=20 OPERATIONS=1000 VICTIMS=2 KILL_ALL=4 FAULTS= MODES= SEED= HISTORY=
	@mkdir -p $(dir $(HISTORY))
	@DENGINE_ROUNDS=$(ROUNDS) DENGINE_KILL_ALL=$(KILL_ALL) DENGINE_VICTIMS=$(VICTIMS) DENGINE_SEED=$(SEED) DENGINE_HISTORY=$(HISTORY) \
		DENGINE_OPERATIONS=$(OPERATIONS) DENGINE_FAULTS=$(FAULTS) DENGINE_MODES=$(MODES) \
		dotnet run --project tests/Server.Tests -c $(CONFIGURATION) -p:RunAnalyzers=false

limits: ## floods of connections and bytes against real nodes, at full size, with what they cost; a quarter of an hour
	@DENGINE_FULL_SIZE=1 dotnet test tests/Server.Tests -c $(CONFIGURATION) -p:RunAnalyzers=false --filter Tests.Limits --logger "console;verbosity=detailed"

soak: ## 1,000 operations a second and a kill -9 each minute: nothing lost or stale, nothing grows; MINUTES=30
	@dotnet run --project tests/Server.Tests -c $(CONFIGURATION) -p:RunAnalyzers=false -- soak $(MINUTES)

fuzz: ## our parsers under AFL++ (Debian: afl++), which share the time; findings are in artifacts/fuzz; MINUTES=30 TARGET=
	@dotnet run --project tests/Server.Tests -c $(CONFIGURATION) -p:RunAnalyzers=false -- fuzz artifacts/fuzz $(MINUTES) $(TARGET)

bench: build ## load on three servers and on three embedded engines; then puts by persistence strategy
	@dotnet run --project bench -c $(CONFIGURATION) -p:RunAnalyzers=false -- cluster dist/dengine
	@dotnet run --project bench -c $(CONFIGURATION) -p:RunAnalyzers=false -- strategies

bench-etcd: build ## three nodes beside three of etcd, by turns: artifacts/bench/ratios.json and a page with plots; RELEASE=0.3.0: beside that release
	@$(if $(RELEASE),releases=$$(.ci/build-released.sh --bench $(RELEASE)) &&) \
	dotnet run --project bench -c $(CONFIGURATION) -p:RunAnalyzers=false -- etcd dist/dengine artifacts/bench \
		$(if $(RELEASE),--release "$$releases/$(RELEASE)-bench") $(ETCD_BENCH)

bench-large: build ## 1 GB on one node: memory, disk, start; LARGE="--data-mb 4000 --heap-mib 384", "--etcd etcd" or "--cluster"
	@dotnet run --project bench -c $(CONFIGURATION) -p:RunAnalyzers=false -- large dist/dengine artifacts/bench $(LARGE)

bench-flat: build ## puts at full speed over 20,000 keys; fails if memory or disk of a node grows; FLAT_SECONDS=600
	@dotnet run --project bench -c $(CONFIGURATION) -p:RunAnalyzers=false -- flat dist/dengine $(FLAT_SECONDS)

bench-snapshot: build ## writers while 1 GiB is saved and installed; 10 GB of memory, 10 of disk; SNAPSHOT="--keys 400000 --seconds 10"
	@dotnet run --project bench -c $(CONFIGURATION) -p:RunAnalyzers=false -- snapshot dist/dengine $(SNAPSHOT)

bench-join: build ## writers while a fourth node joins and fetches 1 GiB; JOIN="--keys 400000 --seconds 10"
	@dotnet run --project bench -c $(CONFIGURATION) -p:RunAnalyzers=false -- join dist/dengine $(JOIN)

bench-restart: build ## how long nodes take to serve again with 1,000,000 entries behind their snapshot; a minute or two
	@dotnet run --project bench -c $(CONFIGURATION) -p:RunAnalyzers=false -- restart dist/dengine

# dotnet-trace samples only a server on the runtime.
perf-cluster: ## records three nodes under load: artifacts/profiles/*.speedscope.json; PROFILE_SECONDS=10
	@dotnet tool restore >/dev/null
	@dotnet build transport/Server -c $(CONFIGURATION) --nologo -v quiet -p:RunAnalyzers=false >/dev/null
	@dotnet run --project bench -c $(CONFIGURATION) -p:RunAnalyzers=false -- profile transport/Server/bin/$(CONFIGURATION)/net10.0/dengine artifacts/profiles $(PROFILE_SECONDS)

console-cluster: build ## loop lag, queues, thread pool and GC of the three nodes; starts them unless they run
tokio-console-cluster: console-cluster
start-cluster: build ## three nodes in the foreground; Ctrl+C stops all three; STORAGE=faster TLS=1
start-node1 start-node2 start-node3: build ## one node in the foreground
join-node4 join-node5: build ## one more node in the foreground, which joins as a learner
promote: build ## nodes 4 and 5 become voters
clean-log-db: ## removes the example's logs and data

start-cluster start-node1 start-node2 start-node3 join-node4 join-node5 promote console-cluster clean-log-db:
	@$(MAKE) --no-print-directory -C $(EXAMPLE) $@

clean: ## removes what was built, and the example's logs and data
	@if [ -f $(EXAMPLE)/Makefile ]; then $(MAKE) --no-print-directory -C $(EXAMPLE) clean-log-db; fi
	@$(MAKE) --no-print-directory -C examples/single-node-expansion clean-log-db
	@$(MAKE) --no-print-directory -C examples/three-nodes-embedded clean-log-db
	rm -rf dist artifacts examples/web-farm/db
	find . -type d \( -name bin -o -name obj -o -name TestResults \) -not -path './.git/*' -prune -exec rm -rf {} +

help: ## this list
	@awk -F ':.*## ' '/^[a-z0-9 -]+:.*## / { printf "  make %-42s %s\n", $$1, $$2 }' $(MAKEFILE_LIST)
