# Prometheus alerting rules. Each job is one cluster. Cluster metrics from a removed node are stale, so the rules ignore them.
# Each runbook_url is a path in the repository. docs/operating/monitoring.md shows how to prefix it with the URL of your copy.
# The commands in the descriptions need the connection settings in docs/operating/runbook.md#run-the-commands.
groups:
  - name: dengine
    rules:
      - alert: DEngineNodeDown
        expr: up{job=~"dengine.*"} == 0
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} is not responding to Prometheus."
          description: "Start the node, or check that Prometheus can reach its monitoring port."
          runbook_url: docs/operating/runbook.md#if-a-node-is-down

      # A supervisor restarts a crashed node within seconds, which is too fast for the rule above. Other programs also export this metric, hence the second line.
      # A node that crashes during startup exports only process metrics, so it is recognized by its job.
      - alert: DEngineNodeRestarts
        expr: >-
          changes(process_start_time_seconds[30m]) > 2
          and on (job, instance) (count_over_time(dengine_is_leader[30m]) or up{job=~"dengine.*"})
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} has restarted {{ $value }} times in 30 minutes."
          description: "The node's log shows why it stopped. If the log ends abruptly before each startup, the process was killed, usually for lack of memory."
          runbook_url: docs/operating/runbook.md#if-a-node-keeps-restarting

      - alert: DEngineNoLeader
        expr: max by (job) (dengine_is_leader or 0 * up{job=~"dengine.*"}) == 0
        for: 30s
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.job }} has no leader: no node reports itself as the leader."
          description: "Writes need a quorum (a majority of the voters). The web UI at /ui on any running node shows what is missing."
          runbook_url: docs/operating/runbook.md#if-there-is-no-leader

      # A deleted or unscheduled pod is not a scrape target, so it has no "up" series that could be 0. This rule remembers a cluster for only six hours, so that
      # a deliberately removed cluster stops alerting. The two rules above cover targets that exist but are down.
      - alert: DEngineClusterVanished
        expr: count by (job) (max_over_time(dengine_is_leader[6h])) unless on (job) (dengine_is_leader or up{job=~"dengine.*"})
        for: 2m
        labels: { severity: critical }
        annotations:
          summary: "All nodes of {{ $labels.job }} have disappeared from Prometheus."
          description: "Check that they still exist, and that service discovery finds them. If you have removed the cluster, silence this alert for six hours."
          runbook_url: docs/operating/runbook.md#if-the-cluster-has-vanished

      - alert: DEngineNotReady
        expr: dengine_is_ready == 0 unless on (job, instance) dengine_is_removed == 1
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} is not ready, and is not serving requests."
          description: "The node's /readyz endpoint gives the reason."
          runbook_url: docs/operating/runbook.md#if-a-node-is-not-ready

      # One hour leaves enough time to stop a node that was removed on purpose.
      - alert: DEngineNodeRemoved
        expr: dengine_is_removed == 1
        for: 1h
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} has been removed from its cluster, but is still running."
          description: "If you removed the node, stop it. Otherwise the cluster is missing a member: add the node again with `dengine join N --address HOST:PORT`."
          runbook_url: docs/operating/runbook.md#if-a-removed-node-still-runs

      - alert: DEngineMemberUnwell
        expr: min by (job, member) (dengine_member_is_well) == 0
        for: 2m
        labels: { severity: warning }
        annotations:
          summary: "Node {{ $labels.member }} of {{ $labels.job }} is unreachable, lagging, out of disk space or missing its data."
          description: "Run `dengine cluster` to see the problem."
          runbook_url: docs/operating/runbook.md#if-a-member-is-behind

      # Each election increases the term, and a restart does not. The subquery follows the cluster's highest term, so it is not affected by a new
      # scrape target, or by the old term of a node that was down or has lost its data.
      - alert: DEngineFrequentElections
        expr: max by (job) (dengine_term) - min_over_time((max by (job) (dengine_term))[15m:1m]) > 4
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.job }} has had more than four leader elections in 15 minutes."
          description: "Check for slow disks, process pauses and packet loss."
          runbook_url: docs/operating/runbook.md#if-the-leader-keeps-changing

      # Client errors, such as a missing permission, do not count as node failures. Neither do rejections by a tenant's quota, which are also excluded from the
      # total so that a flood of them cannot dilute the failure rate.
      - alert: DEngineRequestsFail
        expr: >-
          sum by (job, instance) (rate(dengine_requests_total{outcome=~"overloaded|no_leader|not_ready|unknown_outcome|storage_full|halted|internal"}[2m]))
          / sum by (job, instance) (rate(dengine_requests_total{outcome!="quota"}[2m])) > 0.05
        for: 5m
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }} is failing {{ $value | humanizePercentage }} of its requests."
          description: "The outcome label of dengine_requests_total shows the errors, and `dengine top --once` shows which clients get them."
          runbook_url: docs/operating/runbook.md#if-requests-fail

      - alert: DEngineRequestsSlow
        expr: histogram_quantile(0.99, sum by (job, instance, face, method, le) (rate(dengine_request_duration_seconds_bucket[5m]))) > 1
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "The 99th percentile latency of {{ $labels.face }} {{ $labels.method }} requests on {{ $labels.instance }} is above one second."
          description: "The node's log lists slow requests, and `dengine top --once` shows which clients cause the most load."
          runbook_url: docs/operating/runbook.md#if-everything-is-slow

      - alert: DEngineSlowDisk
        expr: histogram_quantile(0.99, rate(dengine_disk_sync_seconds_bucket[5m])) > 0.25
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "The 99th percentile fsync latency on {{ $labels.instance }} is above 250 ms."
          description: "Move the data directory to a faster or dedicated disk."
          runbook_url: docs/operating/runbook.md#if-disks-are-slow

      - alert: DEngineDiskNearlyFull
        expr: >-
          dengine_disk_free_bytes >= 0 and (
            dengine_disk_free_bytes < 256 * 2^20
            or dengine_disk_free_bytes < dengine_store_live_bytes / 2
            or (predict_linear(dengine_disk_free_bytes[1h], 4 * 3600) < 0 and dengine_disk_free_bytes offset 1h))
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "Disk space on {{ $labels.instance }} is low, or will run out within four hours: {{ $value | humanize1024 }}B is free."
          description: "Delete keys, or enlarge the volume."
          runbook_url: docs/operating/runbook.md#if-the-disk-is-full

      # Obsolete data in the page files counts as free space, because a new node has none.
      - alert: DEngineDiskHalfFull
        expr: >-
          dengine_disk_free_bytes >= 0 and dengine_page_bytes > 0
          and dengine_disk_free_bytes + dengine_page_bytes < 2 * (dengine_store_live_bytes + dengine_store_history_bytes)
        for: 30m
        labels: { severity: warning }
        annotations:
          summary: "Data and history fill more than half of the volume on {{ $labels.instance }}."
          description: "The node can still be replaced, but it has no space to receive a snapshot in addition to its own state, and some restores do not fit. Enlarge the volume."
          runbook_url: docs/operating/runbook.md#if-the-disk-is-full

      - alert: DEngineDiskFull
        expr: dengine_storage_full == 1
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }} has no space for new data."
          description: "Delete keys, or free up disk space. No restart is needed."
          runbook_url: docs/operating/runbook.md#if-the-disk-is-full

      - alert: DEngineQuotaNearlyUsed
        expr: max by (job) (dengine_store_live_bytes / (dengine_store_quota_bytes > 0) unless on (job, instance) dengine_is_removed == 1) > 0.9
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.job }} has used over 90% of its storage quota."
          description: "Delete keys, or raise store.max_bytes."
          runbook_url: docs/operating/runbook.md#if-a-quota-is-used-up

      # Each quota has either a user label or a prefix label. For a rate limit, the value is that of the busiest node.
      - alert: DEngineTenantQuotaNearlyUsed
        expr: max by (job, user, prefix, resource) (dengine_quota_used / (dengine_quota_limit > 0) unless on (job, instance) dengine_is_removed == 1) > 0.9
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "Tenant '{{ $labels.user }}{{ $labels.prefix }}' in {{ $labels.job }} is using {{ $value | humanizePercentage }} of its {{ $labels.resource }} quota."
          description: "At 100%, the tenant's requests are rejected. `dengine quota list` shows its limits. Notify the tenant, or raise the limit."
          runbook_url: docs/operating/runbook.md#if-a-quota-is-used-up

      - alert: DEngineMemoryNearlyUsed
        expr: dengine_memory_data_bytes / dengine_memory_data_limit_bytes > 0.9
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} has used over 90% of its memory limit for data."
          description: "Delete keys, or give the node more memory. At 100%, the cluster rejects writes that add data."
          runbook_url: docs/operating/runbook.md#if-memory-is-full

      - alert: DEnginePagesDamaged
        expr: dengine_pages_damaged == 1
        for: 5m
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }} cannot read a stored value, and no peer has supplied a copy to repair it."
          description: "The node's log shows the file and the key. Check the disk."
          runbook_url: docs/operating/runbook.md#if-the-disk-returns-wrong-data

      - alert: DEngineConnectionsNearlyUsed
        expr: dengine_client_connections / dengine_client_connections_max > 0.9
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} has used over 90% of its connection limit."
          description: "Look for a client that leaks connections, or raise the limit."
          runbook_url: docs/operating/runbook.md#if-connections-run-out

      - alert: DEngineRecovering
        expr: dengine_is_recovering == 1
        for: 5m
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }} is missing data that it had acknowledged."
          description: "The node is waiting for a leader to send it the missing data."
          runbook_url: docs/operating/runbook.md#if-a-node-is-recovering

      - alert: DEngineDamageFound
        expr: increase(dengine_scrub_damage_total[1h]) > 0 or increase(dengine_scrub_repairs_total[1h]) > 0
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} has found corrupted or unreadable data on its disk."
          description: "Check the disk, and replace it if this happens again."
          runbook_url: docs/operating/runbook.md#if-the-disk-returns-wrong-data

      - alert: DEngineDamageAtStart
        expr: dengine_was_damaged + dengine_log_repairs_total > 0 and on (job, instance) time() - process_start_time_seconds < 3600
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} found corrupted files at startup."
          description: "Check the disk, and replace it if this happens again."
          runbook_url: docs/operating/runbook.md#if-the-disk-returns-wrong-data

      - alert: DEngineStatesDiffer
        expr: dengine_state_doubt_index > 0
        labels: { severity: critical }
        annotations:
          summary: "The state of {{ $labels.instance }} has diverged from that of another node."
          description: "Start all nodes, so that a majority can decide which state is correct."
          runbook_url: docs/operating/runbook.md#if-two-nodes-differ

      # A majority usually resolves a difference between two scrapes, and the outvoted node exits. The nodes that saw the difference keep their count.
      - alert: DEngineStateDiverged
        expr: max by (job) (increase(dengine_state_differences_total[1h])) > 0
        labels: { severity: warning }
        annotations:
          summary: "The states of two nodes of {{ $labels.job }} diverged in the last hour."
          description: "Search the nodes' logs for 'has diverged', and check the memory of the node that exited."
          runbook_url: docs/operating/runbook.md#if-two-nodes-differ

      # A loss may be accepted before the first scrape, where increase() would miss it.
      - alert: DEngineLossAccepted
        expr: dengine_losses_accepted_total > 0 unless (changes(dengine_losses_accepted_total[1h]) == 0 and on (job, instance) time() - process_start_time_seconds > 3600)
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }} has resumed although acknowledged writes may be lost."
          description: "The node's log shows the last entry that was kept."
          runbook_url: docs/operating/runbook.md#if-a-loss-was-accepted

      - alert: DEngineStateMachineHalted
        expr: dengine_halted_state_machines > 0 unless on (job, instance) dengine_is_removed == 1
        labels: { severity: critical }
        annotations:
          summary: "A state machine has halted on {{ $labels.instance }}."
          description: "`dengine machine list` shows the state machine and the cause."
          runbook_url: docs/operating/runbook.md#if-callers-get-halted

      - alert: DEngineMigrationFailed
        expr: max by (job, machine) (dengine_database_pending_migrations unless on (job, instance) dengine_is_removed == 1) > 0
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: "A migration of the database {{ $labels.machine }} in {{ $labels.job }} has failed, and the old schema is still in use."
          description: "`dengine machine list` shows the schema's version and the cause."
          runbook_url: docs/operating/runbook.md#if-a-migration-has-failed

      - alert: DEngineLongWrite
        expr: max by (job, machine) (dengine_database_running_write_seconds unless on (job, instance) dengine_is_removed == 1) > 60
        labels: { severity: warning }
        annotations:
          summary: "A write or migration of the database {{ $labels.machine }} in {{ $labels.job }} has been running for more than a minute."
          description: "The database's other writes and its linearizable queries wait for it. `dengine machine show {{ $labels.machine }}` shows its log entry."
          runbook_url: docs/operating/runbook.md#if-a-write-runs-for-a-long-time

      # Only the leader reports this metric, so the alert is aggregated by job to survive a leader change.
      - alert: DEngineEventHandlerStuck
        expr: max by (job) (max_over_time(dengine_stuck_event_handlers[2m])) > 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "An event handler of {{ $labels.job }} keeps failing, hangs, or is missing from the application on the leader."
          description: "The leader's log identifies the handler. When its pending events reach their size limit, the service rejects commands."
          runbook_url: docs/operating/runbook.md#if-a-handler-is-stuck

      - alert: DEngineCallHandlerStuck
        expr: max by (job, machine, call) (max_over_time(dengine_stuck_call_handlers[2m])) > 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "External call {{ $labels.call }} of {{ $labels.machine }} in {{ $labels.job }} keeps failing, hangs, has no handler, or has a response that cannot be committed."
          description: >-
            `dengine machine show {{ $labels.machine }}` lists the pending calls, and why they are waiting. Fix the cause. Give up a call only if it has no
            response. If an attempt ignores its cancellation token, restart the leader.
          runbook_url: docs/operating/runbook.md#if-a-handler-is-stuck

      - alert: DEngineCallOutcomeLate
        expr: sum by (job, machine, call) (increase(dengine_late_call_outcomes_total[1h])) > 0
        labels: { severity: warning }
        annotations:
          summary: "The outcome of external call {{ $labels.call }} of {{ $labels.machine }} in {{ $labels.job }} arrived after the call had ended."
          description: "Log event 727 contains the call's key. If the call was given up, it may have taken effect without the service knowing. Look it up in the external system."
          runbook_url: docs/operating/runbook.md#if-a-handler-is-stuck

      - alert: DEngineCallResultFailed
        expr: max by (job, machine) (dengine_failed_call_results unless on (job, instance) dengine_is_removed == 1) > 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.machine }} in {{ $labels.job }} threw an exception on the result of an external call, so its state does not reflect that result."
          description: >-
            `dengine machine show {{ $labels.machine }}` lists the failure. Deploy the fix as a new version of the service, because changing the current
            version halts it. Then run `dengine machine raise {{ $labels.machine }}` and `dengine machine retry {{ $labels.machine }} --all`.
          runbook_url: docs/operating/runbook.md#if-a-timer-or-a-result-has-failed

      - alert: DEngineTimerFailed
        expr: max by (job, machine) (dengine_failed_timers unless on (job, instance) dengine_is_removed == 1) > 0
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: "A timer of {{ $labels.machine }} in {{ $labels.job }} threw an exception, and needs operator action."
          description: >-
            `dengine machine show {{ $labels.machine }}` lists the failure. Deploy the fix as a new version of the service, because changing the current
            version halts it. Then run `dengine machine raise {{ $labels.machine }}` and `dengine machine retry {{ $labels.machine }} --all`.
          runbook_url: docs/operating/runbook.md#if-a-timer-or-a-result-has-failed

      # This counter is replicated. It rises again when a node replays its log, which increase() would mistake for newly dropped timers.
      - alert: DEngineTimersDropped
        expr: max by (job, machine) (dengine_dropped_timers_total) > max by (job, machine) (max_over_time(dengine_dropped_timers_total[1h] offset 1h))
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.machine }} in {{ $labels.job }} has dropped failed timers, because too many had accumulated."
          description: >-
            The dropped timers will never run. Deploy the fix as a new version of the service, because changing the current version halts it. Then run
            `dengine machine raise {{ $labels.machine }}` and `dengine machine retry {{ $labels.machine }} --all`.
          runbook_url: docs/operating/runbook.md#if-a-timer-or-a-result-has-failed

      # Raise the threshold if backup.interval_secs is above 20. A node without an archive reports -1.
      - alert: DEngineBackupLate
        expr: max by (job) (dengine_backup_age_seconds unless on (job, instance) dengine_is_removed == 1) > 120
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "Continuous backup of {{ $labels.job }} is lagging: the archive is missing the writes of the last {{ $value | humanizeDuration }}."
          description: "Run `dengine cluster` against the leader to see the reason."
          runbook_url: docs/operating/runbook.md#if-the-archive-is-late

      - alert: DEngineLeaderCannotArchive
        expr: dengine_backup_age_seconds > 120 and increase(dengine_backup_failures_total[5m]) > 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }}, the leader of {{ $labels.job }}, cannot write to the backup archive."
          description: "The node's log gives the reason. If only {{ $labels.instance }} cannot reach the archive, move leadership to another node with `dengine transfer`."
          runbook_url: docs/operating/runbook.md#if-the-archive-is-late

      # Raise the threshold if a full backup takes more than an hour.
      - alert: DEngineFullBackupOverdue
        expr: dengine_backup_full_overdue_seconds > 3600
        labels: { severity: warning }
        annotations:
          summary: "A full backup of {{ $labels.job }} is overdue by {{ $value | humanizeDuration }}, so a restore has to replay more and more of the log."
          description: "`dengine backup now --endpoints LEADER:9081` attempts a full backup, and prints the reason if it fails. `dengine cluster` shows the leader's address."
          runbook_url: docs/operating/runbook.md#if-the-archive-is-late

      - alert: DEngineArchiveUnlisted
        expr: dengine_backup_listing_overdue_seconds > 600
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }}, the leader of {{ $labels.job }}, cannot list the backup archive. The archive's files may be missing."
          description: "Check with `dengine backup list --from ARCHIVE`. If only {{ $labels.instance }} cannot reach the archive, move leadership to another node with `dengine transfer`."
          runbook_url: docs/operating/runbook.md#if-the-archive-is-late

      - alert: DEngineBackupGap
        expr: max by (job) (increase(dengine_backup_gaps_total[1h])) > 0
        labels: { severity: warning }
        annotations:
          summary: "Some revisions of {{ $labels.job }} were removed from the log before they were archived, and cannot be restored."
          description: "`dengine backup list --from ARCHIVE` shows which revisions are missing, and whether a new full backup has been taken since."
          runbook_url: docs/operating/runbook.md#if-the-archive-has-a-gap

      - alert: DEngineArchiveLeftBehind
        expr: max by (job) (dengine_backup_left_behind) > 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.job }} has empty nodes that form no new cluster, because their backup archive contains data."
          description: "The cluster may have lost its data directories, and need a restore. The nodes' logs show the lineage that has the newer state."
          runbook_url: docs/operating/runbook.md#if-a-new-cluster-has-less-than-its-archive

      # The lifetime condition keeps short-lived certificates from alerting: a one-day certificate is renewed when a third of its lifetime is left.
      # Nodes that run 0.2.0 report no lifetime, so only the two-week threshold applies to them.
      - alert: DEngineCertificateExpires
        expr: dengine_tls_expiry_seconds < 14 * 86400 unless dengine_tls_expiry_seconds > dengine_tls_lifetime_seconds / 5
        labels: { severity: warning }
        annotations:
          summary: "A certificate of {{ $labels.instance }} {{ if gt $value 0.0 }}expires in {{ $value | humanizeDuration }}{{ else }}has expired{{ end }}."
          description: "Replace the certificate files. No restart is needed."
          runbook_url: docs/operating/runbook.md#if-certificates-expire

      - alert: DEngineCertificateExpiryImminent
        expr: dengine_tls_expiry_seconds < 3 * 86400 unless dengine_tls_expiry_seconds > dengine_tls_lifetime_seconds / 10
        labels: { severity: critical }
        annotations:
          summary: "A certificate of {{ $labels.instance }} {{ if gt $value 0.0 }}expires in {{ $value | humanizeDuration }}{{ else }}has expired{{ end }}."
          description: "New TLS connections fail once it has expired. Replace the certificate files now. Do not restart any node, because it could not reconnect."
          runbook_url: docs/operating/runbook.md#if-certificates-expire
