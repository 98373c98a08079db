apiVersion: v2
name: dengine
description: A DEngine cluster with mutual TLS, updates that replace one pod at a time, and automatic recovery from a lost volume
version: 0.9.0
appVersion: 0.9.0
# The preStop hook uses the sleep action, which requires Kubernetes 1.30, because the image has no shell.
kubeVersion: ">=1.30.0-0"
