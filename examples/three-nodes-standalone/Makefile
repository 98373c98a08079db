# Runs a local three-node cluster. Run `make help` to list the targets.

DENGINE := ../../dist/dengine
# ../quick-start includes this file, so the scripts may be in another directory than config/.
SCRIPTS := $(dir $(lastword $(MAKEFILE_LIST)))
ROOT := $(MAKE) --no-print-directory -C ../..

# STORAGE=faster stores the log and the state in FASTER (docs/operating/storage.md). Without it, the files in config/ select the storage.
# The data formats differ, so run `make clean-log-db` before you switch.
# The FASTER log does not support MemFirst, which those files specify, so it uses DiskFirst.
STORAGE_SETTINGS := $(if $(STORAGE),DENGINE__STORAGE__LOG=$(STORAGE) DENGINE__STORAGE__STATE_MACHINE=$(patsubst wal,memory,$(STORAGE)))
STORAGE_SETTINGS += $(if $(filter faster,$(STORAGE)),DENGINE__RAFT__PERSISTENCE__STRATEGY=DiskFirst)

# TLS=1 enables TLS with the certificates in certs/, which are created on first use. TLS=mutual also requires client certificates.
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

build: ## builds the server if it is missing or out of date; NATIVE=yes waits for the Native AOT build
	@$(ROOT) server NATIVE=$(or $(NATIVE),any)
	@$(MAKE_CERTIFICATES)

start-cluster: build ## runs three nodes in the foreground; Ctrl+C stops all three; TLS=1 enables TLS
	@$(STORAGE_SETTINGS) DENGINE=$(DENGINE) exec $(SCRIPTS)cluster.sh

start-node1 start-node2 start-node3: start-node%: build ## runs one node in the foreground
	@$(STORAGE_SETTINGS) exec $(DENGINE) start CONFIG_PATH=config/n$*

join-node4 join-node5: join-node%: build ## runs an additional node in the foreground, which joins as a learner
	@$(STORAGE_SETTINGS) exec $(DENGINE) start CONFIG_PATH=config/n$*

promote: build ## promotes nodes 4 and 5 to voters in one membership change
	@$(DENGINE) promote 4 5

perf-cluster: ## profiles a separate three-node cluster under load, and writes speedscope files
	@$(ROOT) perf-cluster

console-cluster: build ## shows loop lag, queues, thread pool and GC for the three nodes; starts them if needed
	@$(STORAGE_SETTINGS) DENGINE=$(DENGINE) exec $(SCRIPTS)console.sh

tokio-console-cluster: console-cluster

clean: ## removes build output, logs and data
	@$(ROOT) clean

clean-log-db: ## removes logs, data and certificates
	rm -rf logs db certs

help: ## shows this help
	@awk -F ':.*## ' '/^[a-z0-9 -]+:.*## / { sub(/: (start|join)-node%/, "", $$1); printf "  make %-42s %s\n", $$1, $$2 }' $(MAKEFILE_LIST)
