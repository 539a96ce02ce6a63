# SPDX-License-Identifier: Apache-2.0
#
# Alerts for Prometheus. Load them with `rule_files`. The job of Datum's members must be "datum",
# and that of a standby "datum-standby".
# The labels namespace and service tell clusters apart, and member_role="reader" marks a member that
# does not vote. All three are optional. The chart's ServiceMonitor sets them.
#
# The alerts that come with etcd work too: the metrics that they use have the same names here.
groups:
  - name: datum
    rules:
      - alert: DatumMemberDown
        expr: up{job="datum"} == 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} does not answer."
      # A Pending pod has no target, so only its peers can tell that it is down.
      - alert: DatumMemberMissing
        expr: >
          max by (job, namespace, service, Remote)
          (etcd_network_active_peers{job="datum", member_role!="reader"}) == 0
          unless on (job, namespace, service) up == 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "No voter reaches member {{ $labels.Remote }}. See `datumctl member list`, and look for a Pending pod."
      # An uninstall looks the same, so this alert ends after an hour.
      - alert: DatumClusterGone
        expr: >
          group by (job, namespace, service) (last_over_time(up{job="datum", member_role!="reader"}[1h]))
          unless on (job, namespace, service) up
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "The cluster has no target left. This alert ends after an hour, even if none comes back."
      # The second half is for members without a target. Peers include read replicas, so their
      # number counts only while there is no leader.
      - alert: DatumQuorumLost
        expr: >
          sum by (job, namespace, service) (up{job="datum", member_role!="reader"})
          <= count by (job, namespace, service) (up{job="datum", member_role!="reader"}) / 2
          or
          sum by (job, namespace, service) (up{job="datum", member_role!="reader"})
          <= (1 + max by (job, namespace, service)
          (count without (Remote) (etcd_network_known_peers{job="datum"}))) / 2
          and max by (job, namespace, service) (etcd_server_has_leader{job="datum"}) == 0
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "Only {{ $value }} members answer. That is no quorum, so writes fail."
      - alert: DatumNoLeader
        expr: etcd_server_has_leader{job="datum"} == 0 unless datum_standby_lag_seconds
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} knows no leader."
      - alert: DatumLeaderChanges
        expr: increase(etcd_server_leader_changes_seen_total{job="datum"}[15m]) > 3
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The leader changes often. The disks or the network may be slow."
      - alert: DatumCommitsDelayed
        expr: datum_commit_wait{job="datum", reason!~"learner_lags|no_leader"} == 1
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "Commits are delayed. Reason: {{ $labels.reason }}."
      - alert: DatumRequestsFail
        expr: >
          sum by (job, namespace, service, grpc_service, grpc_method)
          (rate(grpc_server_handled_total{job="datum",
          grpc_code=~"Unknown|ResourceExhausted|Internal|Unavailable|DataLoss|DeadlineExceeded"}[5m]))
          / sum by (job, namespace, service, grpc_service, grpc_method)
          (rate(grpc_server_handled_total{job="datum"}[5m])) > 0.05
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "{{ $value | humanizePercentage }} of {{ $labels.grpc_method }} requests fail."
      - alert: DatumLogSyncSlow
        expr: >
          histogram_quantile(0.99, sum by (job, namespace, instance, le)
          (rate(etcd_disk_wal_fsync_duration_seconds_bucket{job="datum"}[5m]))) > 0.5
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "The disk of {{ $labels.instance }} is slow: a sync takes {{ $value }} s."
      - alert: DatumPeerSlow
        expr: >
          histogram_quantile(0.99, sum by (job, namespace, instance, To, le)
          (rate(etcd_network_peer_round_trip_time_seconds_bucket{job="datum"}[10m]))) > 0.15
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "A ping from {{ $labels.instance }} to {{ $labels.To }} takes {{ $value }} s."
      - alert: DatumQuotaNearlyUsed
        expr: >
          etcd_mvcc_db_total_size_in_bytes{job="datum"}
          / etcd_server_quota_backend_bytes{job="datum"} > 0.8
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value | humanizePercentage }} of the quota is used. See space.md."
      - alert: DatumDiskNearlyFull
        expr: datum_disk_nearly_full{job=~"datum|datum-standby"} == 1
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "The disk of {{ $labels.instance }} has less room than --min-free-bytes. See space.md."
      - alert: DatumAlarmRaised
        expr: etcd_debugging_server_alarms{job="datum"} > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "The alarm {{ $labels.alarm_type }} is raised. See space.md."
      - alert: DatumMemberRepairs
        expr: datum_raft_abstaining{job="datum"} + datum_state_lost{job="datum"} > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has lost data, and has not got it from other members yet."
      - alert: DatumDamageFound
        expr: increase(datum_scrub_damages_total{job="datum"}[1h]) > 0
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has found a damaged file. Check its disk."
      - alert: DatumBackupOld
        expr: >
          time() - datum_backup_last_success_seconds{job="datum"}
          > 2 * datum_backup_interval_seconds{job="datum"}
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has no recent backup. Look for `backup failed` in its log."
      - alert: DatumArchiveBehind
        expr: datum_archive_lag_seconds{job="datum"} > 60
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "The archive lacks writes of {{ $labels.instance }}. See `datumctl archive status`."
      - alert: DatumArchiveFails
        expr: increase(datum_archive_failures_total{job="datum"}[5m]) > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} keeps failing to use its archive."
      - alert: DatumArchiveCannotRestore
        expr: datum_archive_recoverable_from_seconds{job="datum"} == 0
        for: 30m
        labels: {severity: critical}
        annotations:
          summary: "The archive of {{ $labels.instance }} has no full backup for its newest log."
      - alert: DatumArchiveGap
        expr: delta(datum_archive_gaps{job="datum"}[1h]) > 0
        labels: {severity: warning}
        annotations:
          summary: "The archive of {{ $labels.instance }} cannot restore some recent moments."
      - alert: DatumArchiveDamaged
        expr: datum_archive_damaged{job="datum"} == 1
        labels: {severity: warning}
        annotations:
          summary: "The archive of {{ $labels.instance }} has a bad object. See `datumctl archive status`."
      - alert: DatumArchiveNotVerified
        expr: time() - datum_archive_verified_at_seconds{job="datum"} > 2 * datum_archive_verify_interval_seconds
        for: 6h
        labels: {severity: warning}
        annotations:
          summary: "The archive of {{ $labels.instance }} has not passed its last verifications."
      - alert: DatumStandbyBehind
        expr: datum_standby_lag_seconds > 60
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "The standby {{ $labels.instance }} is {{ $value }} s behind."
      # A promotion changes the job. Without a target, the alert ends after an hour.
      - alert: DatumStandbyDown
        expr: >
          group by (job, namespace, service, instance) (last_over_time(up{job="datum-standby"}[1h]))
          unless on (namespace, service, instance) up{job=~"datum|datum-standby"} == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The standby {{ $labels.instance }} does not answer."
      - alert: DatumFenced
        expr: datum_fenced{job="datum"} == 1
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} takes no writes, because another cluster takes its place."
      - alert: DatumMemoryNearlyUsed
        expr: datum_memory_used_bytes{job="datum"} / datum_memory_limit_bytes{job="datum"} > 0.9
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "The memory for {{ $labels.use }} on {{ $labels.instance }} is nearly used up."
      - alert: DatumHistoryConflict
        expr: datum_history_conflict{job="datum"} > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} and a peer have different data. Look for `member does not serve` in the logs."
      - alert: DatumApplicationsBehind
        expr: datum_applications{job="datum", state=~"refusing|lagging"} > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} applications on {{ $labels.instance }} are {{ $labels.state }}. Run `datumctl applications`."
      - alert: DatumDescriptorsNearlyUsed
        expr: process_open_fds{job="datum"} / process_max_fds{job="datum"} > 0.5
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} will soon refuse new connections. Raise LimitNOFILE."
      - alert: DatumCertificateExpires
        expr: datum_certificate_expiry_seconds{job="datum"} - time() < 7 * 86400
        labels: {severity: warning}
        annotations:
          summary: "A certificate of {{ $labels.instance }} expires in {{ $value | humanizeDuration }}."
