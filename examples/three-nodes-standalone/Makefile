# A cluster of three nodes on this machine. `make help` lists what there is.

DENGINE := ../../dist/dengine
ROOT := $(MAKE) --no-print-directory -C ../..

# STORAGE=faster: log and state on FASTER (docs/operating/storage.md); without it as the files in config/ say. Data of the two are not mixed: make clean-log-db between.
# A log on FASTER knows no MemFirst, which the files ask for.
STORAGE_SETTINGS := $(if $(STORAGE),DENGINE__STORAGE__LOG=$(STORAGE) DENGINE__STORAGE__STATE_MACHINE=$(patsubst wal,memory,$(STORAGE)))
STORAGE_SETTINGS += $(if $(filter faster,$(STORAGE)),DENGINE__RAFT__PERSISTENCE__STRATEGY=DiskFirst)

# TLS=1: TLS with the certificates in certs/, which are made at the first start. TLS=mutual: clients need theirs too.
ifneq ($(filter-out 0,$(TLS)),)
export DENGINE__TLS__ENABLE_TLS := true
export DENGINE__TLS__ENABLE_MTLS := $(if $(filter mutual,$(TLS)),true,false)
export DENGINE__TLS__CERTIFICATE_AUTHORITY_ROOT_PATH := $(CURDIR)/certs/ca.pem
export DENGINE__TLS__SERVER_CERTIFICATE_PATH := $(CURDIR)/certs/node.pem
export DENGINE__TLS__SERVER_PRIVATE_KEY_PATH := $(CURDIR)/certs/node-key.pem
export DENGINE_CACERT := $(CURDIR)/certs/ca.pem
export DENGINE_CERT := $(CURDIR)/certs/client.pem
export DENGINE_KEY := $(CURDIR)/certs/client-key.pem
MAKE_CERTIFICATES := test -f certs/ca.pem || $(DENGINE) certs init certs >/dev/null
endif

.DEFAULT_GOAL := help
.PHONY: build start-cluster start-node1 start-node2 start-node3 join-node4 join-node5 promote clean clean-log-db help
.PHONY: perf-cluster console-cluster tokio-console-cluster

build: ## builds the server if it is missing or out of date; NATIVE=yes waits for the native file
	@$(ROOT) server NATIVE=$(or $(NATIVE),any)
	@$(MAKE_CERTIFICATES)

start-cluster: build ## three nodes in the foreground; Ctrl+C stops all three; TLS=1
	@$(STORAGE_SETTINGS) DENGINE=$(DENGINE) exec ./cluster.sh

start-node1 start-node2 start-node3: start-node%: build ## one node in the foreground
	@$(STORAGE_SETTINGS) exec $(DENGINE) start CONFIG_PATH=config/n$*

join-node4 join-node5: join-node%: build ## one more node in the foreground, which joins as a learner
	@$(STORAGE_SETTINGS) exec $(DENGINE) start CONFIG_PATH=config/n$*

promote: build ## nodes 4 and 5 become voters, in one change
	@$(DENGINE) promote 4 5

perf-cluster: ## records three nodes of its own under load, as speedscope files
	@$(ROOT) perf-cluster

console-cluster: build ## loop lag, queues, thread pool and GC of the three nodes; starts them unless they run
	@$(STORAGE_SETTINGS) DENGINE=$(DENGINE) exec ./console.sh

tokio-console-cluster: console-cluster

clean: ## removes what was built, logs and data
	@$(ROOT) clean

clean-log-db: ## removes logs, data and certificates
	rm -rf logs db certs

help: ## this list
	@awk -F ':.*## ' '/^[a-z0-9 -]+:.*## / { sub(/: (start|join)-node%/, "", $$1); printf "  make %-42s %s\n", $$1, $$2 }' Makefile
