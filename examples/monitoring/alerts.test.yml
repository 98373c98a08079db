# promtool test rules alerts.test.yml
rule_files: [alerts.yml]
evaluation_interval: 1m
tests:
  - name: A restart with one election alerts no one
    interval: 1m
    input_series:
      - { series: 'up{job="dengine",instance="a"}', values: '1 1 0 1x20' }
      - { series: 'dengine_is_leader{job="dengine",instance="a"}', values: '1 1 stale 1x20' }
      - { series: 'dengine_is_ready{job="dengine",instance="a"}', values: '1 1 stale 0 1x20' }
      - { series: 'dengine_term{job="dengine",instance="a"}', values: '9 9 stale 10x20' }
      - { series: 'process_start_time_seconds{job="dengine",instance="a"}', values: '0 0 stale 150x20' }
    promql_expr_test:
      - eval_time: 2m
        expr: &firing count by (alertname) (ALERTS{alertstate="firing"})
        exp_samples: []
      - eval_time: 3m
        expr: *firing
        exp_samples: []
      - eval_time: 10m
        expr: *firing
        exp_samples: []

  - name: A crash loop between scrapes alerts for that node only, and is not mistaken for elections
    interval: 1m
    input_series:
      - { series: 'dengine_is_leader{job="dengine",instance="a"}', values: '1x50' }
      - { series: 'dengine_term{job="dengine",instance="a"}', values: '20x50' }
      - { series: 'process_start_time_seconds{job="dengine",instance="a"}', values: '0x50' }
      - { series: 'dengine_is_leader{job="dengine",instance="b"}', values: '0x50' }
      - { series: 'dengine_term{job="dengine",instance="b"}', values: '20x50' }
      - { series: 'dengine_leader_changes_total{job="dengine",instance="b"}', values: '1 0 1 0 1 0 1 0 1 0 1 0 1x38' }
      - { series: 'process_start_time_seconds{job="dengine",instance="b"}', values: '0+60x12 720x37' }
      - { series: 'process_start_time_seconds{job="web",instance="c"}', values: '0+60x50' }
    promql_expr_test:
      - eval_time: 2m
        expr: *firing
        exp_samples: []
      - eval_time: 12m
        expr: count by (alertname, instance) (ALERTS{alertstate="firing"})
        exp_samples:
          - { labels: '{alertname="DEngineNodeRestarts",instance="b"}', value: 1 }
      - eval_time: 45m
        expr: *firing
        exp_samples: []

  - name: A node that keeps crashing during startup alerts, although it exports only process metrics
    interval: 1m
    input_series:
      - { series: 'dengine_is_leader{job="dengine",instance="a"}', values: '1x50' }
      - { series: 'up{job="dengine",instance="b"}', values: '1x50' }
      - { series: 'process_start_time_seconds{job="dengine",instance="b"}', values: '0+60x50' }
      - { series: 'up{job="web",instance="c"}', values: '1x50' }
      - { series: 'process_start_time_seconds{job="web",instance="c"}', values: '0+60x50' }
    promql_expr_test:
      - eval_time: 45m
        expr: count by (alertname, instance) (ALERTS{alertstate="firing"})
        exp_samples:
          - { labels: '{alertname="DEngineNodeRestarts",instance="b"}', value: 1 }

  - name: A new scrape target does not hide frequent elections
    interval: 2m
    input_series:
      - { series: 'dengine_term{job="dengine",instance="a"}', values: '1+1x10' }
      - { series: 'dengine_term{job="dengine",instance="b"}', values: '_x6 7+1x4' }
    promql_expr_test:
      - eval_time: 18m
        expr: *firing
        exp_samples:
          - { labels: '{alertname="DEngineFrequentElections"}', value: 1 }

  - name: A node that catches up with the cluster's term causes no election alert
    interval: 1m
    input_series:
      - { series: 'dengine_term{job="dengine",instance="a"}', values: '20x20' }
      - { series: 'dengine_term{job="dengine",instance="b"}', values: '20 20 0 0 20x16' }
    promql_expr_test:
      - eval_time: 10m
        expr: *firing
        exp_samples: []

  - name: A divergence that a majority resolves between scrapes alerts for an hour
    interval: 1m
    input_series:
      - { series: 'dengine_state_doubt_index{job="dengine",instance="a"}', values: '0x80' }
      - { series: 'dengine_state_differences_total{job="dengine",instance="a"}', values: '0x5 1x74' }
    promql_expr_test:
      - eval_time: 10m
        expr: *firing
        exp_samples:
          - { labels: '{alertname="DEngineStateDiverged"}', value: 1 }
      - eval_time: 70m
        expr: *firing
        exp_samples: []

  - name: A cluster whose nodes are all down has no leader
    interval: 1m
    input_series:
      - { series: 'up{job="dengine",instance="a"}', values: '0x10' }
    promql_expr_test:
      - eval_time: 3m
        expr: *firing
        exp_samples:
          - { labels: '{alertname="DEngineNodeDown"}', value: 1 }
          - { labels: '{alertname="DEngineNoLeader"}', value: 1 }

  - name: A cluster that vanishes alerts for six hours, whatever its job is called and whatever else remains
    interval: 1m
    input_series:
      - { series: 'up{job="dengine/infra/shop",instance="a"}', values: '1x10 stale' }
      - { series: 'dengine_is_leader{job="dengine/infra/shop",instance="a"}', values: '1x10 stale' }
      - { series: 'dengine_is_leader{job="pods",instance="b"}', values: '1x10 stale' }
      - { series: 'up{job="pods",instance="web"}', values: '1x400' }
      - { series: 'dengine_is_leader{job="dengine",instance="c"}', values: '1x400' }
    promql_expr_test:
      - eval_time: 12m
        expr: *firing
        exp_samples: []
      - eval_time: 14m
        expr: &byJob count by (alertname, job) (ALERTS{alertstate="firing"})
        exp_samples: &vanished
          - { labels: '{alertname="DEngineClusterVanished",job="dengine/infra/shop"}', value: 1 }
          - { labels: '{alertname="DEngineClusterVanished",job="pods"}', value: 1 }
      - eval_time: 360m
        expr: *byJob
        exp_samples: *vanished
      - eval_time: 375m
        expr: *firing
        exp_samples: []

  - name: A cluster has not vanished when its pods get new addresses, or when its targets are only down
    interval: 1m
    input_series:
      - { series: 'dengine_is_leader{job="dengine",instance="old"}', values: '1x5 stale' }
      - { series: 'dengine_is_leader{job="dengine",instance="new"}', values: '_x7 1x20' }
      - { series: 'dengine_is_leader{job="dengine-down",instance="a"}', values: '1x5 stale' }
      - { series: 'up{job="dengine-down",instance="a"}', values: '1x5 0x20' }
    promql_expr_test:
      - eval_time: 15m
        expr: *byJob
        exp_samples:
          - { labels: '{alertname="DEngineNodeDown",job="dengine-down"}', value: 1 }
          - { labels: '{alertname="DEngineNoLeader",job="dengine-down"}', value: 1 }

  - name: The leader of another cluster hides nothing
    interval: 1m
    input_series:
      - { series: 'dengine_is_leader{job="dengine",instance="a"}', values: '0x10' }
      - { series: 'dengine_is_ready{job="dengine",instance="a"}', values: '0x10' }
      - { series: 'dengine_is_leader{job="dengine-other",instance="b"}', values: '1x10' }
    promql_expr_test:
      - eval_time: 3m
        expr: *firing
        exp_samples:
          - { labels: '{alertname="DEngineNoLeader"}', value: 1 }
          - { labels: '{alertname="DEngineNotReady"}', value: 1 }

  - name: A member stays unwell across a change of leader
    interval: 1m
    input_series:
      - { series: 'dengine_member_is_well{job="dengine",instance="a",member="3"}', values: '0 0 stale' }
      - { series: 'dengine_member_is_well{job="dengine",instance="b",member="3"}', values: '_ _ 0x5' }
    promql_expr_test:
      - eval_time: 2m
        expr: *firing
        exp_samples:
          - { labels: '{alertname="DEngineMemberUnwell"}', value: 1 }

  - name: A removed node is reported after an hour
    interval: 1m
    input_series:
      - { series: 'dengine_is_removed{job="dengine",instance="d"}', values: '1x70' }
    promql_expr_test:
      - eval_time: 59m
        expr: *firing
        exp_samples: []
      - eval_time: 61m
        expr: *firing
        exp_samples:
          - { labels: '{alertname="DEngineNodeRemoved"}', value: 1 }

  - name: What a removed node still reports alerts no one
    interval: 1m
    input_series:
      - { series: 'dengine_is_leader{job="dengine",instance="a"}', values: '1x20' }
      - { series: 'dengine_is_removed{job="dengine",instance="a"}', values: '0x20' }
      - { series: 'dengine_is_ready{job="dengine",instance="a"}', values: '1x11 0x8' }
      - { series: 'dengine_is_removed{job="dengine",instance="d"}', values: '1x20' }
      - { series: 'dengine_is_ready{job="dengine",instance="d"}', values: '0x20' }
      - { series: 'dengine_backup_age_seconds{job="dengine",instance="d"}', values: '0+60x20' }
      - { series: 'dengine_store_live_bytes{job="dengine",instance="d"}', values: '99x20' }
      - { series: 'dengine_store_quota_bytes{job="dengine",instance="d"}', values: '100x20' }
      - { series: 'dengine_halted_state_machines{job="dengine",instance="d"}', values: '1x20' }
      - { series: 'dengine_failed_timers{job="dengine",instance="d",machine="shop"}', values: '1x20' }
      - { series: 'dengine_failed_call_results{job="dengine",instance="d",machine="shop"}', values: '1x20' }
    promql_expr_test:
      - eval_time: 10m
        expr: *firing
        exp_samples: []
      - eval_time: 15m
        expr: *firing
        exp_samples:
          - { labels: '{alertname="DEngineNotReady"}', value: 1 }

  - name: A slow disk causes elections
    interval: 1m
    input_series:
      - { series: 'dengine_term{job="dengine",instance="a"}', values: '1+1x20' }
      - { series: 'dengine_disk_sync_seconds_bucket{job="dengine",instance="a",le="0.25"}', values: '0+90x20' }
      - { series: 'dengine_disk_sync_seconds_bucket{job="dengine",instance="a",le="1"}', values: '0+100x20' }
      - { series: 'dengine_disk_sync_seconds_bucket{job="dengine",instance="a",le="+Inf"}', values: '0+100x20' }
    promql_expr_test:
      - eval_time: 2m
        expr: *firing
        exp_samples: []
      - eval_time: 15m
        expr: *firing
        exp_samples:
          - { labels: '{alertname="DEngineSlowDisk"}', value: 1 }
          - { labels: '{alertname="DEngineFrequentElections"}', value: 1 }

  - name: A disk alerts hours before it is full, and one that is large or unknown never
    interval: 1m
    input_series:
      - { series: 'dengine_disk_free_bytes{job="dengine",instance="filling"}', values: '30000000000-100000000x90' }
      - { series: 'dengine_disk_free_bytes{job="dengine",instance="small"}', values: '100000000x90' }
      - { series: 'dengine_disk_free_bytes{job="dengine",instance="large"}', values: '30000000000-1000000x90' }
      - { series: 'dengine_disk_free_bytes{job="dengine",instance="unknown"}', values: '-1x90' }
    promql_expr_test:
      - eval_time: 80m
        expr: count by (alertname, instance) (ALERTS{alertstate="firing"})
        exp_samples:
          - { labels: '{alertname="DEngineDiskNearlyFull",instance="filling"}', value: 1 }
          - { labels: '{alertname="DEngineDiskNearlyFull",instance="small"}', value: 1 }

  - name: A volume alerts when data and history fill half of it, and dead bytes do not count
    interval: 1m
    input_series:
      - { series: 'dengine_disk_free_bytes{job="dengine",instance="half"}', values: '45e9x40' }
      - { series: 'dengine_page_bytes{job="dengine",instance="half"}', values: '55e9x40' }
      - { series: 'dengine_store_live_bytes{job="dengine",instance="half"}', values: '45e9x40' }
      - { series: 'dengine_store_history_bytes{job="dengine",instance="half"}', values: '10e9x40' }
      - { series: 'dengine_disk_free_bytes{job="dengine",instance="dead"}', values: '40e9x40' }
      - { series: 'dengine_page_bytes{job="dengine",instance="dead"}', values: '60e9x40' }
      - { series: 'dengine_store_live_bytes{job="dengine",instance="dead"}', values: '40e9x40' }
      - { series: 'dengine_store_history_bytes{job="dengine",instance="dead"}', values: '0x40' }
    promql_expr_test:
      - eval_time: 35m
        expr: count by (alertname, instance) (ALERTS{alertstate="firing"})
        exp_samples:
          - { labels: '{alertname="DEngineDiskHalfFull",instance="half"}', value: 1 }

  - name: A store without a quota is never near it
    interval: 1m
    input_series:
      - { series: 'dengine_store_live_bytes{job="dengine",instance="a"}', values: '95x10' }
      - { series: 'dengine_store_quota_bytes{job="dengine",instance="a"}', values: '0x10' }
    promql_expr_test:
      - eval_time: 10m
        expr: *firing
        exp_samples: []

  - name: Room and time run out
    interval: 1m
    input_series:
      - { series: 'dengine_store_live_bytes{job="dengine",instance="a"}', values: '95x10' }
      - { series: 'dengine_store_quota_bytes{job="dengine",instance="a"}', values: '100x10' }
      - { series: 'dengine_memory_data_bytes{job="dengine",instance="a"}', values: '95x10' }
      - { series: 'dengine_memory_data_limit_bytes{job="dengine",instance="a"}', values: '100x10' }
      - { series: 'dengine_client_connections{job="dengine",instance="a"}', values: '99x10' }
      - { series: 'dengine_client_connections_max{job="dengine",instance="a"}', values: '100x10' }
      - { series: 'dengine_storage_full{job="dengine",instance="a"}', values: '0 1x10' }
      - { series: 'dengine_pages_damaged{job="dengine",instance="a"}', values: '0 1x10' }
      - { series: 'dengine_tls_expiry_seconds{job="dengine",instance="a"}', values: '1209660-60x10' }
    promql_expr_test:
      - eval_time: 0m
        expr: *firing
        exp_samples: []
      - eval_time: 10m
        expr: *firing
        exp_samples:
          - { labels: '{alertname="DEngineQuotaNearlyUsed"}', value: 1 }
          - { labels: '{alertname="DEngineMemoryNearlyUsed"}', value: 1 }
          - { labels: '{alertname="DEnginePagesDamaged"}', value: 1 }
          - { labels: '{alertname="DEngineConnectionsNearlyUsed"}', value: 1 }
          - { labels: '{alertname="DEngineDiskFull"}', value: 1 }
          - { labels: '{alertname="DEngineCertificateExpires"}', value: 1 }

  - name: A certificate for a day alerts only in its last fifth, and one for a year in its last two weeks
    interval: 1h
    input_series:
      - { series: 'dengine_tls_expiry_seconds{job="dengine",instance="a",certificate="node"}', values: '86400-3600x22' }
      - { series: 'dengine_tls_lifetime_seconds{job="dengine",instance="a",certificate="node"}', values: '86400x22' }
      - { series: 'dengine_tls_expiry_seconds{job="dengine",instance="a",certificate="authority"}', values: '1283400-3600x22' }
      - { series: 'dengine_tls_lifetime_seconds{job="dengine",instance="a",certificate="authority"}', values: '31536000x22' }
    promql_expr_test:
      - eval_time: 19h
        expr: *firing
        exp_samples: []
      - eval_time: 20h
        expr: *firing
        exp_samples:
          - { labels: '{alertname="DEngineCertificateExpires"}', value: 1 }
      - eval_time: 21h
        expr: *firing
        exp_samples:
          - { labels: '{alertname="DEngineCertificateExpires"}', value: 2 }

  - name: A certificate is critical in its last three days or its last tenth, whichever is shorter, and after it has expired
    interval: 1m
    input_series:
      - { series: 'dengine_tls_expiry_seconds{job="dengine",instance="year"}', values: '259260 259140 172800' }
      - { series: 'dengine_tls_lifetime_seconds{job="dengine",instance="year"}', values: '31536000x2' }
      - { series: 'dengine_tls_expiry_seconds{job="dengine",instance="day"}', values: '8800 8700 -60' }
      - { series: 'dengine_tls_lifetime_seconds{job="dengine",instance="day"}', values: '86400x2' }
    promql_expr_test:
      - eval_time: 0m
        expr: &critical count by (instance) (ALERTS{alertstate="firing",severity="critical"})
        exp_samples: []
      - eval_time: 1m
        expr: *critical
        exp_samples:
          - { labels: '{instance="year"}', value: 1 }
    alert_rule_test:
      - eval_time: 2m
        alertname: DEngineCertificateExpiryImminent
        exp_alerts:
          - exp_labels: { job: dengine, instance: year, severity: critical }
            exp_annotations:
              summary: A certificate of year expires in 2d 0h 0m 0s.
              description: &renew New TLS connections fail once it has expired. Replace the certificate files now. Do not restart any node, because it could not reconnect.
              runbook_url: docs/operating/runbook.md#if-certificates-expire
          - exp_labels: { job: dengine, instance: day, severity: critical }
            exp_annotations:
              summary: A certificate of day has expired.
              description: *renew
              runbook_url: docs/operating/runbook.md#if-certificates-expire

  - name: Damage and a loss before the first scrape alert for an hour
    interval: 1m
    input_series:
      - { series: 'process_start_time_seconds{job="dengine",instance="a"}', values: '0x90' }
      - { series: 'dengine_was_damaged{job="dengine",instance="a"}', values: '1x90' }
      - { series: 'dengine_log_repairs_total{job="dengine",instance="a"}', values: '0x90' }
      - { series: 'dengine_losses_accepted_total{job="dengine",instance="a"}', values: '1x90' }
    promql_expr_test:
      - eval_time: 5m
        expr: *firing
        exp_samples:
          - { labels: '{alertname="DEngineDamageAtStart"}', value: 1 }
          - { labels: '{alertname="DEngineLossAccepted"}', value: 1 }
      - eval_time: 70m
        expr: *firing
        exp_samples: []

  - name: So do damage and a loss at a node that has long run
    interval: 1m
    input_series:
      - { series: 'process_start_time_seconds{job="dengine",instance="a"}', values: '0x200' }
      - { series: 'dengine_scrub_repairs_total{job="dengine",instance="a"}', values: '0x90 1x110' }
      - { series: 'dengine_losses_accepted_total{job="dengine",instance="a"}', values: '0x90 1x110' }
    promql_expr_test:
      - eval_time: 80m
        expr: *firing
        exp_samples: []
      - eval_time: 100m
        expr: *firing
        exp_samples:
          - { labels: '{alertname="DEngineDamageFound"}', value: 1 }
          - { labels: '{alertname="DEngineLossAccepted"}', value: 1 }
      - eval_time: 170m
        expr: *firing
        exp_samples: []

  - name: A wrong state alerts at once, and a recovery only if it lasts
    interval: 1m
    input_series:
      - { series: 'dengine_state_doubt_index{job="dengine",instance="a"}', values: '7 0x10' }
      - { series: 'dengine_halted_state_machines{job="dengine",instance="a"}', values: '1 0x10' }
      - { series: 'dengine_is_recovering{job="dengine",instance="a"}', values: '1x10' }
    promql_expr_test:
      - eval_time: 0m
        expr: *firing
        exp_samples:
          - { labels: '{alertname="DEngineStatesDiffer"}', value: 1 }
          - { labels: '{alertname="DEngineStateMachineHalted"}', value: 1 }
      - eval_time: 6m
        expr: *firing
        exp_samples:
          - { labels: '{alertname="DEngineRecovering"}', value: 1 }

  - name: Requests that a node fails alert, and a caller's mistakes do not
    interval: 1m
    input_series:
      - { series: 'dengine_requests_total{job="dengine",instance="a",face="grpc",outcome="ok"}', values: '0+900x30' }
      - { series: 'dengine_requests_total{job="dengine",instance="a",face="grpc",outcome="permission_denied"}', values: '0+900x30' }
      - { series: 'dengine_requests_total{job="dengine",instance="a",face="grpc",outcome="overloaded"}', values: '0x10 200+200x19' }
    promql_expr_test:
      - eval_time: 10m
        expr: *firing
        exp_samples: []
      - eval_time: 20m
        expr: *firing
        exp_samples:
          - { labels: '{alertname="DEngineRequestsFail"}', value: 1 }

  - name: A tenant at its quota pages no one, and its refusals hide no failure of the node
    interval: 1m
    input_series:
      - { series: 'dengine_requests_total{job="dengine",instance="a",face="grpc",outcome="ok"}', values: '0+900x30' }
      - { series: 'dengine_requests_total{job="dengine",instance="a",face="grpc",outcome="quota"}', values: '0+90000x30' }
      - { series: 'dengine_requests_total{job="dengine",instance="a",face="grpc",outcome="no_leader"}', values: '0x10 200+200x19' }
    promql_expr_test:
      - eval_time: 10m
        expr: *firing
        exp_samples: []
      - eval_time: 20m
        expr: *firing
        exp_samples:
          - { labels: '{alertname="DEngineRequestsFail"}', value: 1 }

  - name: A tenant near a limit is warned of once for all nodes, and a limit of zero never
    interval: 1m
    input_series:
      - { series: 'dengine_quota_used{job="dengine",instance="a",prefix="shop/",resource="keys"}', values: '50x5 91x10' }
      - { series: 'dengine_quota_limit{job="dengine",instance="a",prefix="shop/",resource="keys"}', values: '100x16' }
      - { series: 'dengine_quota_used{job="dengine",instance="b",prefix="shop/",resource="keys"}', values: '50x5 91x10' }
      - { series: 'dengine_quota_limit{job="dengine",instance="b",prefix="shop/",resource="keys"}', values: '100x16' }
      - { series: 'dengine_quota_used{job="dengine",instance="b",user="shop",resource="requests_per_second"}', values: '0x5 480x10' }
      - { series: 'dengine_quota_limit{job="dengine",instance="b",user="shop",resource="requests_per_second"}', values: '500x16' }
      - { series: 'dengine_quota_used{job="dengine",instance="a",prefix="frozen/",resource="keys"}', values: '7x16' }
      - { series: 'dengine_quota_limit{job="dengine",instance="a",prefix="frozen/",resource="keys"}', values: '0x16' }
    promql_expr_test:
      - eval_time: 5m
        expr: *firing
        exp_samples: []
      - eval_time: 15m
        expr: count by (alertname, severity) (ALERTS{alertstate="firing"})
        exp_samples:
          - { labels: '{alertname="DEngineTenantQuotaNearlyUsed",severity="warning"}', value: 2 }

  - name: Slow requests of one method alert, however many quick ones there are of another
    interval: 1m
    input_series:
      - { series: 'dengine_request_duration_seconds_bucket{job="dengine",instance="a",face="native",method="get",le="1"}', values: '0+90000x30' }
      - { series: 'dengine_request_duration_seconds_bucket{job="dengine",instance="a",face="native",method="get",le="+Inf"}', values: '0+90000x30' }
      - { series: 'dengine_request_duration_seconds_bucket{job="dengine",instance="a",face="native",method="put",le="1"}', values: '0+90x30' }
      - { series: 'dengine_request_duration_seconds_bucket{job="dengine",instance="a",face="native",method="put",le="2.5"}', values: '0+100x30' }
      - { series: 'dengine_request_duration_seconds_bucket{job="dengine",instance="a",face="native",method="put",le="+Inf"}', values: '0+100x30' }
    promql_expr_test:
      - eval_time: 5m
        expr: *firing
        exp_samples: []
      - eval_time: 15m
        expr: *firing
        exp_samples:
          - { labels: '{alertname="DEngineRequestsSlow"}', value: 1 }

  - name: A stuck event handler alerts if it lasts, also across a change of the leader
    interval: 1m
    input_series:
      - { series: 'dengine_stuck_event_handlers{job="dengine",instance="a"}', values: '1 0x9 1 1 1 0x30' }
      - { series: 'dengine_stuck_event_handlers{job="dengine",instance="b"}', values: '0x14 1x5 0x20' }
    promql_expr_test:
      - eval_time: 6m
        expr: *firing
        exp_samples: []
      - eval_time: 17m
        expr: *firing
        exp_samples:
          - { labels: '{alertname="DEngineEventHandlerStuck"}', value: 1 }
      - eval_time: 25m
        expr: *firing
        exp_samples: []

  - name: A stuck call handler alerts if it lasts, also across a change of the leader, and a late outcome alerts for an hour
    interval: 1m
    input_series:
      - { series: 'dengine_stuck_call_handlers{job="dengine",instance="a",machine="shop",call="Charge"}', values: '1 0x9 1 1 1 0x90' }
      - { series: 'dengine_stuck_call_handlers{job="dengine",instance="b",machine="shop",call="Charge"}', values: '0x14 1x5 0x80' }
      - { series: 'dengine_late_call_outcomes_total{job="dengine",instance="b",machine="shop",call="Charge"}', values: '0x22 1x80' }
    promql_expr_test:
      - eval_time: 6m
        expr: *firing
        exp_samples: []
      - eval_time: 17m
        expr: *firing
        exp_samples:
          - { labels: '{alertname="DEngineCallHandlerStuck"}', value: 1 }
      - eval_time: 25m
        expr: *firing
        exp_samples:
          - { labels: '{alertname="DEngineCallOutcomeLate"}', value: 1 }
      - eval_time: 90m
        expr: *firing
        exp_samples: []

  - name: Failed timers and results alert once for all nodes, until they are retried
    interval: 1m
    input_series:
      - { series: 'dengine_failed_timers{job="dengine",instance="a",machine="shop"}', values: '0 2x9 0x10' }
      - { series: 'dengine_failed_timers{job="dengine",instance="b",machine="shop"}', values: '0 2x9 0x10' }
      - { series: 'dengine_failed_call_results{job="dengine",instance="a",machine="shop"}', values: '0x5 1x9 0x5' }
    promql_expr_test:
      - eval_time: 4m
        expr: *firing
        exp_samples:
          - { labels: '{alertname="DEngineTimerFailed"}', value: 1 }
      - eval_time: 9m
        expr: *firing
        exp_samples:
          - { labels: '{alertname="DEngineTimerFailed"}', value: 1 }
          - { labels: '{alertname="DEngineCallResultFailed"}', value: 1 }
      - eval_time: 18m
        expr: *firing
        exp_samples: []

  - name: A failed migration alerts once for all nodes, until it succeeds
    interval: 1m
    input_series:
      - { series: 'dengine_database_pending_migrations{job="dengine",instance="a",machine="shop"}', values: '0 1x9 0x10' }
      - { series: 'dengine_database_pending_migrations{job="dengine",instance="b",machine="shop"}', values: '0 1x9 0x10' }
    promql_expr_test:
      - eval_time: 4m
        expr: *firing
        exp_samples:
          - { labels: '{alertname="DEngineMigrationFailed"}', value: 1 }
      - eval_time: 18m
        expr: *firing
        exp_samples: []

  - name: A long write alerts once for all nodes, until the slowest has finished it, and a series of short writes does not
    interval: 1m
    input_series:
      - { series: 'dengine_database_running_write_seconds{job="dengine",instance="a",machine="shop"}', values: '0 20x4 30+60x2 0x5' }
      - { series: 'dengine_database_running_write_seconds{job="dengine",instance="b",machine="shop"}', values: '0 20x4 30+60x4 0x3' }
    promql_expr_test:
      - eval_time: 5m
        expr: *firing
        exp_samples: []
      - eval_time: 8m
        expr: *firing
        exp_samples:
          - { labels: '{alertname="DEngineLongWrite"}', value: 1 }
      - eval_time: 10m
        expr: *firing
        exp_samples:
          - { labels: '{alertname="DEngineLongWrite"}', value: 1 }
      - eval_time: 13m
        expr: *firing
        exp_samples: []

  - name: Dropped timers alert for an hour, and not again when a node replays its log
    interval: 1m
    input_series:
      - { series: 'dengine_dropped_timers_total{job="dengine",instance="a",machine="shop"}', values: '0x70 5x79 0 2 5x30' }
      - { series: 'dengine_dropped_timers_total{job="dengine",instance="b",machine="shop"}', values: '0x70 5x112' }
    promql_expr_test:
      - eval_time: 69m
        expr: *firing
        exp_samples: []
      - eval_time: 75m
        expr: *firing
        exp_samples:
          - { labels: '{alertname="DEngineTimersDropped"}', value: 1 }
      - eval_time: 160m
        expr: *firing
        exp_samples: []

  - name: An archive alerts when it stays behind and after a gap, and a cluster without one never does
    interval: 1m
    input_series:
      - { series: 'dengine_backup_age_seconds{job="dengine",instance="a"}', values: '3 60 120 180 2x5 60+60x11 0x80' }
      - { series: 'dengine_backup_age_seconds{job="dengine",instance="witness"}', values: '-1x100' }
      - { series: 'dengine_backup_age_seconds{job="dengine-other",instance="b"}', values: '-1x100' }
      - { series: 'dengine_backup_gaps_total{job="dengine",instance="a"}', values: '0x21 1x80' }
    promql_expr_test:
      - eval_time: 4m
        expr: *firing
        exp_samples: []
      - eval_time: 20m
        expr: *firing
        exp_samples:
          - { labels: '{alertname="DEngineBackupLate"}', value: 1 }
      - eval_time: 25m
        expr: *firing
        exp_samples:
          - { labels: '{alertname="DEngineBackupGap"}', value: 1 }
      - eval_time: 90m
        expr: *firing
        exp_samples: []

  - name: A cluster alerts while its archive keeps it from forming
    interval: 1m
    input_series:
      - { series: 'dengine_backup_left_behind{job="dengine",instance="a"}', values: '1x9 0x10' }
      - { series: 'dengine_backup_left_behind{job="dengine",instance="b"}', values: '0x20' }
    promql_expr_test:
      - eval_time: 2m
        expr: *firing
        exp_samples:
          - { labels: '{alertname="DEngineArchiveLeftBehind"}', value: 1 }
      - eval_time: 15m
        expr: *firing
        exp_samples: []

  - name: A leader alerts when it cannot write or list the archive, or write a full backup, but not for an old backup of an idle cluster
    interval: 1m
    input_series:
      - { series: 'dengine_backup_age_seconds{job="dengine",instance="a"}', values: '0+60x15 0x90' }
      - { series: 'dengine_backup_failures_total{job="dengine",instance="a"}', values: '0+50x15 750x90' }
      - { series: 'dengine_backup_listing_overdue_seconds{job="dengine",instance="a"}', values: '0x19 0+60x15 0x70' }
      - { series: 'dengine_backup_full_overdue_seconds{job="dengine",instance="a"}', values: '0+60x70 0x30' }
      - { series: 'dengine_backup_full_age_seconds{job="dengine",instance="a"}', values: '900000+60x100' }
    promql_expr_test:
      - eval_time: 12m
        expr: *firing
        exp_samples:
          - { labels: '{alertname="DEngineBackupLate"}', value: 1 }
          - { labels: '{alertname="DEngineLeaderCannotArchive"}', value: 1 }
      - eval_time: 33m
        expr: *firing
        exp_samples:
          - { labels: '{alertname="DEngineArchiveUnlisted"}', value: 1 }
      - eval_time: 65m
        expr: *firing
        exp_samples:
          - { labels: '{alertname="DEngineFullBackupOverdue"}', value: 1 }
      - eval_time: 90m
        expr: *firing
        exp_samples: []
