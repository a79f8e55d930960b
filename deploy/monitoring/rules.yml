# Prometheus alert rules for Kintsugi. Test them with: promtool test rules rules.test.yml
#
# Every node reports the state of the whole pool, so those rules aggregate over the instances.
groups:
  - name: kintsugi
    rules:
      - alert: KintsugiNodeDown
        expr: up{job="kintsugi"} == 0
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: Node {{ $labels.instance }} cannot be scraped
          description: Check the process, its certificate and the token of Prometheus.

      - alert: KintsugiCatalogUnavailable
        expr: up{job="kintsugi"} == 1 unless on (job, instance) kintsugi_objects_unreadable
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: Node {{ $labels.instance }} cannot tell whether data is safe
          description: Run kintsugi status. The database may be down or the catalog fenced.

      - alert: KintsugiDataUnreadable
        expr: max by (job) (kintsugi_objects_unreadable) > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: Some objects cannot be read
          description: Bring the missing origins back. kintsugi durability names the buckets.

      - alert: KintsugiNoRedundancyLeft
        expr: max by (job) (kintsugi_objects_without_spare) > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: One more failure would lose objects
          description: Replace the failed origins, and check kintsugi heal list.

      - alert: KintsugiOriginDown
        expr: max by (job, origin) (kintsugi_origin_up) == 0
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: Origin {{ $labels.origin }} is down
          description: kintsugi origins shows the reason.

      - alert: KintsugiPoolFilling
        expr: max by (job, layout) (kintsugi_pool_used_ratio) > 0.8
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: The pool is more than 80% full for layout {{ $labels.layout }}
          description: kintsugi pool plan shows what another disk would give.

      - alert: KintsugiOriginFull
        expr: max by (job, origin) (kintsugi_origin_used_ratio) > 0.95
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: Origin {{ $labels.origin }} is more than 95% full
          description: Delete objects or add an origin.

      - alert: KintsugiBucketQuotaFilling
        expr: max by (job, bucket) (kintsugi_bucket_quota_used_ratio) > 0.8
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: Bucket {{ $labels.bucket }} has used more than 80% of its quota
          description: Delete objects, or raise the quota with kintsugi buckets set.

      - alert: KintsugiBucketQuotaFull
        expr: max by (job, bucket) (kintsugi_bucket_quota_used_ratio) > 0.95
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: Bucket {{ $labels.bucket }} has used more than 95% of its quota
          description: Delete objects, or raise the quota with kintsugi buckets set.

      - alert: KintsugiHealStalled
        expr: max by (job) (kintsugi_heal_stalled) == 1
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: Heals are queued but none completes
          description: Check kintsugi heal list and kintsugi origins outages.

      - alert: KintsugiJobFailing
        expr: |
          max by (job, task_id) (kintsugi_job_failing) == 1
          unless on (job) kintsugi_catalog_fenced == 1
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: Background job {{ $labels.task_id }} has stopped succeeding
          description: Run kintsugi tasks for the reason.

      - alert: KintsugiVerificationOverdue
        expr: max by (job) (kintsugi_verification_age_seconds) > 30 * 86400
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: Some data has not been verified for 30 days
          description: Run kintsugi scan start --mode Deep.

      - alert: KintsugiServiceDown
        expr: kintsugi_service_up == 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: Service {{ $labels.service }} has failed on {{ $labels.instance }}
          description: Run kintsugi status and read the log of the node.

      - alert: KintsugiCatalogDiskLow
        expr: kintsugi_catalog_free_bytes < 2 ^ 30
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: The database disk of {{ $labels.instance }} has less than 1 GiB left
          description: Free space in the data directory. PostgreSQL stops when it is full.

      - alert: KintsugiDatabaseCommitsBlocked
        expr: kintsugi_database_commits_blocked == 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: Database commits of {{ $labels.instance }} are waiting for a standby
          description: Run kintsugi nodes, then start or reconnect a standby.

      - alert: KintsugiClusterAtRisk
        expr: kintsugi_cluster_survives_machine_loss == 0
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: The cluster of {{ $labels.instance }} would not survive the loss of a machine
          description: Run kintsugi status for the cause and the remedy.

      - alert: KintsugiDatabaseNotSynchronous
        expr: kintsugi_database_commits_synchronous == 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: The database of {{ $labels.instance }} is not known to have a synchronous standby
          description: Run kintsugi nodes for the reason.

      - alert: KintsugiDatabaseStandbyMissing
        expr: kintsugi_database_standbys_missing > 0
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: A standby of the database of {{ $labels.instance }} is not connected
          description: Run kintsugi nodes and start the standby.

      - alert: KintsugiS3Errors
        expr: |
          sum by (job, instance) (rate(kintsugi_s3_requests_total{status="5xx"}[5m]))
          / sum by (job, instance) (rate(kintsugi_s3_requests_total[5m])) > 0.05
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: More than 5% of S3 requests fail on {{ $labels.instance }}
          description: Run kintsugi status and read the log of the node.

      - alert: KintsugiCollectorFailing
        expr: kintsugi_collector_success == 0
        for: 15m
        labels: {severity: info}
        annotations:
          summary: The {{ $labels.collector }} collector fails on {{ $labels.instance }}
          description: kintsugi metrics show reports the error.

      - alert: KintsugiPoolFull
        expr: max by (job, layout) (kintsugi_pool_used_ratio) > 0.95
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: The pool is more than 95% full for layout {{ $labels.layout }}
          description: Add an origin, or delete objects and run kintsugi gc run.

      - alert: KintsugiPoolFullSoon
        expr: min by (job, layout) (kintsugi_pool_full_in_seconds) < 7 * 86400
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: The pool will be full for layout {{ $labels.layout }} within a week
          description: kintsugi pool plan shows what another disk would give.

      - alert: KintsugiUploadsAbandoned
        expr: max by (job) (kintsugi_abandoned_upload_bytes) > 0
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: Abandoned multipart uploads take space
          description: Remove them with kintsugi expiry abort-uploads.

      - alert: KintsugiDataDirectoryFullSoon
        expr: min by (job, node) (kintsugi_node_full_in_seconds) < 7 * 86400
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: The data directory of node {{ $labels.node }} will be full within a week
          description: Enlarge its file system or free space on it.

      - alert: KintsugiBucketUnderprotected
        expr: max by (job) (kintsugi_buckets_underprotected) > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: Buckets have less protection than the pool allows
          description: kintsugi durability names the buckets and what to do.

      - alert: KintsugiRedundancyReduced
        expr: max by (job) (kintsugi_objects_degraded) > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: Objects survive fewer losses than their layout should
          description: Check kintsugi durability and kintsugi heal list.

      - alert: KintsugiTaskFailed
        expr: min by (job, task) (kintsugi_task_failure_age_seconds) < 3600
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: A {{ $labels.task }} task has failed in the last hour
          description: Find the reason with kintsugi scan list or kintsugi heal list.

      - alert: KintsugiHealingStopped
        expr: max by (job) (kintsugi_healing_stopped) == 1
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: Automatic healing is switched off
          description: Run kintsugi system start, and check kintsugi policy heal.

      - alert: KintsugiVerificationAgeExceeded
        expr: max by (job) (kintsugi_verification_age_ratio) > 1
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: A bucket has exceeded its maximum verification age
          description: kintsugi status names the bucket.

      - alert: KintsugiVerificationBandwidthTooLow
        expr: max by (job) (kintsugi_verification_bandwidth_ratio) > 1
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: Scans cannot meet the maximum verification ages
          description: Raise the bandwidth or widen the windows with kintsugi policy scan.

      - alert: KintsugiOriginReadOnly
        expr: max by (job, origin) (kintsugi_origin_read_only) == 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: Origin {{ $labels.origin }} is read-only
          description: Read the kernel log, and mount the file system writable.

      - alert: KintsugiOriginInSafeMode
        expr: max by (job, origin) (kintsugi_origin_safe_mode) == 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: Origin {{ $labels.origin }} is in safe mode
          description: Replace the disk, or fix it and run a Deep scan and kintsugi origins check.

      - alert: KintsugiOriginStalled
        expr: max by (job, origin) (kintsugi_origin_stalled) == 1
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: Writes to origin {{ $labels.origin }} make no progress
          description: Check the kernel log and the cable or server.

      - alert: KintsugiOriginDegraded
        expr: max by (job, origin) (kintsugi_origin_degraded) == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: Origin {{ $labels.origin }} is degraded
          description: kintsugi origins health shows the cause.

      - alert: KintsugiOriginDisabled
        expr: max by (job, origin) (kintsugi_origin_disabled) == 1
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: Origin {{ $labels.origin }} is disabled
          description: Enable it with kintsugi origins set, or remove it.

      - alert: KintsugiOriginInodesLow
        expr: min by (job, origin) (kintsugi_origin_free_inodes) < 10000
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: Origin {{ $labels.origin }} is running out of inodes
          description: Delete other files on it, or drain it.

      - alert: KintsugiOriginBudgetExhausted
        expr: max by (job, origin) (kintsugi_origin_budget_exhausted) == 1
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: Origin {{ $labels.origin }} has used up its monthly budget
          description: Raise the budget with kintsugi origins set.

      - alert: KintsugiOriginRetentionConflict
        expr: max by (job, origin) (kintsugi_origin_retention_conflict) == 1
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: Origin {{ $labels.origin }} may keep deleted data or expire live data
          description: See the cause with kintsugi origins check.

      - alert: KintsugiDeviceFailing
        expr: max by (job, origin) (kintsugi_origin_device_failing) == 1
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: The disk of origin {{ $labels.origin }} is failing
          description: Move its data with kintsugi origins drain.

      - alert: KintsugiCatalogFenced
        expr: max by (job) (kintsugi_catalog_fenced) == 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: The catalog is fenced and serves no objects
          description: Run kintsugi system catalog for the reason.

      - alert: KintsugiReplicaBehind
        expr: max by (job) (kintsugi_replication_lag_seconds) > 900
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: The second site is more than 15 minutes behind
          description: Run kintsugi replication status on the replica.

      - alert: KintsugiDatabaseRebuilt
        expr: min by (job) (kintsugi_database_rebuild_age_seconds) < 86400
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: A node has replaced its database within the last day
          description: Check its system disk and memory.

      - alert: KintsugiClusterNodeDown
        expr: min by (job, node) (kintsugi_node_up) == 0
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: Node {{ $labels.node }} has left the cluster
          description: Check the machine and its network, and run kintsugi nodes.

      - alert: KintsugiDataDirectoryFilling
        expr: min by (job, node) (kintsugi_node_free_bytes) < 2 * 2 ^ 30
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: The data directory of node {{ $labels.node }} has less than 2 GiB left
          description: Free space on its file system or enlarge it.

      - alert: KintsugiClockSuspect
        expr: max by (job, node) (kintsugi_node_clock_suspect) == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: The clock of node {{ $labels.node }} may be wrong
          description: Compare it with that of the database's host.

      - alert: KintsugiDateUnconfirmed
        expr: max by (job) (kintsugi_date_unconfirmed) == 1
        labels: {severity: warning}
        annotations:
          summary: The date is not confirmed, so expiry and the end of locks are delayed
          description: Correct the clock, or run kintsugi expiry confirm-date.

      - alert: KintsugiNodeCertificateExpiring
        expr: min by (job, node) (kintsugi_node_certificate_remaining_seconds) < 30 * 86400
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: The bus certificate of node {{ $labels.node }} expires within 30 days
          description: Replace it and restart the node.

      - alert: KintsugiHttpsCertificateExpiring
        expr: min by (job, node) (kintsugi_https_certificate_remaining_seconds) < 30 * 86400
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: The HTTPS certificate of node {{ $labels.node }} expires within 30 days
          description: Replace it and send the node SIGHUP.

      - alert: KintsugiDatabaseCertificateExpiring
        expr: min by (job, node) (kintsugi_database_certificate_remaining_seconds) < 30 * 86400
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: The database certificate of node {{ $labels.node }} expires within 30 days
          description: Replace the files that sslcert and sslkey name.

      - alert: KintsugiCredentialsExpiring
        expr: max by (job) (kintsugi_credentials_expiring) > 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: Tokens or keys expire within a week
          description: Find them with kintsugi tokens or kintsugi keys.

      - alert: KintsugiClusterKeyNotCopied
        expr: min by (job) (kintsugi_cluster_key_copy_confirmed) == 0
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: No copy of the cluster key is known
          description: Copy it to another machine and run kintsugi cluster-key confirm.

      - alert: KintsugiChannelFailing
        expr: max by (job, channel) (kintsugi_channel_failing) == 1
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: Notifications to channel {{ $labels.channel }} are failing
          description: kintsugi alerts channels shows the error.

      - alert: KintsugiNotificationTargetBehind
        expr: max by (job, notification_target) (kintsugi_notification_backlog_age_seconds) > 300
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: Bucket events are not reaching target {{ $labels.notification_target }}
          description: kintsugi buckets notifications shows the error.

      - alert: KintsugiNotificationEventsDropped
        expr: min by (job, notification_target) (kintsugi_notification_drop_age_seconds) < 3600
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: Bucket events for target {{ $labels.notification_target }} were dropped
          description: Fix the receiver, and have it list the buckets to catch up.

      - alert: KintsugiComponentDegraded
        expr: min by (job, part) (kintsugi_part_healthy) == 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: Component {{ $labels.part }} is degraded
          description: kintsugi system health shows the cause.

      - alert: KintsugiAlertInputMissing
        expr: max by (job, input) (kintsugi_alert_input_up) == 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: Alert rules lack the input {{ $labels.input }}
          description: The rules that depend on it cannot fire. Read the node's log.
