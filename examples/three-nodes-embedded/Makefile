# Runs three instances of an application, each with an embedded node. Run `make help` to list the targets.

APP := bin/Release/net11.0/three-nodes-embedded
STAMP := bin/.built
SOURCES := $(shell find . $(addprefix ../../,core storage transport) \
	-type d \( -name bin -o -name obj \) -prune -o -type f \( -name '*.cs' -o -name '*.csproj' \) -print)

.DEFAULT_GOAL := help
.PHONY: build start-cluster start-node1 start-node2 start-node3 start-haproxy clean clean-log-db help

build: $(STAMP) ## builds the application if needed

$(STAMP): $(SOURCES)
	@echo "Building the application ..."
	@dotnet build -c Release --nologo -v quiet -p:RunAnalyzers=false
	@touch $@

start-cluster: build ## runs three instances in the foreground; Ctrl+C stops all three
	@exec ./cluster.sh $(APP)

start-node1 start-node2 start-node3: start-node%: build ## runs one instance in the foreground
	@exec $(APP) --port 808$* --health-port 1000$* --config-path config/n$*

start-haproxy: ## runs HAProxy on port 8080 in the foreground
	@PATH="$$PATH:/usr/sbin" exec haproxy -db -f haproxy.cfg

clean: clean-log-db ## removes build output, logs and data
	rm -rf bin obj

clean-log-db: ## removes logs and data
	rm -rf logs db

help: ## shows this help
	@awk -F ':.*## ' '/^[a-z0-9 -]+:.*## / { printf "  make %-42s %s\n", $$1, $$2 }' Makefile
