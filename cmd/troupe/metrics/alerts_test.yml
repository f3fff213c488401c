# Run with `promtool test rules alerts_test.yml`. Each test has a broker that must trigger the alert (bad) and a
# similar one that must not (good).
rule_files: [alerts.yml]
evaluation_interval: 1m

tests:
  - name: broker down for longer than a restart
    interval: 1m
    input_series:
      - {series: 'up{job="troupe", instance="bad"}', values: '1 0x9'}
      - {series: 'up{job="troupe", instance="good"}', values: '1 0 1x8'}
    promql_expr_test:
      - expr: ALERTS{alertstate="firing"}
        eval_time: 5m
        exp_samples: [{labels: 'ALERTS{alertname="TroupeBrokerDown", alertstate="firing", job="troupe", instance="bad", severity="critical"}', value: 1}]

  - name: slow broker
    interval: 1m
    input_series:
      - {series: 'troupe_actors_demoted_since_timestamp_seconds{job="troupe", instance="bad", cause="slow"}', values: '0 60x9'}
      - {series: 'troupe_actors_demoted_since_timestamp_seconds{job="troupe", instance="good", cause="slow"}', values: '0 60 0x8'}
      - {series: 'troupe_actors_demotion_latency_seconds{job="troupe", instance="bad", of="itself", step="write"}', values: '0 0.2x9'}
      - {series: 'troupe_actors_demotion_latency_seconds{job="troupe", instance="bad", of="peers", step="write"}', values: '0 0.002x9'}
    promql_expr_test:
      - expr: ALERTS{alertstate="firing"}
        eval_time: 5m
        exp_samples: [{labels: 'ALERTS{alertname="TroupeBrokerSlow", alertstate="firing", job="troupe", instance="bad", cause="slow", severity="warning"}', value: 1}]
    alert_rule_test:
      - alertname: TroupeBrokerSlow
        eval_time: 5m
        exp_alerts:
          - exp_labels: {job: troupe, instance: bad, cause: slow, severity: warning}
            exp_annotations:
              summary: "Broker bad has been demoted for slowness since 1970-01-01 00:01:00 +0000 UTC"
              evidence: "write of itself 200ms, write of peers 2ms"
              next: "It leads only what no other broker can, and returns automatically. Check its disk, network and CPU; see DEGRADED.md."

  - name: forgotten demotion
    interval: 1m
    input_series:
      - {series: 'troupe_actors_demoted_since_timestamp_seconds{job="troupe", instance="bad", cause="operator"}', values: '0 60x70'}
      - {series: 'troupe_actors_demoted_since_timestamp_seconds{job="troupe", instance="good", cause="operator"}', values: '0x30 1860x40'}
    promql_expr_test:
      - expr: ALERTS{alertstate="firing"}
        eval_time: 65m
        exp_samples: [{labels: 'ALERTS{alertname="TroupeBrokerDemoted", alertstate="firing", job="troupe", instance="bad", cause="operator", severity="warning"}', value: 1}]

  - name: broken link
    interval: 1m
    input_series:
      - {series: 'troupe_actors_broken_links{job="troupe", instance="bad"}', values: '0 1x9'}
      - {series: 'troupe_actors_broken_links{job="troupe", instance="good"}', values: '0x4 1 0x4'}
    promql_expr_test:
      - expr: ALERTS{alertstate="firing"}
        eval_time: 5m
        exp_samples: [{labels: 'ALERTS{alertname="TroupeLinkBroken", alertstate="firing", job="troupe", instance="bad", severity="critical"}', value: 1}]

  - name: persistent problems
    interval: 1m
    input_series:
      - {series: 'troupe_actors_problems{job="troupe", instance="bad"}', values: '0 2x9'}
      - {series: 'troupe_actors_problems{job="troupe", instance="good"}', values: '0 2 2 0x7'}
    promql_expr_test:
      - expr: ALERTS{alertstate="firing"}
        eval_time: 8m
        exp_samples: [{labels: 'ALERTS{alertname="TroupeProblems", alertstate="firing", job="troupe", instance="bad", severity="critical"}', value: 1}]

  - name: server-side errors
    interval: 1m
    input_series:
      - {series: 'troupe_gateway_errors_total{job="troupe", instance="bad", code="DISK_FULL"}', values: '0+60x20'}
      - {series: 'troupe_gateway_errors_total{job="troupe", instance="good", code="NOT_LEADER"}', values: '0+60x20'}
      - {series: 'troupe_gateway_errors_total{job="troupe", instance="good", code="UNAVAILABLE"}', values: '0 3x20'}
    promql_expr_test:
      - expr: ALERTS{alertstate="firing"}
        eval_time: 15m
        exp_samples: [{labels: 'ALERTS{alertname="TroupeErrors", alertstate="firing", job="troupe", instance="bad", code="DISK_FULL", severity="warning"}', value: 1}]

  - name: corrupt segment found hours ago
    interval: 1h
    input_series:
      - {series: 'troupe_wal_scrub_damaged_segments_total{job="troupe", instance="bad"}', values: '0x2 1x9'}
      - {series: 'troupe_wal_scrub_damaged_segments_total{job="troupe", instance="good"}', values: '1x12'}
    promql_expr_test:
      - expr: ALERTS{alertstate="firing"}
        eval_time: 10h
        exp_samples: [{labels: 'ALERTS{alertname="TroupeDamagedSegments", alertstate="firing", job="troupe", instance="bad", severity="critical"}', value: 1}]

  - name: scrub behind
    interval: 1h
    input_series:
      - {series: 'troupe_wal_scrub_overdue_seconds{job="troupe", instance="bad"}', values: '0+3600x3'}
      - {series: 'troupe_wal_scrub_overdue_seconds{job="troupe", instance="good"}', values: '0 0 600 0'}
    promql_expr_test:
      - expr: ALERTS{alertstate="firing"}
        eval_time: 2h
        exp_samples: [{labels: 'ALERTS{alertname="TroupeScrubBehind", alertstate="firing", job="troupe", instance="bad", severity="warning"}', value: 1}]

  - name: abandoned replicas
    interval: 1m
    input_series:
      - {series: 'troupe_wal_abandoned_bytes{job="troupe", instance="bad"}', values: '0 5000x9'}
      - {series: 'troupe_wal_abandoned_bytes{job="troupe", instance="good"}', values: '5000 0x9'}
    promql_expr_test:
      - expr: ALERTS{alertstate="firing"}
        eval_time: 5m
        exp_samples: [{labels: 'ALERTS{alertname="TroupeAbandonedReplicas", alertstate="firing", job="troupe", instance="bad", severity="warning"}', value: 1}]

  - name: free space below the disk reserve
    interval: 1m
    input_series:
      - {series: 'troupe_wal_disk_free_bytes{job="troupe", instance="bad"}', values: '900000000x10'}
      - {series: 'troupe_wal_disk_free_bytes{job="troupe", instance="good"}', values: '1100000000x10'}
      - {series: 'troupe_wal_disk_reserve_bytes{job="troupe", instance="bad"}', values: '1000000000x10'}
      - {series: 'troupe_wal_disk_reserve_bytes{job="troupe", instance="good"}', values: '1000000000x10'}
    promql_expr_test:
      - expr: ALERTS{alertstate="firing"}
        eval_time: 5m
        exp_samples: [{labels: 'ALERTS{alertname="TroupeDiskFull", alertstate="firing", job="troupe", instance="bad", severity="critical"}', value: 1}]

  - name: disk full within a day, but not a large disk at the same write rate
    interval: 4m
    input_series:
      - {series: 'troupe_wal_disk_free_bytes{job="troupe", instance="bad"}', values: '4000000000-20000000x30'}
      - {series: 'troupe_wal_disk_free_bytes{job="troupe", instance="good"}', values: '900000000000-20000000x30'}
      - {series: 'troupe_wal_disk_reserve_bytes{job="troupe", instance="bad"}', values: '1000000000x30'}
      - {series: 'troupe_wal_disk_reserve_bytes{job="troupe", instance="good"}', values: '1000000000x30'}
    promql_expr_test:
      - expr: ALERTS{alertstate="firing"}
        eval_time: 100m
        exp_samples: [{labels: 'ALERTS{alertname="TroupeDiskFills", alertstate="firing", job="troupe", instance="bad", severity="warning"}', value: 1}]

  - name: slow fsyncs above and below the 99th percentile
    interval: 1m
    input_series:
      - {series: 'troupe_wal_sync_duration_seconds_bucket{job="troupe", instance="bad", le="0.1"}', values: '0+980x40'}
      - {series: 'troupe_wal_sync_duration_seconds_bucket{job="troupe", instance="bad", le="0.5"}', values: '0+1000x40'}
      - {series: 'troupe_wal_sync_duration_seconds_bucket{job="troupe", instance="bad", le="+Inf"}', values: '0+1000x40'}
      - {series: 'troupe_wal_sync_duration_seconds_bucket{job="troupe", instance="good", le="0.1"}', values: '0+995x40'}
      - {series: 'troupe_wal_sync_duration_seconds_bucket{job="troupe", instance="good", le="0.5"}', values: '0+1000x40'}
      - {series: 'troupe_wal_sync_duration_seconds_bucket{job="troupe", instance="good", le="+Inf"}', values: '0+1000x40'}
    promql_expr_test:
      - expr: ALERTS{alertstate="firing"}
        eval_time: 30m
        exp_samples: [{labels: 'ALERTS{alertname="TroupeSlowDisk", alertstate="firing", job="troupe", instance="bad", severity="warning"}', value: 1}]

  - name: 200 entries per fsync, but not 20
    interval: 1m
    input_series:
      - {series: 'troupe_wal_sync_entries_sum{job="troupe", instance="bad"}', values: '0+200000x40'}
      - {series: 'troupe_wal_sync_entries_count{job="troupe", instance="bad"}', values: '0+1000x40'}
      - {series: 'troupe_wal_sync_entries_sum{job="troupe", instance="good"}', values: '0+20000x40'}
      - {series: 'troupe_wal_sync_entries_count{job="troupe", instance="good"}', values: '0+1000x40'}
    promql_expr_test:
      - expr: ALERTS{alertstate="firing"}
        eval_time: 30m
        exp_samples: [{labels: 'ALERTS{alertname="TroupeCrowdedSyncs", alertstate="firing", job="troupe", instance="bad", severity="warning"}', value: 1}]

  - name: stuck batches, but not steady load or one batch always in flight
    interval: 1m
    input_series:
      - {series: 'troupe_partitions_uncommitted_bytes{job="troupe", instance="bad"}', values: '0 1000+1000x5 6000x20'}
      - {series: 'troupe_partitions_uncommitted_bytes{job="troupe", instance="good"}', values: '900000 1000000 800000 950000 900000 1000000 800000 950000 900000 1000000 800000 950000 900000 1000000 800000 950000 900000 1000000'}
      - {series: 'troupe_partitions_uncommitted_bytes{job="troupe", instance="steady"}', values: '1000x26'}
      - {series: 'troupe_partitions_appended_bytes_total{job="troupe", instance="bad"}', values: '90000 91000+1000x5 96000x20'}
      - {series: 'troupe_partitions_appended_bytes_total{job="troupe", instance="good"}', values: '0+9000000x26'}
      - {series: 'troupe_partitions_appended_bytes_total{job="troupe", instance="steady"}', values: '0+60000x26'}
    promql_expr_test:
      - expr: ALERTS{alertstate="firing"}
        eval_time: 15m
        exp_samples: [{labels: 'ALERTS{alertname="TroupeStuckBatches", alertstate="firing", job="troupe", instance="bad", severity="critical"}', value: 1}]

  - name: broker down, but not one that left
    interval: 1m
    input_series:
      - {series: 'troupe_membership_members{job="troupe", instance="bad", state="down"}', values: '0 1x9'}
      - {series: 'troupe_membership_members{job="troupe", instance="good", state="left"}', values: '0 1x9'}
    promql_expr_test:
      - expr: ALERTS{alertstate="firing"}
        eval_time: 5m
        exp_samples: [{labels: 'ALERTS{alertname="TroupeMemberDown", alertstate="firing", job="troupe", instance="bad", state="down", severity="critical"}', value: 1}]

  - name: growing follower lag, but not shrinking lag
    interval: 1m
    input_series:
      - {series: 'troupe_partitions_followers{job="troupe", instance="bad", state="behind"}', values: '2x30'}
      - {series: 'troupe_partitions_followers{job="troupe", instance="good", state="behind"}', values: '2x30'}
      - {series: 'troupe_partitions_lacked_records{job="troupe", instance="bad"}', values: '1000000+100x30'}
      - {series: 'troupe_partitions_lacked_records{job="troupe", instance="good"}', values: '1000000-1000x30'}
    promql_expr_test:
      - expr: ALERTS{alertstate="firing"}
        eval_time: 20m
        exp_samples: [{labels: 'ALERTS{alertname="TroupeFollowersBehind", alertstate="firing", job="troupe", instance="bad", state="behind", severity="warning"}', value: 1}]

  - name: peer connection to only one of two other brokers
    interval: 1m
    input_series:
      - {series: 'troupe_actors_peer_links{job="troupe", instance="bad"}', values: '1x9'}
      - {series: 'troupe_actors_peer_links{job="troupe", instance="good"}', values: '2x9'}
      - {series: 'troupe_membership_members{job="troupe", instance="bad", state="alive"}', values: '3x9'}
      - {series: 'troupe_membership_members{job="troupe", instance="good", state="alive"}', values: '3x9'}
    promql_expr_test:
      - expr: ALERTS{alertstate="firing"}
        eval_time: 5m
        exp_samples: [{labels: 'ALERTS{alertname="TroupeLinksMissing", alertstate="firing", job="troupe", instance="bad", severity="critical"}', value: 1}]

  - name: certificate expires in 13 days, but not in 15 or self-issued
    interval: 1m
    input_series:
      - {series: 'troupe_gateway_certificate_end_timestamp_seconds{job="troupe", instance="bad"}', values: '1123200x9'}
      - {series: 'troupe_gateway_certificate_end_timestamp_seconds{job="troupe", instance="good"}', values: '1296000x9'}
      - {series: 'troupe_gateway_certificate_end_timestamp_seconds{job="troupe", instance="own"}', values: '0x9'}
    promql_expr_test:
      - expr: ALERTS{alertstate="firing"}
        eval_time: 5m
        exp_samples: [{labels: 'ALERTS{alertname="TroupeCertificateEnds", alertstate="firing", job="troupe", instance="bad", severity="warning"}', value: 1}]

  - name: peer certificate expires in 13 days, but not a CA in 15 or none
    interval: 1m
    input_series:
      - {series: 'troupe_cmd_certificate_end_timestamp_seconds{job="troupe", instance="bad", use="peer"}', values: '1123200x9'}
      - {series: 'troupe_cmd_certificate_end_timestamp_seconds{job="troupe", instance="bad", use="client_ca"}', values: '1296000x9'}
      - {series: 'troupe_cmd_certificate_end_timestamp_seconds{job="troupe", instance="bad", use="oidc_ca"}', values: '0x9'}
    promql_expr_test:
      - expr: ALERTS{alertstate="firing"}
        eval_time: 5m
        exp_samples: [{labels: 'ALERTS{alertname="TroupePeerOrCACertificateEnds", alertstate="firing", job="troupe", instance="bad", severity="warning", use="peer"}', value: 1}]

  - name: disk 90% full, but not 80%, briefly 90% or not measured
    interval: 1m
    input_series:
      - {series: 'troupe_wal_disk_free_bytes{job="troupe", instance="bad"}', values: '100x20'}
      - {series: 'troupe_wal_disk_total_bytes{job="troupe", instance="bad"}', values: '1000x20'}
      - {series: 'troupe_wal_disk_free_bytes{job="troupe", instance="good"}', values: '200x20'}
      - {series: 'troupe_wal_disk_total_bytes{job="troupe", instance="good"}', values: '1000x20'}
      - {series: 'troupe_wal_disk_free_bytes{job="troupe", instance="brief"}', values: '200x10 100x9'}
      - {series: 'troupe_wal_disk_total_bytes{job="troupe", instance="brief"}', values: '1000x20'}
      - {series: 'troupe_wal_disk_free_bytes{job="troupe", instance="starting"}', values: '0x20'}
      - {series: 'troupe_wal_disk_total_bytes{job="troupe", instance="starting"}', values: '0x20'}
    promql_expr_test:
      - expr: ALERTS{alertstate="firing"}
        eval_time: 20m
        exp_samples: [{labels: 'ALERTS{alertname="TroupeDiskUsageHigh", alertstate="firing", job="troupe", instance="bad", severity="warning"}', value: 1}]

  - name: majority lost, but not an election
    interval: 1m
    input_series:
      - {series: 'troupe_partitions_offline{job="troupe", instance="bad"}', values: '0 0 7x8'}
      - {series: 'troupe_partitions_offline{job="troupe", instance="good"}', values: '0 7 0 7 0x6'}
    promql_expr_test:
      - expr: ALERTS{alertstate="firing"}
        eval_time: 3m
        exp_samples: [{labels: 'ALERTS{alertname="TroupePartitionsOffline", alertstate="firing", job="troupe", instance="bad", severity="critical"}', value: 1}]
      - expr: count_over_time(ALERTS{alertstate="firing", instance="good"}[10m])
        eval_time: 10m
        exp_samples: []

  - name: under-replicated across a change of leaders, but not during a restart
    interval: 1m
    input_series:
      - {series: 'troupe_partitions_under_replicated{job="bad", instance="a"}', values: '0 4x5 0x9'}
      - {series: 'troupe_partitions_under_replicated{job="bad", instance="b"}', values: '0x6 4x9'}
      - {series: 'troupe_partitions_under_replicated{job="good", instance="c"}', values: '0 4x5 0x9'}
    promql_expr_test:
      - expr: ALERTS{alertstate="firing"}
        eval_time: 12m
        exp_samples: [{labels: 'ALERTS{alertname="TroupeUnderReplicated", alertstate="firing", job="bad", severity="warning"}', value: 1}]
      - expr: count_over_time(ALERTS{alertstate="firing", job="good"}[16m])
        eval_time: 16m
        exp_samples: []

  - name: growing lag across a change of coordinators, but not a burst, a backlog, noise or a trickle
    interval: 1m
    input_series:
      - {series: 'troupe_partitions_group_lag_records{job="troupe", instance="a", group="bad", topic="orders"}', values: '0+1000x24 stale'}
      - {series: 'troupe_partitions_group_lag_records{job="troupe", instance="b", group="bad", topic="orders"}', values: '_x25 25000+1000x35'}
      - {series: 'troupe_partitions_group_lag_records{job="troupe", instance="a", group="burst", topic="orders"}', values: '0x20 900000x40'}
      - {series: 'troupe_partitions_group_lag_records{job="troupe", instance="a", group="draining", topic="orders"}', values: '0x20 900000-10000x40'}
      - {series: 'troupe_partitions_group_lag_records{job="troupe", instance="a", group="constant", topic="orders"}', values: '50000x60'}
      - {series: 'troupe_partitions_group_lag_records{job="troupe", instance="a", group="noisy", topic="orders"}', values: '5000 9000 2000 7000 5000 9000 2000 7000 5000 9000 2000 7000 5000 9000 2000 7000 5000 9000 2000 7000 5000 9000 2000 7000 5000 9000 2000 7000 5000 9000 2000 7000 5000 9000 2000 7000 5000 9000 2000 7000 5000 9000 2000 7000 5000 9000 2000 7000 5000 9000 2000 7000 5000 9000 2000 7000 5000 9000 2000 7000'}
      - {series: 'troupe_partitions_group_lag_records{job="troupe", instance="a", group="trickle", topic="orders"}', values: '0+1x60'}
    promql_expr_test:
      - expr: ALERTS{alertstate="firing"}
        eval_time: 35m
        exp_samples: [{labels: 'ALERTS{alertname="TroupeConsumerLagGrowing", alertstate="firing", job="troupe", group="bad", topic="orders", severity="warning"}', value: 1}]
      - expr: count_over_time(ALERTS{alertstate="firing", group!="bad"}[60m])
        eval_time: 60m
        exp_samples: []

  - name: a streams group that stays not ready across a change of coordinators, but not one that starts
    interval: 1m
    input_series:
      - {series: 'troupe_partitions_group_not_ready{job="troupe", instance="a", group="stuck"}', values: '1x3 stale'}
      - {series: 'troupe_partitions_group_not_ready{job="troupe", instance="b", group="stuck"}', values: '_x4 1x6'}
      - {series: 'troupe_partitions_group_not_ready{job="troupe", instance="a", group="starting"}', values: '_x5 1 1 stale'}
    promql_expr_test:
      - expr: ALERTS{alertstate="firing"}
        eval_time: 6m
        exp_samples: [{labels: 'ALERTS{alertname="TroupeStreamsGroupNotReady", alertstate="firing", job="troupe", group="stuck", severity="warning"}', value: 1}]

  - name: compaction that waits or keeps failing, but not a short wait
    interval: 1m
    input_series:
      - {series: 'troupe_partitions_compactions_waiting{job="troupe", instance="full"}', values: '0 2x20'}
      - {series: 'troupe_partitions_compactions_waiting{job="troupe", instance="failing"}', values: '0 1 1 0 1 1 0 1 1 0 1 1 0 1 1 0 1 1 0 1 1'}
      - {series: 'troupe_partitions_compactions_waiting{job="troupe", instance="good"}', values: '0 1x5 0x14'}
    promql_expr_test:
      - expr: ALERTS{alertstate="firing"}
        eval_time: 17m
        exp_samples:
          - {labels: 'ALERTS{alertname="TroupeCompactionStalled", alertstate="firing", job="troupe", instance="full", severity="warning"}', value: 1}
          - {labels: 'ALERTS{alertname="TroupeCompactionStalled", alertstate="firing", job="troupe", instance="failing", severity="warning"}', value: 1}
      - expr: count_over_time(ALERTS{alertstate="firing", instance="good"}[20m])
        eval_time: 20m
        exp_samples: []

  - name: an object store that is down or keeps failing, but not a short outage
    interval: 1m
    input_series:
      - {series: 'troupe_partitions_tier_failing_partitions{job="troupe", instance="down"}', values: '0 2x20'}
      - {series: 'troupe_partitions_tier_failing_partitions{job="troupe", instance="failing"}', values: '0 1 0 0 1 0 0 1 0 0 1 0 0 1 0 0 1 0 0 1 0'}
      - {series: 'troupe_partitions_tier_failing_partitions{job="troupe", instance="good"}', values: '0 1x5 0x14'}
    promql_expr_test:
      - expr: ALERTS{alertstate="firing"}
        eval_time: 17m
        exp_samples:
          - {labels: 'ALERTS{alertname="TroupeTieringFailing", alertstate="firing", job="troupe", instance="down", severity="warning"}', value: 1}
          - {labels: 'ALERTS{alertname="TroupeTieringFailing", alertstate="firing", job="troupe", instance="failing", severity="warning"}', value: 1}
      - expr: count_over_time(ALERTS{alertstate="firing", instance="good"}[20m])
        eval_time: 20m
        exp_samples: []

  - name: dead letters that stay stuck across a change of leaders, but not a short outage
    interval: 1m
    input_series:
      - {series: 'troupe_partitions_queue_stuck_dead_letter_partitions{job="troupe", instance="a", queue="bad", topic="jobs"}', values: '0 1x2 stale'}
      - {series: 'troupe_partitions_queue_stuck_dead_letter_partitions{job="troupe", instance="b", queue="bad", topic="jobs"}', values: '_x4 0 1x10'}
      - {series: 'troupe_partitions_queue_stuck_dead_letter_partitions{job="troupe", instance="a", queue="good", topic="jobs"}', values: '0 1x1 0x12'}
    promql_expr_test:
      - expr: ALERTS{alertstate="firing"}
        eval_time: 7m
        exp_samples:
          - {labels: 'ALERTS{alertname="TroupeQueueDeadLettersStuck", alertstate="firing", job="troupe", queue="bad", topic="jobs", severity="warning"}', value: 1}
      - expr: count_over_time(ALERTS{alertstate="firing", queue=~"good.*"}[15m])
        eval_time: 15m
        exp_samples: []

  - name: records lost to retention, also before the first scrape of a queue
    interval: 1m
    input_series:
      - {series: 'troupe_partitions_queue_lost_records_total{job="troupe", instance="a", queue="bad", topic="jobs"}', values: '0x80 5x100'}
      - {series: 'troupe_partitions_queue_lost_records_total{job="troupe", instance="a", queue="new", topic="jobs"}', values: '_x80 5x100'}
      - {series: 'troupe_partitions_queue_lost_records_total{job="troupe", instance="a", queue="good", topic="jobs"}', values: '0x180'}
    promql_expr_test:
      - expr: ALERTS{alertstate="firing"}
        eval_time: 90m
        exp_samples:
          - {labels: 'ALERTS{alertname="TroupeQueueRecordsLost", alertstate="firing", job="troupe", queue="bad", topic="jobs", severity="critical"}', value: 1}
          - {labels: 'ALERTS{alertname="TroupeQueueRecordsLost", alertstate="firing", job="troupe", queue="new", topic="jobs", severity="critical"}', value: 1}
      - expr: count_over_time(ALERTS{alertstate="firing", queue=~"good.*"}[180m])
        eval_time: 180m
        exp_samples: []
      - expr: ALERTS{alertstate="firing"}
        eval_time: 150m
        exp_samples: []

  - name: a queue that keeps dead records, but not one that is redriven
    interval: 1m
    input_series:
      - {series: 'troupe_partitions_queue_kept_dead_records{job="troupe", instance="a", queue="bad", topic="jobs"}', values: '1x30'}
      - {series: 'troupe_partitions_queue_kept_dead_records{job="troupe", instance="a", queue="good", topic="jobs"}', values: '20x8 0x21'}
    promql_expr_test:
      - expr: ALERTS{alertstate="firing"}
        eval_time: 16m
        exp_samples:
          - {labels: 'ALERTS{alertname="TroupeQueueKeepsDeadRecords", alertstate="firing", job="troupe", queue="bad", topic="jobs", severity="warning"}', value: 1}

  - name: a queue that keeps expired records and then stops writes, but not one that catches up
    interval: 1m
    input_series:
      - {series: 'troupe_partitions_queue_kept_expired_records{job="troupe", instance="a", queue="bad", topic="jobs"}', values: '1+10x30'}
      - {series: 'troupe_partitions_queue_writes_refused{job="troupe", instance="a", queue="bad", topic="jobs"}', values: '0x24 1x5'}
      - {series: 'troupe_partitions_queue_kept_expired_records{job="troupe", instance="a", queue="good", topic="jobs"}', values: '9 5 1 stale'}
      - {series: 'troupe_partitions_queue_writes_refused{job="troupe", instance="a", queue="good", topic="jobs"}', values: '0 0 0 stale'}
    promql_expr_test:
      - expr: ALERTS{alertstate="firing"}
        eval_time: 20m
        exp_samples:
          - {labels: 'ALERTS{alertname="TroupeQueueKeepsExpiredRecords", alertstate="firing", job="troupe", queue="bad", topic="jobs", severity="warning"}', value: 1}
      - expr: ALERTS{alertstate="firing", severity="critical"}
        eval_time: 27m
        exp_samples:
          - {labels: 'ALERTS{alertname="TroupeQueueStopsWrites", alertstate="firing", job="troupe", queue="bad", topic="jobs", severity="critical"}', value: 1}
      - expr: count_over_time(ALERTS{alertstate="firing", queue=~"good.*"}[30m])
        eval_time: 30m
        exp_samples: []

  - name: an overdue record, but not one that waits or is a little late
    interval: 1m
    input_series:
      - {series: 'troupe_partitions_queue_overdue_seconds{job="troupe", instance="a", queue="bad", topic="jobs"}', values: '0+60x15'}
      - {series: 'troupe_partitions_queue_overdue_seconds{job="troupe", instance="a", queue="good", topic="jobs"}', values: '0 60 120 0x12'}
      - {series: 'troupe_partitions_queue_overdue_seconds{job="troupe", instance="a", queue="good and waiting", topic="jobs"}', values: '0x15'}
      - {series: 'troupe_partitions_queue_scheduled_records{job="troupe", instance="a", queue="good and waiting", topic="jobs"}', values: '5000000x15'}
    promql_expr_test:
      - expr: ALERTS{alertstate="firing"}
        eval_time: 10m
        exp_samples:
          - {labels: 'ALERTS{alertname="TroupeQueueOverdue", alertstate="firing", job="troupe", queue="bad", topic="jobs", severity="warning"}', value: 1}
      - expr: count_over_time(ALERTS{alertstate="firing", queue=~"good.*"}[15m])
        eval_time: 15m
        exp_samples: []

  - name: a queue that stays at a limit of size, but not a burst or the limit of locks
    interval: 1m
    input_series:
      - {series: 'troupe_partitions_queue_limited_partitions{job="troupe", instance="a", queue="bad", topic="jobs", limit="size"}', values: '0 1x15'}
      - {series: 'troupe_partitions_queue_limited_partitions{job="troupe", instance="a", queue="good", topic="jobs", limit="size"}', values: '0 1x4 0x10'}
      - {series: 'troupe_partitions_queue_limited_partitions{job="troupe", instance="a", queue="good and busy", topic="jobs", limit="locks"}', values: '1x16'}
    promql_expr_test:
      - expr: ALERTS{alertstate="firing"}
        eval_time: 12m
        exp_samples:
          - {labels: 'ALERTS{alertname="TroupeQueueLimitReached", alertstate="firing", job="troupe", queue="bad", topic="jobs", severity="warning"}', value: 1}
      - expr: count_over_time(ALERTS{alertstate="firing", queue=~"good.*"}[16m])
        eval_time: 16m
        exp_samples: []

  - name: a limit that is nearly reached, but not one with room or with eviction
    interval: 1m
    input_series:
      - {series: 'troupe_partitions_limit_used{job="troupe", instance="a", limit="groups"}', values: '4000x20'}
      - {series: 'troupe_partitions_limit_max{job="troupe", instance="a", limit="groups"}', values: '5000x20'}
      - {series: 'troupe_partitions_limit_used{job="troupe", instance="a", limit="users"}', values: '7999x20'}
      - {series: 'troupe_partitions_limit_max{job="troupe", instance="a", limit="users"}', values: '10000x20'}
      - {series: 'troupe_partitions_limit_used{job="troupe", instance="a", limit="producers"}', values: '10000x20'}
      - {series: 'troupe_partitions_limit_max{job="troupe", instance="a", limit="producers"}', values: '10000x20'}
    promql_expr_test:
      - expr: ALERTS{alertstate="firing"}
        eval_time: 17m
        exp_samples:
          - {labels: 'ALERTS{alertname="TroupeLimitNear", alertstate="firing", job="troupe", limit="groups", severity="warning"}', value: 1}

  - name: too many idle groups raise one alert, which names the group
    interval: 1m
    input_series:
      - {series: 'troupe_partitions_limit_used{job="troupe", instance="a", limit="idle_groups"}', values: '800x20'}
      - {series: 'troupe_partitions_limit_max{job="troupe", instance="a", limit="idle_groups"}', values: '1000x20'}
      - {series: 'troupe_partitions_group_next_to_expire{job="troupe", instance="a", group="monthly"}', values: '1x20'}
    promql_expr_test:
      - expr: ALERTS{alertstate="firing"}
        eval_time: 17m
        exp_samples:
          - {labels: 'ALERTS{alertname="TroupeIdleGroupMayExpire", alertstate="firing", job="troupe", group="monthly", severity="warning"}', value: 1}

  - name: a transaction that stays open, but not one that ends after ten minutes
    interval: 1m
    input_series:
      - {series: 'troupe_partitions_held_by_transaction_seconds{job="troupe", instance="a", topic="orders", partition="0", transactional_id="bad"}', values: '60+60x20'}
      - {series: 'troupe_partitions_held_by_transaction_seconds{job="troupe", instance="a", topic="orders", partition="1", transactional_id="good"}', values: '60+60x9 60+60x9'}
    promql_expr_test:
      - expr: ALERTS{alertstate="firing"}
        eval_time: 17m
        exp_samples:
          - {labels: 'ALERTS{alertname="TroupeTransactionOpen", alertstate="firing", job="troupe", instance="a", topic="orders", partition="0", transactional_id="bad", severity="warning"}', value: 1}

  - name: backups that stopped succeeding, but not slow or daily ones
    interval: 1m
    input_series:
      - {series: 'troupe_backup_last_success_timestamp_seconds{job="troupe-backup", instance="bad"}', values: '0+60x10 600x50'}
      - {series: 'troupe_backup_interval_seconds{job="troupe-backup", instance="bad"}', values: '300x60'}
      - {series: 'troupe_backup_duration_seconds{job="troupe-backup", instance="bad"}', values: '5x60'}
      - {series: 'troupe_backup_last_success_timestamp_seconds{job="troupe-backup", instance="slow"}', values: '0x60'}
      - {series: 'troupe_backup_interval_seconds{job="troupe-backup", instance="slow"}', values: '300x60'}
      - {series: 'troupe_backup_duration_seconds{job="troupe-backup", instance="slow"}', values: '1800x60'}
      - {series: 'troupe_backup_last_success_timestamp_seconds{job="troupe-backup", instance="daily"}', values: '0x60'}
      - {series: 'troupe_backup_interval_seconds{job="troupe-backup", instance="daily"}', values: '86400x60'}
      - {series: 'troupe_backup_duration_seconds{job="troupe-backup", instance="daily"}', values: '5x60'}
    promql_expr_test:
      - expr: ALERTS{alertstate="firing"}
        eval_time: 55m
        exp_samples:
          - {labels: 'ALERTS{alertname="TroupeBackupStale", alertstate="firing", job="troupe-backup", instance="bad", severity="warning"}', value: 1}

  - name: a scheduled backup that is down or gone, but not one that restarts
    interval: 1m
    input_series:
      - {series: 'up{job="troupe-backup", instance="down"}', values: '1 0x30'}
      - {series: 'up{job="troupe-backup", instance="gone"}', values: '1 1 stale'}
      - {series: 'up{job="troupe-backup", instance="good"}', values: '1 0x5 1x25'}
    promql_expr_test:
      - expr: ALERTS{alertstate="firing"}
        eval_time: 25m
        exp_samples:
          - {labels: 'ALERTS{alertname="TroupeBackupDown", alertstate="firing", job="troupe-backup", instance="down", severity="warning"}', value: 1}
          - {labels: 'ALERTS{alertname="TroupeBackupDown", alertstate="firing", job="troupe-backup", instance="gone", severity="warning"}', value: 1}

  - name: pruning that keeps failing
    interval: 1m
    input_series:
      - {series: 'troupe_backup_prune_failing{job="troupe-backup", instance="bad"}', values: '0 1x70'}
      - {series: 'troupe_backup_prune_failing{job="troupe-backup", instance="good"}', values: '0 1x10 0x60'}
    promql_expr_test:
      - expr: ALERTS{alertstate="firing"}
        eval_time: 65m
        exp_samples:
          - {labels: 'ALERTS{alertname="TroupeBackupPruneFailing", alertstate="firing", job="troupe-backup", instance="bad", severity="warning"}', value: 1}
