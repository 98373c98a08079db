# The cluster of `make start-cluster` in the repository's root. It has the targets of the standalone example, and its own config/, db/, logs/ and certs/.
include ../three-nodes-standalone/Makefile
