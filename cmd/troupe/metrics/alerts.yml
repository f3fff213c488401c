# Prometheus alerting rules for Troupe. METRICS.md lists them under "Alerts", and alerts_test.yml tests each one.
#
# Name the scrape job troupe: TroupeBrokerDown selects it by that name. The instance label identifies the broker.
# Severity: critical needs action now; warning can wait for working hours.
groups:
  - name: troupe
    rules:
      - alert: TroupeBrokerDown
        expr: up{job="troupe"} == 0
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "Prometheus cannot scrape broker {{ $labels.instance }}"
          next: "Run `troupe cluster status` against another broker, then restart this one. At startup it repairs torn writes and keeps every record that it had fsynced."

      - alert: TroupeProblems
        expr: troupe_actors_problems > 0
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "Broker {{ $labels.instance }} reports {{ $value }} problems"
          next: "Run `troupe cluster status` to see each problem and its remedy."

      # Server-side errors only. The other codes mean an invalid request or a leader election in progress.
      - alert: TroupeErrors
        expr: sum by (job, instance, code) (rate(troupe_gateway_errors_total{code=~"INTERNAL|OUTCOME_UNKNOWN|UNAVAILABLE|DAMAGED|DISK_FULL|THROTTLED"}[2m])) > 0.1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Broker {{ $labels.instance }} is returning {{ $labels.code }} to clients {{ $value | humanize }} times per second"
          next: "Run `troupe cluster status` to find the cause. PROTOCOL.md explains the error code. For THROTTLED, the error message that clients receive names the limit."

      - alert: TroupeDamagedSegments
        expr: increase(troupe_wal_scrub_damaged_segments_total[2d]) > 0
        labels: {severity: critical}
        annotations:
          summary: "The scrub found corrupt segments on broker {{ $labels.instance }}"
          next: "Check the disk, and run `troupe cluster status`. A replicated partition is repaired from its peers automatically. With replication factor 1, stop the broker, run `troupe log verify` and follow RECOVERY.md."

      - alert: TroupeScrubBehind
        expr: troupe_wal_scrub_overdue_seconds > 3600
        labels: {severity: warning}
        annotations:
          summary: "The scrub of broker {{ $labels.instance }} is {{ $value | humanizeDuration }} overdue, so corruption is found later"
          next: "Set data.scrub_bytes to auto. If it already is, the disk has too little capacity to spare: use a faster one, or raise data.scrub_every."

      - alert: TroupeAbandonedReplicas
        expr: troupe_wal_abandoned_bytes > 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "Broker {{ $labels.instance }} has replicas that a recovery abandoned"
          next: "They may have the only copy of some records. Read them with `troupe log dump`, and then move or delete them as RECOVERY.md describes."

      - alert: TroupeDiskFull
        expr: troupe_wal_disk_free_bytes < troupe_wal_disk_reserve_bytes
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "Broker {{ $labels.instance }} is rejecting writes: free disk space ({{ $value | humanize1024 }}B) is below the disk reserve"
          next: "Free space with `troupe topic trim` or `troupe topic delete`. Both work on a full disk. Do not delete the file `spare` in the data directory."

      # Extrapolates the last six hours. Fires only near the reserve, so that a burst on a large disk is ignored.
      - alert: TroupeDiskFills
        expr: |
          predict_linear(troupe_wal_disk_free_bytes[6h], 86400) < troupe_wal_disk_reserve_bytes
            and troupe_wal_disk_free_bytes < 5 * troupe_wal_disk_reserve_bytes
            and troupe_wal_disk_free_bytes >= troupe_wal_disk_reserve_bytes
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: "Broker {{ $labels.instance }} is predicted to reach its disk reserve and reject writes within 24 hours"
          next: "Set retention on the largest topics (see `troupe topic list`), or add brokers. Partitions are moved to new brokers automatically."

      - alert: TroupeDiskUsageHigh
        expr: 1 - troupe_wal_disk_free_bytes / troupe_wal_disk_total_bytes > 0.85
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "The disk of broker {{ $labels.instance }} is {{ $value | humanizePercentage }} full"
          next: "Run `troupe cluster nodes` to compare the brokers. Set retention on the largest topics (see `troupe topic list`), enlarge the disk, or add brokers."

      - alert: TroupeSlowDisk
        expr: histogram_quantile(0.99, sum by (job, instance, le) (rate(troupe_wal_sync_duration_seconds_bucket[10m]))) > 0.25
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "p99 fsync latency on broker {{ $labels.instance }} is {{ $value | humanizeDuration }}, which delays produce requests"
          next: "Check whether other processes use the disk. If none does, the disk is failing or is too slow for this load."

      # Each fsync covers the entries that arrived during the previous one.
      - alert: TroupeCrowdedSyncs
        expr: |
          sum by (job, instance) (rate(troupe_wal_sync_entries_sum[10m])) / sum by (job, instance) (rate(troupe_wal_sync_entries_count[10m])) > 100
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "Broker {{ $labels.instance }} averages {{ $value | humanize }} log entries per fsync: its disk is close to saturation"
          next: "Configure producers to send larger batches, or add brokers. Partitions are moved to new brokers automatically."

      # resets() counts how often the backlog shrank. The last condition excludes a producer that always has one batch
      # in flight: its backlog looks constant, but more bytes were appended than are waiting.
      - alert: TroupeStuckBatches
        expr: |
          min_over_time(troupe_partitions_uncommitted_bytes[10m]) > 0 and resets(troupe_partitions_uncommitted_bytes[10m]) == 0
            and troupe_partitions_uncommitted_bytes >= increase(troupe_partitions_appended_bytes_total[10m])
        labels: {severity: critical}
        annotations:
          summary: "Broker {{ $labels.instance }} has {{ $value | humanize1024 }}B of uncommitted batches, and the backlog is not shrinking"
          next: "Run `troupe cluster status`. The disk of this broker, or those of its followers, cannot keep up."

      # A leader that loses its majority steps down within seconds and drops its backlog, so TroupeStuckBatches does not
      # cover that case. This alert does, with or without traffic.
      - alert: TroupePartitionsOffline
        expr: troupe_partitions_offline > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "Broker {{ $labels.instance }} knows no leader for {{ $value }} partitions: a majority of their replicas is down or unreachable"
          next: "Run `troupe cluster status` and restart the brokers that are down. If only one broker reports this, it may be cut off from the others. If a majority is permanently lost, see RECOVERY.md."

      # Summed over brokers, so that a change of leaders does not restart the wait.
      - alert: TroupeUnderReplicated
        expr: sum by (job) (troupe_partitions_under_replicated) > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} partitions have a replica that is down or catching up"
          next: "Run `troupe cluster partitions --unsettled` to see the replicas. Do not stop another broker until they are in sync."

      # Fires if the lag has been above that of 15 minutes earlier for 15 minutes in a row. A single burst, a constant lag
      # and a backlog that is shrinking stay silent. The sum follows a group to its next coordinator.
      - alert: TroupeConsumerLagGrowing
        expr: |
          min_over_time(sum by (job, group, topic) (troupe_partitions_group_lag_records)[5m:1m]) > 100
            > max_over_time(sum by (job, group, topic) (troupe_partitions_group_lag_records)[5m:1m] offset 15m)
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "Group {{ $labels.group }} is {{ $value | humanize }} records behind in topic {{ $labels.topic }}, and its lag keeps growing"
          next: "Run `troupe group describe` to find the partitions. Restart or add consumers. If the group is no longer used, run `troupe group delete`. For the group (other), run `troupe group list`."

      # It fires at once, because the group may expire after an hour. The rule looks back to bridge a change of coordinator.
      - alert: TroupeIdleGroupMayExpire
        expr: max by (job, group) (max_over_time(troupe_partitions_group_next_to_expire[5m])) > 0
        labels: {severity: warning}
        annotations:
          summary: "Too many groups are idle, so the longest idle ones may lose their offsets, starting with {{ $labels.group }}"
          next: "Find unused groups with `troupe group list`, and run `troupe group delete`. Or set the cluster's offsets.retention.minutes."

      # A group whose source topics are missing has no lag.
      - alert: TroupeStreamsGroupNotReady
        expr: sum by (job, group) (troupe_partitions_group_not_ready) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The Kafka Streams application {{ $labels.group }} cannot run with the topics that exist"
          next: "Run `troupe group describe` for the reason. For the group (other), run `troupe group list`."

      - alert: TroupeMemberDown
        expr: troupe_membership_members{state="down"} > 0
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "Broker {{ $labels.instance }} reports {{ $value }} other brokers as down"
          next: "Restart the brokers that are down. If one is permanently lost, run `troupe cluster decommission` and see RECOVERY.md."

      - alert: TroupeFollowersBehind
        expr: |
          troupe_partitions_followers{state="behind"} > 0
            and on (job, instance) min_over_time(troupe_partitions_lacked_records[15m]) > 0
            and on (job, instance) resets(troupe_partitions_lacked_records[15m]) == 0
        labels: {severity: warning}
        annotations:
          summary: "Broker {{ $labels.instance }} has {{ $value }} lagging followers that are not catching up"
          next: "Raise cluster.catch_up_bytes if it is set; otherwise check disks and network. Run `troupe cluster partitions --unsettled` to see the lag of each replica."

      # A retry of a failed pass clears the gauge while it runs, so the rule looks back for 5 minutes.
      - alert: TroupeCompactionStalled
        expr: max_over_time(troupe_partitions_compactions_waiting[5m]) > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "Broker {{ $labels.instance }} cannot compact {{ $value }} partitions, so they keep growing"
          next: "Run `troupe cluster status` for the reason. If a pass waits for disk space, free some or enlarge the disk."

      # A failed download is reported only briefly, so the rule looks back for 5 minutes.
      - alert: TroupeTieringFailing
        expr: max_over_time(troupe_partitions_tier_failing_partitions[5m]) > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "Broker {{ $labels.instance }} cannot use the object store for {{ $value }} partitions, so its disk may fill and old records may be unreadable"
          next: "Run `troupe cluster status` for the store's error, and `troupe tier check` on that broker. Uploads and reads resume by themselves."

      # Kafka's default limit for transaction timeouts is 15 minutes, so few applications expect more.
      - alert: TroupeTransactionOpen
        expr: troupe_partitions_held_by_transaction_seconds > 15 * 60
        labels: {severity: warning}
        annotations:
          summary: "Transaction {{ $labels.transactional_id }} has held back the consumers of {{ $labels.topic }}/{{ $labels.partition }} for {{ $value | humanizeDuration }}"
          next: "Restart its producer. If the producer will not resume, run `troupe transaction abort`; this discards the transaction's records."

      # The sums follow a queue's partitions to their next leaders.
      - alert: TroupeQueueDeadLettersStuck
        expr: sum by (job, queue, topic) (max_over_time(troupe_partitions_queue_stuck_dead_letter_partitions[2m])) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Queue {{ $labels.queue }} cannot write the dead letters of topic {{ $labels.topic }}"
          next: "Run `troupe queue describe` for the reason. The records are kept until their dead letters are written, or until a limit that you chose deletes them."

      - alert: TroupeQueueKeepsDeadRecords
        expr: sum by (job, queue, topic) (max_over_time(troupe_partitions_queue_kept_dead_records[2m])) > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "Queue {{ $labels.queue }} keeps records of topic {{ $labels.topic }} that have failed all their deliveries"
          next: "Run `troupe queue dead` for the reasons, and then `troupe queue redrive` or `troupe queue discard`. Kept records do not expire, and too many stop new deliveries."

      # The second term covers a series whose first sample is not 0, which increase() ignores.
      - alert: TroupeQueueRecordsLost
        expr: |
          sum by (job, queue, topic) (
            increase(troupe_partitions_queue_lost_records_total[1h]) > 0
              or troupe_partitions_queue_lost_records_total > 0 unless last_over_time(troupe_partitions_queue_lost_records_total[1h] offset 1h)
          )
        labels: {severity: critical}
        annotations:
          summary: "Records of topic {{ $labels.topic }} were deleted before queue {{ $labels.queue }} had finished them"
          next: "Raise the topic's retention.ms and retention.bytes, or add workers. If the queue is no longer used, run `troupe queue delete`."

      - alert: TroupeQueueKeepsExpiredRecords
        expr: sum by (job, queue, topic) (max_over_time(troupe_partitions_queue_kept_expired_records[2m])) > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "Topic {{ $labels.topic }} keeps expired records that queue {{ $labels.queue }} has not finished, and grows until its writes are refused"
          next: "Run the queue's workers, or redrive or discard its dead letters. If it is no longer used, run `troupe queue delete`. `troupe cluster status` has the other remedies."

      - alert: TroupeQueueStopsWrites
        expr: max by (job, queue, topic) (max_over_time(troupe_partitions_queue_writes_refused[2m])) > 0
        labels: {severity: critical}
        annotations:
          summary: "Topic {{ $labels.topic }} refuses writes, because the expired records that it keeps for queue {{ $labels.queue }} would fill a disk"
          next: "Finish or skip the records, delete the queue, set the topic's own retention.ms, or add disk space. Writes resume by themselves."

      # A busy queue reaches its limit of locks routinely, so only the limits of size count.
      - alert: TroupeQueueLimitReached
        expr: sum by (job, queue, topic) (max_over_time(troupe_partitions_queue_limited_partitions{limit="size"}[2m])) > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "Queue {{ $labels.queue }} has too many unfinished records in topic {{ $labels.topic }}, and admits no new ones"
          next: "Run `troupe queue describe` for the limit. Look for records that keep failing, a key that blocks its successors, or stuck dead letters."

      # Records that are not due yet do not count.
      - alert: TroupeQueueOverdue
        expr: max by (job, queue, topic) (max_over_time(troupe_partitions_queue_overdue_seconds[2m])) > 300
        for: 3m
        labels: {severity: warning}
        annotations:
          summary: "A scheduled record of topic {{ $labels.topic }} was due {{ $value | humanizeDuration }} ago, and queue {{ $labels.queue }} has not delivered it"
          next: "Start or add workers. If they are idle, run `troupe queue describe` for the reason."

      # Queues and idle groups have their own alerts. Idle producers and transactional ids are evicted at their limits.
      - alert: TroupeLimitNear
        expr: max by (job, limit) (troupe_partitions_limit_used{limit!~"queue_state_bytes|queue_unfinished_records|idle_group.*|producers|transactional_id.*"} / troupe_partitions_limit_max) >= 0.8
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value | humanizePercentage }} of the limit on {{ $labels.limit }} is used"
          next: "Run `troupe cluster status`. Its notice names the place and the remedy."

      - alert: TroupeBrokerSlow
        expr: troupe_actors_demoted_since_timestamp_seconds{cause="slow"} > 0
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "Broker {{ $labels.instance }} has been demoted for slowness since {{ $value | humanizeTimestamp }}"
          evidence: >-
            {{ range $i, $s := printf "sort_desc(troupe_actors_demotion_latency_seconds{job=%q, instance=%q} > 0)" $labels.job $labels.instance | query -}}
            {{ if $i }}, {{ end }}{{ $s.Labels.step }} of {{ $s.Labels.of }} {{ $s.Value | humanizeDuration }}{{ end }}
          next: "It leads only what no other broker can, and returns automatically. Check its disk, network and CPU; see DEGRADED.md."

      # A reminder: a bad disk or link has faster alerts, and an operator needs time for the work.
      - alert: TroupeBrokerDemoted
        expr: troupe_actors_demoted_since_timestamp_seconds{cause!="slow"} > 0
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: "Broker {{ $labels.instance }} has been demoted since {{ $value | humanizeTimestamp }} (cause: {{ $labels.cause }})"
          next: "Run `troupe cluster status` for details. To end an operator's demotion, run `troupe cluster promote {{ $labels.broker }}`."

      - alert: TroupeLinkBroken
        expr: troupe_actors_broken_links > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "Broker {{ $labels.instance }} cannot reach {{ $value }} running brokers, and is demoted"
          next: "Run `troupe cluster status` to see the link. Check routes and firewalls between the peer ports of its ends, and do not stop another broker."

      - alert: TroupeLinksMissing
        expr: troupe_actors_peer_links < on (job, instance) troupe_membership_members{state="alive"} - 1
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "Broker {{ $labels.instance }} has peer connections to only {{ $value }} of the other live brokers"
          next: "Check that the --peer port (default 9643) is open between all brokers, and that every broker can reach each --advertise address."

      # The value is 0 if the broker issues and renews its own certificate.
      - alert: TroupeCertificateEnds
        expr: troupe_gateway_certificate_end_timestamp_seconds > 0 and troupe_gateway_certificate_end_timestamp_seconds - time() < 14 * 86400
        labels: {severity: warning}
        annotations:
          summary: "The TLS certificate of broker {{ $labels.instance }} expires at {{ $value | humanizeTimestamp }}"
          next: "Replace the certificate and key files. The broker reloads them automatically."

      - alert: TroupePeerOrCACertificateEnds
        expr: troupe_cmd_certificate_end_timestamp_seconds > 0 and troupe_cmd_certificate_end_timestamp_seconds - time() < 14 * 86400
        labels: {severity: warning}
        annotations:
          summary: "A certificate ({{ $labels.use }}) of broker {{ $labels.instance }} expires at {{ $value | humanizeTimestamp }}"
          next: "Replace the file that the broker's log names."

      # These three are about `troupe backup --every`. Name its scrape job troupe-backup.
      # The time is that of a backup's start, so its age reaches the interval plus the duration.
      - alert: TroupeBackupStale
        expr: time() - troupe_backup_last_success_timestamp_seconds > 1.25 * troupe_backup_interval_seconds + 2 * troupe_backup_duration_seconds
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.directory }} has no recent complete backup"
          next: "Read the output of `troupe backup` on {{ $labels.instance }}. It names the cause of each failed or incomplete run."

      # This also fires, for a day, if the target disappears from Prometheus.
      - alert: TroupeBackupDown
        expr: max by (job, instance) (max_over_time(up{job="troupe-backup"}[1d])) unless on (job, instance) up{job="troupe-backup"} == 1
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "Prometheus cannot scrape the scheduled backup {{ $labels.instance }}"
          next: "Check that `troupe backup --every` is running with --metrics, and read its output."

      - alert: TroupeBackupPruneFailing
        expr: troupe_backup_prune_failing > 0
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: "Old backups in {{ $labels.directory }} are not being deleted"
          next: "Read the output of `troupe backup` on {{ $labels.instance }}. Allow it to delete objects, or run `troupe backup verify` if it reports damage."
