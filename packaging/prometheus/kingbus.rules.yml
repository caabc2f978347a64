# Alert rules for Prometheus. docs/reference/prometheus-rules.md has a section for each.
#
# They expect the scrape job `kingbus`, with all nodes as its targets. Clusters with names can share that job: their metrics have the label
# `cluster`. A cluster without a name needs a job of its own; then change job="kingbus" to job=~"one|two".
# If the targets have a label `cluster`, too, Prometheus renames that of the metrics to `exported_cluster`.
groups:
  - name: kingbus
    rules:
      - alert: KingbusNodeDown
        expr: up{job="kingbus"} == 0
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: "The node {{ $labels.instance }} is unreachable."
          runbook: docs/reference/prometheus-rules.md#kingbusnodedown

      - alert: KingbusNoLeader
        # The other parts count if no node of a cluster answers. `up` does not have the label `cluster`.
        expr: >-
          max by (job, cluster, exported_cluster) (kingbus_leader) == 0
          or (max by (job, cluster, exported_cluster) (0 * max_over_time(kingbus_leader{cluster!=""}[1d]) and on (job, instance) up == 0)
          unless on (job, cluster, exported_cluster) kingbus_leader)
          or (max by (job) (up{job="kingbus"}) == 0 unless on (job) max_over_time(kingbus_leader{cluster!=""}[1d]))
        for: 30s
        labels: { severity: critical }
        annotations:
          summary: "{{ with or $labels.exported_cluster $labels.cluster }}{{ . }}: {{ end }}The cluster has no leader, so no binlog events are stored."
          runbook: docs/reference/prometheus-rules.md#kingbusnoleader

      - alert: KingbusNotReading
        expr: max by (job, cluster, exported_cluster) (kingbus_upstream_running) == 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "{{ with or $labels.exported_cluster $labels.cluster }}{{ . }}: {{ end }}Kingbus is not reading the primary's binlog."
          runbook: docs/reference/prometheus-rules.md#kingbusnotreading

      - alert: KingbusCannotWrite
        expr: max by (job, cluster, exported_cluster, code) (kingbus_alerts{code=~"no_primary|primary_gone|primary_closed|primary_stuck|recovery_waits"}) > 0
        for: 30s
        labels: { severity: critical }
        annotations:
          summary: "{{ with or $labels.exported_cluster $labels.cluster }}{{ . }}: {{ end }}Clients cannot write: {{ $labels.code }}."
          runbook: docs/reference/prometheus-rules.md#kingbuscannotwrite

      - alert: KingbusCommitsAtRisk
        expr: max by (job, cluster, exported_cluster, code) (kingbus_alerts{code=~"bypass|primary_login|primary_semi_sync|server_writable|upstream_other_transactions|transactions_abandoned"}) > 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "{{ with or $labels.exported_cluster $labels.cluster }}{{ . }}: {{ end }}Commits can be lost: {{ $labels.code }}."
          runbook: docs/reference/prometheus-rules.md#kingbuscommitsatrisk

      - alert: KingbusPrimaryReplaced
        expr: max by (job, cluster, exported_cluster) (kingbus_primary_epoch) > max by (job, cluster, exported_cluster) (kingbus_primary_epoch offset 15m)
        labels: { severity: info }
        annotations:
          summary: "{{ with or $labels.exported_cluster $labels.cluster }}{{ . }}: {{ end }}The MySQL primary has changed (failover or switchover)."
          runbook: docs/reference/prometheus-rules.md#kingbusprimaryreplaced

      - alert: KingbusBehindPrimary
        expr: max by (job, cluster, exported_cluster) (kingbus_upstream_lag_seconds) > 30
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ with or $labels.exported_cluster $labels.cluster }}{{ . }}: {{ end }}Kingbus is {{ $value | humanizeDuration }} behind the primary."
          runbook: docs/reference/prometheus-rules.md#kingbusbehindprimary

      - alert: KingbusReplicaBehind
        expr: max by (job, cluster, exported_cluster, user, server_uuid) (kingbus_replica_lag_seconds) > 60
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ with or $labels.exported_cluster $labels.cluster }}{{ . }}: {{ end }}The replica {{ $labels.server_uuid }} ({{ $labels.user }}) is {{ $value | humanizeDuration }} behind."
          runbook: docs/reference/prometheus-rules.md#kingbusreplicabehind

      - alert: KingbusReplicaGone
        # A node that was started again does not remember the replicas that it had. The primary is not meant to be connected, and
        # neither is a server that was given back.
        expr: >-
          count by (job, cluster, exported_cluster, user, server_uuid) (max_over_time(kingbus_replica_connections{server_uuid!=""}[1d]) > 0)
          unless on (job, server_uuid) (kingbus_replica_connections > 0 or (max_over_time(kingbus_server_info[1d])
          unless on (job, server_uuid) (kingbus_server_info and on (job, instance, server) kingbus_server_primary == 0)))
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ with or $labels.exported_cluster $labels.cluster }}{{ . }}: {{ end }}The replica {{ $labels.server_uuid }} ({{ $labels.user }}) is not connected to any node."
          runbook: docs/reference/prometheus-rules.md#kingbusreplicagone

      - alert: KingbusConsumerBehind
        expr: max by (job, cluster, exported_cluster, consumer) (kingbus_consumer_held_bytes / kingbus_consumer_hold_bytes) > 0.8
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ with or $labels.exported_cluster $labels.cluster }}{{ . }}: {{ end }}The binlogs that {{ $labels.consumer }} needs may soon be purged."
          runbook: docs/reference/prometheus-rules.md#kingbusconsumerbehind

      - alert: KingbusArchiveBehind
        # The nodes' own alert allows for a long --interval.
        expr: max by (job, cluster, exported_cluster) (kingbus_archive_lag_seconds) > 0 and on (job, cluster, exported_cluster) kingbus_alerts{code=~"archive_behind|archive_paused"} > 0
        for: 15m
        labels: { severity: critical }
        annotations:
          summary: "{{ with or $labels.exported_cluster $labels.cluster }}{{ . }}: {{ end }}The archive is {{ $value | humanizeDuration }} behind, and the nodes cannot purge the cluster log."
          runbook: docs/reference/prometheus-rules.md#kingbusarchivebehind

      - alert: KingbusNotRecoverable
        # A cluster without any drill does not have this metric.
        expr: max by (job, cluster, exported_cluster) (kingbus_drill_recoverable) == 0
        for: 15m
        labels: { severity: critical }
        annotations:
          summary: "{{ with or $labels.exported_cluster $labels.cluster }}{{ . }}: {{ end }}No verified backup is known that can be rolled forward to the current time."
          runbook: docs/reference/prometheus-rules.md#kingbusnotrecoverable

      - alert: KingbusDiskFillsUp
        expr: >-
          kingbus_disk_free_bytes < 2 * kingbus_disk_minimum_free_bytes
          or predict_linear(kingbus_disk_free_bytes[6h], 86400) < kingbus_disk_minimum_free_bytes
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: "The disk of {{ $labels.instance }} will soon be too full to store events."
          runbook: docs/reference/prometheus-rules.md#kingbusdiskfillsup

      - alert: KingbusSlowDisk
        expr: histogram_quantile(0.99, sum by (job, cluster, exported_cluster, instance, le) (rate(kingbus_fsync_seconds_bucket[5m]))) > 0.1
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "Disk writes (fsync) on {{ $labels.instance }} take up to {{ $value | humanizeDuration }}."
          runbook: docs/reference/prometheus-rules.md#kingbusslowdisk

      - alert: KingbusSlowCommits
        expr: histogram_quantile(0.99, sum by (job, cluster, exported_cluster, le) (rate(kingbus_commit_seconds_bucket[5m]))) > 0.5
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "{{ with or $labels.exported_cluster $labels.cluster }}{{ . }}: {{ end }}Storing events on a quorum of nodes takes up to {{ $value | humanizeDuration }}."
          runbook: docs/reference/prometheus-rules.md#kingbusslowcommits

      - alert: KingbusLeaderChanges
        expr: round(max by (job, cluster, exported_cluster) (increase(kingbus_leader_changes_total[1h]))) > 4
        labels: { severity: warning }
        annotations:
          summary: "{{ with or $labels.exported_cluster $labels.cluster }}{{ . }}: {{ end }}The leader has changed {{ $value | humanize }} times in an hour."
          runbook: docs/reference/prometheus-rules.md#kingbusleaderchanges

      - alert: KingbusLimitReached
        # The nodes' own alerts may end before KingbusNeedsAttention fires.
        expr: increase(kingbus_limit_reached_total[15m]) > 0
        labels: { severity: warning }
        annotations:
          summary: "The node {{ $labels.instance }} has reached its limit of {{ $labels.limit }}."
          runbook: docs/reference/prometheus-rules.md#kingbuslimitreached

      - alert: KingbusCertificateExpires
        # The nodes warn later about certificates that only live for days.
        expr: >-
          kingbus_certificate_expiry_timestamp_seconds - time() < 21 * 86400
          and on (job, cluster, exported_cluster) kingbus_alerts{code="certificate_expires"} > 0
        for: 1h
        labels: { severity: warning }
        annotations:
          summary: >-
            The --{{ $labels.option }} certificate on {{ $labels.instance }}
            {{ if gt $value 0.0 }}expires in {{ $value | humanizeDuration }}{{ else }}has expired{{ end }}.
          runbook: docs/reference/prometheus-rules.md#kingbuscertificateexpires

      - alert: KingbusMixedReleases
        expr: count by (job, cluster, exported_cluster) (count by (job, cluster, exported_cluster, version) (kingbus_build_info)) > 1
        for: 1d
        labels: { severity: info }
        annotations:
          summary: "{{ with or $labels.exported_cluster $labels.cluster }}{{ . }}: {{ end }}The nodes run different releases."
          runbook: docs/reference/prometheus-rules.md#kingbusmixedreleases

      - alert: KingbusNeedsAttention
        expr: >-
          max by (job, cluster, exported_cluster, code) (kingbus_alerts{
          code!~"no_primary|primary_gone|primary_closed|primary_stuck|recovery_waits|bypass|primary_login|primary_semi_sync|server_writable|upstream_other_transactions|transactions_abandoned"}) > 0
        for: 2m
        labels: { severity: warning }
        annotations:
          summary: "{{ with or $labels.exported_cluster $labels.cluster }}{{ . }}: {{ end }}Kingbus reports {{ $labels.code }}."
          runbook: docs/reference/prometheus-rules.md#kingbusneedsattention
