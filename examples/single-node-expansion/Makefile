# Expands a running single-node cluster to three nodes. Run `make help` to list the targets.

ROOT := $(MAKE) --no-print-directory -C ../..

.DEFAULT_GOAL := help
.PHONY: build start-node1 join-node2 join-node3 clean clean-log-db help

build: ## builds the server if it is missing or out of date; NATIVE=yes waits for the Native AOT build
	@$(ROOT) -s server NATIVE=$(or $(NATIVE),any)

start-node1 join-node2 join-node3: build ## runs one node in the foreground; run the same command to restart it
	@exec ../../dist/dengine start CONFIG_PATH=config/n$(lastword $(subst node, ,$@))

clean: ## removes build output, logs and data
	@$(ROOT) clean

clean-log-db: ## removes logs and data
	rm -rf logs db

help: ## shows this help
	@awk -F ':.*## ' '/^[a-z0-9 -]+:.*## / { printf "  make %-36s %s\n", $$1, $$2 }' Makefile
