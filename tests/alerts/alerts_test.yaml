# SPDX-License-Identifier: Apache-2.0
#
# Input for `promtool test rules`: series of metrics, and the alerts that they must raise.
rule_files:
  - alerts.yaml

evaluation_interval: 1m

tests:
  # One of three members is down and another one has no leader.
  - interval: 1m
    input_series:
      - series: up{job="datum", instance="n1"}
        values: 1x30
      - series: up{job="datum", instance="n2"}
        values: 1x30
      - series: up{job="datum", instance="n3"}
        values: 0x30
      - series: etcd_server_has_leader{job="datum", instance="n1"}
        values: 1x30
      - series: etcd_server_has_leader{job="datum", instance="n2"}
        values: 0x30
    alert_rule_test:
      - eval_time: 10m
        alertname: DatumMemberDown
        exp_alerts:
          - exp_labels: {job: datum, instance: n3, severity: warning}
            exp_annotations: {summary: "n3 does not answer."}
      - eval_time: 10m
        alertname: DatumQuorumLost
        exp_alerts: []
      - eval_time: 10m
        alertname: DatumNoLeader
        exp_alerts:
          - exp_labels: {job: datum, instance: n2, severity: critical}
            exp_annotations: {summary: "n2 knows no leader."}

  # Neither another cluster nor read replicas count for a quorum.
  - interval: 1m
    input_series:
      - series: up{job="datum", namespace="a", service="voters", instance="n1"}
        values: 0x30
      - series: up{job="datum", namespace="b", service="voters", instance="n1"}
        values: 1x30
      - series: up{job="datum", namespace="b", service="readers", instance="r1", member_role="reader"}
        values: 0x30
    alert_rule_test:
      - eval_time: 10m
        alertname: DatumQuorumLost
        exp_alerts:
          - exp_labels: {job: datum, namespace: a, service: voters, severity: critical}
            exp_annotations: {summary: "Only 0 members answer. That is no quorum, so writes fail."}

  # Two of four members are no quorum.
  - interval: 1m
    input_series:
      - series: up{job="datum", instance="n1"}
        values: 1x30
      - series: up{job="datum", instance="n2"}
        values: 1x30
      - series: up{job="datum", instance="n3"}
        values: 0x30
      - series: up{job="datum", instance="n4"}
        values: 0x30
    alert_rule_test:
      - eval_time: 10m
        alertname: DatumQuorumLost
        exp_alerts:
          - exp_labels: {job: datum, severity: critical}
            exp_annotations:
              summary: "Only 2 members answer. That is no quorum, so writes fail."

  # One Put in ten fails. Clients that cancel a watch are no failures.
  - interval: 1m
    input_series:
      - series: >-
          grpc_server_handled_total{job="datum", grpc_service="etcdserverpb.KV", grpc_method="Put",
          grpc_code="OK"}
        values: 0+90x30
      - series: >-
          grpc_server_handled_total{job="datum", grpc_service="etcdserverpb.KV", grpc_method="Put",
          grpc_code="Unavailable"}
        values: 0+10x30
      - series: >-
          grpc_server_handled_total{job="datum", grpc_service="etcdserverpb.Watch",
          grpc_method="Watch", grpc_code="Canceled"}
        values: 0+10x30
    alert_rule_test:
      - eval_time: 20m
        alertname: DatumRequestsFail
        exp_alerts:
          - exp_labels:
              {job: datum, grpc_service: etcdserverpb.KV, grpc_method: Put, severity: critical}
            exp_annotations: {summary: "10% of Put requests fail."}

  # The disk is slow, commits are delayed, and the quota is nearly used.
  - interval: 1m
    input_series:
      - series: etcd_disk_wal_fsync_duration_seconds_bucket{job="datum", instance="n1", le="0.512"}
        values: 0x30
      - series: etcd_disk_wal_fsync_duration_seconds_bucket{job="datum", instance="n1", le="1.024"}
        values: 0+60x30
      - series: etcd_disk_wal_fsync_duration_seconds_bucket{job="datum", instance="n1", le="+Inf"}
        values: 0+60x30
      - series: datum_commit_wait{job="datum", instance="n1", reason="own_disk"}
        values: 1x30
      - series: datum_commit_wait{job="datum", instance="n1", reason="learner_lags"}
        values: 1x30
      - series: etcd_mvcc_db_total_size_in_bytes{job="datum", instance="n1"}
        values: 95x30
      - series: etcd_server_quota_backend_bytes{job="datum", instance="n1"}
        values: 100x30
    alert_rule_test:
      - eval_time: 20m
        alertname: DatumLogSyncSlow
        exp_alerts:
          - exp_labels: {job: datum, instance: n1, severity: warning}
            exp_annotations:
              summary: "The disk of n1 is slow: a sync takes 1.01888 s."
      - eval_time: 20m
        alertname: DatumCommitsDelayed
        exp_alerts:
          - exp_labels: {job: datum, instance: n1, reason: own_disk, severity: critical}
            exp_annotations: {summary: "Commits are delayed. Reason: own_disk."}
      - eval_time: 20m
        alertname: DatumQuotaNearlyUsed
        exp_alerts:
          - exp_labels: {job: datum, instance: n1, severity: warning}
            exp_annotations: {summary: "95% of the quota is used. See space.md."}

  # At time 0, the certificate of n1 expires in a day and that of n2 in a year.
  - interval: 1m
    input_series:
      - series: datum_certificate_expiry_seconds{job="datum", instance="n1"}
        values: 86400x10
      - series: datum_certificate_expiry_seconds{job="datum", instance="n2"}
        values: 31536000x10
    alert_rule_test:
      - eval_time: 0m
        alertname: DatumCertificateExpires
        exp_alerts:
          - exp_labels: {job: datum, instance: n1, severity: warning}
            exp_annotations: {summary: "A certificate of n1 expires in 1d 0h 0m 0s."}

  # A member refuses clients when 60 % of its descriptors are open. The alert must come before that.
  - interval: 1m
    input_series:
      - series: process_open_fds{job="datum", instance="n1"}
        values: 55x20
      - series: process_max_fds{job="datum", instance="n1"}
        values: 100x20
    alert_rule_test:
      - eval_time: 15m
        alertname: DatumDescriptorsNearlyUsed
        exp_alerts:
          - exp_labels: {job: datum, instance: n1, severity: warning}
            exp_annotations: {summary: "n1 will soon refuse new connections. Raise LimitNOFILE."}

  # The scrub of one member finds damage once. The alert outlasts the repair, and then ends.
  - interval: 1m
    input_series:
      - series: datum_scrub_damages_total{job="datum", instance="n1"}
        values: 0x10 1x80
      - series: datum_scrub_damages_total{job="datum", instance="n2"}
        values: 0x90
    alert_rule_test:
      - eval_time: 40m
        alertname: DatumDamageFound
        exp_alerts:
          - exp_labels: {job: datum, instance: n1, severity: warning}
            exp_annotations: {summary: "n1 has found a damaged file. Check its disk."}
      - eval_time: 80m
        alertname: DatumDamageFound
        exp_alerts: []

  # n1 makes a backup each hour. n2 stops after its first one. n3 has never made one.
  - interval: 1m
    input_series:
      - series: datum_backup_last_success_seconds{job="datum", instance="n1"}
        values: 60x59 3660x59 7260x59
      - series: datum_backup_last_success_seconds{job="datum", instance="n2"}
        values: 1200x179
      - series: datum_backup_last_success_seconds{job="datum", instance="n3"}
        values: 0x179
      - series: datum_backup_interval_seconds{job="datum", instance="n1"}
        values: 3600x179
      - series: datum_backup_interval_seconds{job="datum", instance="n2"}
        values: 3600x179
      - series: datum_backup_interval_seconds{job="datum", instance="n3"}
        values: 3600x179
    alert_rule_test:
      - eval_time: 150m
        alertname: DatumBackupOld
        exp_alerts:
          - exp_labels: {job: datum, instance: n3, severity: warning}
            exp_annotations: {summary: "n3 has no recent backup. Look for `backup failed` in its log."}
      - eval_time: 170m
        alertname: DatumBackupOld
        exp_alerts:
          - exp_labels: {job: datum, instance: n2, severity: warning}
            exp_annotations: {summary: "n2 has no recent backup. Look for `backup failed` in its log."}
          - exp_labels: {job: datum, instance: n3, severity: warning}
            exp_annotations: {summary: "n3 has no recent backup. Look for `backup failed` in its log."}

  - name: an archive that has never passed a verification
    interval: 1m
    input_series:
      - series: datum_archive_verified_at_seconds{job="datum", instance="n1"}
        values: 0x600
      - series: datum_archive_verified_at_seconds{job="datum", instance="n2"}
        values: 0+60x600
      - series: datum_archive_verify_interval_seconds{job="datum", instance="n1"}
        values: 3600x600
      - series: datum_archive_verify_interval_seconds{job="datum", instance="n2"}
        values: 3600x600
    alert_rule_test:
      - eval_time: 9h
        alertname: DatumArchiveNotVerified
        exp_alerts:
          - exp_labels: {job: datum, instance: n1, severity: warning}
            exp_annotations: {summary: "The archive of n1 has not passed its last verifications."}

  - name: applications that stay behind
    interval: 1m
    input_series:
      - series: datum_applications{job="datum", instance="n1", state="refusing"}
        values: 2x20
      - series: datum_applications{job="datum", instance="n1", state="lagging"}
        values: 0x10 5x3 0x6
      - series: datum_applications{job="datum", instance="n1", state="needs_restart"}
        values: 1x20
    alert_rule_test:
      - eval_time: 14m
        alertname: DatumApplicationsBehind
        exp_alerts:
          - exp_labels: {job: datum, instance: n1, state: refusing, severity: warning}
            exp_annotations: {summary: "2 applications on n1 are refusing. Run `datumctl applications`."}

  - name: a Pending pod has no target
    interval: 1m
    input_series:
      - series: up{job="datum", instance="n1"}
        values: 1x90
      - series: up{job="datum", instance="n2"}
        values: 1x90
      - series: up{job="datum", instance="n3"}
        values: 1x8 stale
      - series: etcd_network_active_peers{job="datum", instance="n1", Remote="b"}
        values: 1x90
      - series: etcd_network_active_peers{job="datum", instance="n1", Remote="c"}
        values: 1x8 0x81
      - series: etcd_network_active_peers{job="datum", instance="n2", Remote="c"}
        values: 1x8 0x81
      - series: up{job="datum", service="readers", member_role="reader"}
        values: 1x90
      - series: etcd_network_active_peers{job="datum", service="readers", member_role="reader", instance="r1", Remote="c"}
        values: 1x8 0x81
    alert_rule_test:
      - eval_time: 15m
        alertname: DatumMemberMissing
        exp_alerts:
          - exp_labels: {job: datum, Remote: c, severity: warning}
            exp_annotations:
              summary: "No voter reaches member c. See `datumctl member list`, and look for a Pending pod."
      - eval_time: 90m
        alertname: DatumMemberMissing
        exp_alerts:
          - exp_labels: {job: datum, Remote: c, severity: warning}
            exp_annotations:
              summary: "No voter reaches member c. See `datumctl member list`, and look for a Pending pod."
      - eval_time: 15m
        alertname: DatumClusterGone
        exp_alerts: []

  - name: a member with a target gets only one alert
    interval: 1m
    input_series:
      - series: up{job="datum", instance="n1"}
        values: 1x20
      - series: up{job="datum", instance="n3"}
        values: 0x20
      - series: etcd_network_active_peers{job="datum", instance="n1", Remote="c"}
        values: 0x20
    alert_rule_test:
      - eval_time: 15m
        alertname: DatumMemberMissing
        exp_alerts: []

  - name: two of three voters have no target, and another cluster is one voter with two read replicas
    interval: 1m
    input_series:
      - series: up{job="datum", service="a", instance="n1"}
        values: 1x20
      - series: etcd_server_has_leader{job="datum", service="a", instance="n1"}
        values: 0x20
      - series: etcd_network_known_peers{job="datum", service="a", instance="n1", Remote="b"}
        values: 1x20
      - series: etcd_network_known_peers{job="datum", service="a", instance="n1", Remote="c"}
        values: 1x20
      - series: up{job="datum", service="b", instance="n1"}
        values: 1x20
      - series: etcd_server_has_leader{job="datum", service="b", instance="n1"}
        values: 1x20
      - series: etcd_network_known_peers{job="datum", service="b", instance="n1", Remote="b"}
        values: 1x20
      - series: etcd_network_known_peers{job="datum", service="b", instance="n1", Remote="c"}
        values: 1x20
    alert_rule_test:
      - eval_time: 5m
        alertname: DatumQuorumLost
        exp_alerts:
          - exp_labels: {job: datum, service: a, severity: critical}
            exp_annotations:
              summary: "Only 1 members answer. That is no quorum, so writes fail."

  - name: two of three voters without a leader are still a quorum
    interval: 1m
    input_series:
      - series: up{job="datum", service="a", instance="n1"}
        values: 1x20
      - series: etcd_server_has_leader{job="datum", service="a", instance="n1"}
        values: 0x20
      - series: etcd_network_known_peers{job="datum", service="a", instance="n1", Remote="b"}
        values: 1x20
      - series: etcd_network_known_peers{job="datum", service="a", instance="n1", Remote="c"}
        values: 1x20
      - series: up{job="datum", service="a", instance="n2"}
        values: 1x20
    alert_rule_test:
      - eval_time: 5m
        alertname: DatumQuorumLost
        exp_alerts: []

  - name: a cluster without pods, or after an uninstall
    interval: 1m
    input_series:
      - series: up{job="datum", namespace="a", instance="n1"}
        values: 1x8 stale
      - series: up{job="datum", namespace="a", instance="n2"}
        values: 1x8 stale
      - series: up{job="datum", namespace="b", instance="n1"}
        values: 1x70
    alert_rule_test:
      - eval_time: 15m
        alertname: DatumClusterGone
        exp_alerts:
          - exp_labels: {job: datum, namespace: a, severity: critical}
            exp_annotations:
              summary: "The cluster has no target left. This alert ends after an hour, even if none comes back."
      - eval_time: 65m
        alertname: DatumClusterGone
        exp_alerts:
          - exp_labels: {job: datum, namespace: a, severity: critical}
            exp_annotations:
              summary: "The cluster has no target left. This alert ends after an hour, even if none comes back."
      - eval_time: 70m
        alertname: DatumClusterGone
        exp_alerts: []

  - name: a standby that does not answer
    interval: 1m
    input_series:
      - series: up{job="datum-standby", instance="s1"}
        values: 1x8 0x81
      - series: up{job="datum", instance="n1"}
        values: 1x90
    alert_rule_test:
      - eval_time: 15m
        alertname: DatumStandbyDown
        exp_alerts:
          - exp_labels: {job: datum-standby, instance: s1, severity: warning}
            exp_annotations:
              summary: "The standby s1 does not answer."
      - eval_time: 90m
        alertname: DatumStandbyDown
        exp_alerts:
          - exp_labels: {job: datum-standby, instance: s1, severity: warning}
            exp_annotations:
              summary: "The standby s1 does not answer."

  - name: a standby without a pod, or after an uninstall
    interval: 1m
    input_series:
      - series: up{job="datum-standby", namespace="a", instance="n1"}
        values: 1x8 stale
      - series: up{job="datum", namespace="b", instance="n1"}
        values: 1x70
    alert_rule_test:
      - eval_time: 15m
        alertname: DatumStandbyDown
        exp_alerts:
          - exp_labels: {job: datum-standby, namespace: a, instance: n1, severity: warning}
            exp_annotations:
              summary: "The standby n1 does not answer."
      - eval_time: 70m
        alertname: DatumStandbyDown
        exp_alerts: []

  - name: a standby restarts, and is promoted later
    interval: 1m
    input_series:
      - series: up{job="datum-standby", instance="n1"}
        values: 1x3 0 stale _ 1x5 stale
      - series: up{job="datum", instance="n1"}
        values: _x14 1x16
    promql_expr_test:
      - expr: count_over_time(ALERTS{alertstate="firing"}[30m])
        eval_time: 30m
        exp_samples: []

  - name: a rolling restart in which each pod needs three minutes
    interval: 1m
    input_series:
      - series: up{job="datum", instance="n1"}
        values: 1x10 stale _ 0 1x16
      - series: up{job="datum", instance="n2"}
        values: 1x7 stale _ 0 1x19
      - series: up{job="datum", instance="n3"}
        values: 1x4 stale _ 0 1x22
      - series: etcd_network_active_peers{job="datum", instance="n1", Remote="b"}
        values: 1x7 0x2 stale _ _ 1x16
      - series: etcd_network_active_peers{job="datum", instance="n1", Remote="c"}
        values: 1x4 0x2 1x2 stale _ _ 1x16
      - series: etcd_network_active_peers{job="datum", instance="n2", Remote="a"}
        values: 1x7 stale _ _ 0x2 1x16
    promql_expr_test:
      - expr: count_over_time(ALERTS{alertstate="firing"}[30m])
        eval_time: 30m
        exp_samples: []

  - name: the only member restarts
    interval: 1m
    input_series:
      - series: up{job="datum", instance="n1"}
        values: 1x4 stale _ 0 1x22
    promql_expr_test:
      - expr: count_over_time(ALERTS{alertstate="firing"}[30m])
        eval_time: 30m
        exp_samples: []

  - name: a scale-down to one voter and no read replica
    interval: 1m
    input_series:
      - series: up{job="datum", instance="n1"}
        values: 1x30
      - series: up{job="datum", instance="n2"}
        values: 1x8 stale
      - series: up{job="datum", instance="n3"}
        values: 1x8 stale
      - series: up{job="datum", service="readers", member_role="reader"}
        values: 1x8 stale
      - series: etcd_server_has_leader{job="datum", instance="n1"}
        values: 1x30
      - series: etcd_network_known_peers{job="datum", instance="n1", Remote="b"}
        values: 1x8 stale
      - series: etcd_network_active_peers{job="datum", instance="n1", Remote="b"}
        values: 1x7 0 stale
    promql_expr_test:
      - expr: count_over_time(ALERTS{alertstate="firing"}[30m])
        eval_time: 30m
        exp_samples: []

  - name: the quota warns above 80 %
    interval: 1m
    input_series:
      - series: etcd_mvcc_db_total_size_in_bytes{job="datum", instance="n1"}
        values: 79x20 81x20
      - series: etcd_server_quota_backend_bytes{job="datum", instance="n1"}
        values: 100x41
    alert_rule_test:
      - eval_time: 20m
        alertname: DatumQuotaNearlyUsed
        exp_alerts: []
      - eval_time: 40m
        alertname: DatumQuotaNearlyUsed
        exp_alerts:
          - exp_labels: {job: datum, instance: n1, severity: warning}
            exp_annotations:
              summary: "81% of the quota is used. See space.md."

  - name: one member's disk is nearly full
    interval: 1m
    input_series:
      - series: datum_disk_nearly_full{job="datum", instance="n1"}
        values: 1x10 0x5
      - series: datum_disk_nearly_full{job="datum", instance="n2"}
        values: 0x16
    alert_rule_test:
      - eval_time: 5m
        alertname: DatumDiskNearlyFull
        exp_alerts:
          - exp_labels: {job: datum, instance: n1, severity: warning}
            exp_annotations:
              summary: "The disk of n1 has less room than --min-free-bytes. See space.md."
      - eval_time: 12m
        alertname: DatumDiskNearlyFull
        exp_alerts: []
