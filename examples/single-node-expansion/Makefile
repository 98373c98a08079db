# One node that grows to three while it runs. `make help` lists what there is.

ROOT := $(MAKE) --no-print-directory -C ../..

.DEFAULT_GOAL := help
.PHONY: build start-node1 join-node2 join-node3 clean clean-log-db help

build: ## builds what is missing
	@$(ROOT) -s build

start-node1 join-node2 join-node3: build ## one node in the foreground; the same command starts it again
	@exec ../../dist/dengine start CONFIG_PATH=config/n$(lastword $(subst node, ,$@))

clean: ## removes what was built, logs and data
	@$(ROOT) clean

clean-log-db: ## removes logs and data
	rm -rf logs db

help: ## this list
	@awk -F ':.*## ' '/^[a-z0-9 -]+:.*## / { printf "  make %-36s %s\n", $$1, $$2 }' Makefile
