apiVersion: v2
name: datum
description: A replicated key-value store with etcd's v3 API
type: application
# `tools/dev package` writes the server's version here.
version: 0.0.0
appVersion: "0.0.0"
