apiVersion: v2
name: dengine
description: A DEngine cluster with mutual TLS, which updates itself one pod at a time and replaces a lost volume
version: 0.7.0
appVersion: 0.7.0
# The pause before a stop is a sleep action, because the image has no shell.
kubeVersion: ">=1.30.0-0"
