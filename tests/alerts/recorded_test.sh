#!/usr/bin/env bash
# SPDX-License-Identifier: Apache-2.0
#
# go_test.sh sources this file before tests/go/alerts. It provides promtool and etcd's alert rules.

# shellcheck source=tests/alerts/find_promtool.sh
source tests/alerts/find_promtool.sh

# etcd's rules are part of its Go module.
go -C "$work" mod download -json go.etcd.io/etcd/v3@v3.7.1 >"$work/module.json"
mixin=$(sed -n 's/.*"Dir": "\(.*\)".*/\1/p' "$work/module.json")/contrib/mixin
ETCD_ALERTS="$work/etcd_alerts.json"
run_jsonnet -e "(import '$mixin/mixin.libsonnet').prometheusAlerts" >"$ETCD_ALERTS"
export ETCD_ALERTS PROMTOOL=$promtool
