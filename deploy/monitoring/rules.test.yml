# Each fault lasts 90 minutes. Its alert must wait, fire and resolve.
rule_files:
  - rules.yml

tests:
  - interval: 1m
    input_series:
      - series: 'up{job="kintsugi",instance="a"}'
        values: 0x89 1x30
    alert_rule_test:
      - {alertname: KintsugiNodeDown, eval_time: 1m}
      - alertname: KintsugiNodeDown
        eval_time: 3m
        exp_alerts:
          - exp_labels: {severity: critical, job: kintsugi, instance: a}
            exp_annotations:
              summary: Node a cannot be scraped
              description: Check the process, its certificate and the token of Prometheus.
      - {alertname: KintsugiNodeDown, eval_time: 100m}

  - interval: 1m
    input_series:
      - series: 'up{job="kintsugi",instance="a"}'
        values: 1x120
      - series: 'kintsugi_objects_unreadable{job="kintsugi",instance="a"}'
        values: _x90 0x30
    alert_rule_test:
      - {alertname: KintsugiCatalogUnavailable, eval_time: 4m}
      - alertname: KintsugiCatalogUnavailable
        eval_time: 6m
        exp_alerts:
          - exp_labels: {severity: critical, job: kintsugi, instance: a}
            exp_annotations:
              summary: Node a cannot tell whether data is safe
              description: Run kintsugi status. The database may be down or the catalog fenced.
      - {alertname: KintsugiCatalogUnavailable, eval_time: 100m}

  - interval: 1m
    input_series:
      - series: 'kintsugi_objects_unreadable{job="kintsugi",instance="a"}'
        values: 3x89 0x30
    alert_rule_test:
      - {alertname: KintsugiDataUnreadable, eval_time: 0m}
      - alertname: KintsugiDataUnreadable
        eval_time: 2m
        exp_alerts:
          - exp_labels: {severity: critical, job: kintsugi}
            exp_annotations:
              summary: Some objects cannot be read
              description: Bring the missing origins back. kintsugi durability names the buckets.
      - {alertname: KintsugiDataUnreadable, eval_time: 100m}

  - interval: 1m
    input_series:
      - series: 'kintsugi_objects_without_spare{job="kintsugi",instance="a"}'
        values: 3x89 0x30
    alert_rule_test:
      - {alertname: KintsugiNoRedundancyLeft, eval_time: 14m}
      - alertname: KintsugiNoRedundancyLeft
        eval_time: 16m
        exp_alerts:
          - exp_labels: {severity: warning, job: kintsugi}
            exp_annotations:
              summary: One more failure would lose objects
              description: Replace the failed origins, and check kintsugi heal list.
      - {alertname: KintsugiNoRedundancyLeft, eval_time: 100m}

  - interval: 1m
    input_series:
      - series: 'kintsugi_origin_up{job="kintsugi",instance="a",origin="nas"}'
        values: 0x89 1x30
    alert_rule_test:
      - {alertname: KintsugiOriginDown, eval_time: 1m}
      - alertname: KintsugiOriginDown
        eval_time: 3m
        exp_alerts:
          - exp_labels: {severity: warning, job: kintsugi, origin: nas}
            exp_annotations:
              summary: Origin nas is down
              description: kintsugi origins shows the reason.
      - {alertname: KintsugiOriginDown, eval_time: 100m}

  - interval: 1m
    input_series:
      - series: 'kintsugi_pool_used_ratio{job="kintsugi",instance="a",layout="2+1"}'
        values: 0.81x89 0.8x30
    alert_rule_test:
      - {alertname: KintsugiPoolFilling, eval_time: 14m}
      - alertname: KintsugiPoolFilling
        eval_time: 16m
        exp_alerts:
          - exp_labels: {severity: warning, job: kintsugi, layout: "2+1"}
            exp_annotations:
              summary: The pool is more than 80% full for layout 2+1
              description: kintsugi pool plan shows what another disk would give.
      - {alertname: KintsugiPoolFilling, eval_time: 100m}

  - interval: 1m
    input_series:
      - series: 'kintsugi_origin_used_ratio{job="kintsugi",instance="a",origin="nas"}'
        values: 0.96x89 0.95x30
    alert_rule_test:
      - {alertname: KintsugiOriginFull, eval_time: 4m}
      - alertname: KintsugiOriginFull
        eval_time: 6m
        exp_alerts:
          - exp_labels: {severity: critical, job: kintsugi, origin: nas}
            exp_annotations:
              summary: Origin nas is more than 95% full
              description: Delete objects or add an origin.
      - {alertname: KintsugiOriginFull, eval_time: 100m}

  - interval: 1m
    input_series:
      - series: 'kintsugi_bucket_quota_used_ratio{job="kintsugi",instance="a",bucket="photos"}'
        values: 0.81x89 0.8x30
    alert_rule_test:
      - {alertname: KintsugiBucketQuotaFilling, eval_time: 14m}
      - alertname: KintsugiBucketQuotaFilling
        eval_time: 16m
        exp_alerts:
          - exp_labels: {severity: warning, job: kintsugi, bucket: photos}
            exp_annotations:
              summary: Bucket photos has used more than 80% of its quota
              description: Delete objects, or raise the quota with kintsugi buckets set.
      - {alertname: KintsugiBucketQuotaFilling, eval_time: 100m}

  - interval: 1m
    input_series:
      - series: 'kintsugi_bucket_quota_used_ratio{job="kintsugi",instance="a",bucket="photos"}'
        values: 0.96x89 0.95x30
    alert_rule_test:
      - {alertname: KintsugiBucketQuotaFull, eval_time: 4m}
      - alertname: KintsugiBucketQuotaFull
        eval_time: 6m
        exp_alerts:
          - exp_labels: {severity: critical, job: kintsugi, bucket: photos}
            exp_annotations:
              summary: Bucket photos has used more than 95% of its quota
              description: Delete objects, or raise the quota with kintsugi buckets set.
      - {alertname: KintsugiBucketQuotaFull, eval_time: 100m}

  - interval: 1m
    input_series:
      - series: 'kintsugi_heal_stalled{job="kintsugi",instance="a"}'
        values: 1x89 0x30
    alert_rule_test:
      - {alertname: KintsugiHealStalled, eval_time: 29m}
      - alertname: KintsugiHealStalled
        eval_time: 31m
        exp_alerts:
          - exp_labels: {severity: warning, job: kintsugi}
            exp_annotations:
              summary: Heals are queued but none completes
              description: Check kintsugi heal list and kintsugi origins outages.
      - {alertname: KintsugiHealStalled, eval_time: 100m}

  - interval: 1m
    input_series:
      - series: 'kintsugi_verification_age_seconds{job="kintsugi",instance="a"}'
        values: 2600000x89 2500000x30
    alert_rule_test:
      - {alertname: KintsugiVerificationOverdue, eval_time: 59m}
      - alertname: KintsugiVerificationOverdue
        eval_time: 61m
        exp_alerts:
          - exp_labels: {severity: warning, job: kintsugi}
            exp_annotations:
              summary: Some data has not been verified for 30 days
              description: Run kintsugi scan start --mode Deep.
      - {alertname: KintsugiVerificationOverdue, eval_time: 100m}

  - interval: 1m
    input_series:
      - series: 'kintsugi_service_up{job="kintsugi",instance="a",service="gc"}'
        values: 0x89 1x30
    alert_rule_test:
      - {alertname: KintsugiServiceDown, eval_time: 4m}
      - alertname: KintsugiServiceDown
        eval_time: 6m
        exp_alerts:
          - exp_labels: {severity: warning, job: kintsugi, instance: a, service: gc}
            exp_annotations:
              summary: Service gc has failed on a
              description: Run kintsugi status and read the log of the node.
      - {alertname: KintsugiServiceDown, eval_time: 100m}

  - interval: 1m
    input_series:
      - series: 'kintsugi_catalog_free_bytes{job="kintsugi",instance="a"}'
        values: 1000000000x89 1100000000x30
    alert_rule_test:
      - {alertname: KintsugiCatalogDiskLow, eval_time: 4m}
      - alertname: KintsugiCatalogDiskLow
        eval_time: 6m
        exp_alerts:
          - exp_labels: {severity: critical, job: kintsugi, instance: a}
            exp_annotations:
              summary: The database disk of a has less than 1 GiB left
              description: Free space in the data directory. PostgreSQL stops when it is full.
      - {alertname: KintsugiCatalogDiskLow, eval_time: 100m}

  - interval: 1m
    input_series:
      - series: 'kintsugi_s3_requests_total{job="kintsugi",instance="a",status="2xx"}'
        values: 0+90x120
      - series: 'kintsugi_s3_requests_total{job="kintsugi",instance="a",status="5xx"}'
        values: 0+10x89 890+1x30
    alert_rule_test:
      - {alertname: KintsugiS3Errors, eval_time: 9m}
      - alertname: KintsugiS3Errors
        eval_time: 11m
        exp_alerts:
          - exp_labels: {severity: warning, job: kintsugi, instance: a}
            exp_annotations:
              summary: More than 5% of S3 requests fail on a
              description: Run kintsugi status and read the log of the node.
      - {alertname: KintsugiS3Errors, eval_time: 100m}

  - interval: 1m
    input_series:
      - series: 'kintsugi_collector_success{job="kintsugi",instance="a",collector="scst"}'
        values: 0x89 1x30
    alert_rule_test:
      - {alertname: KintsugiCollectorFailing, eval_time: 14m}
      - alertname: KintsugiCollectorFailing
        eval_time: 16m
        exp_alerts:
          - exp_labels: {severity: info, job: kintsugi, instance: a, collector: scst}
            exp_annotations:
              summary: The scst collector fails on a
              description: kintsugi metrics show reports the error.
      - {alertname: KintsugiCollectorFailing, eval_time: 100m}

  - interval: 1m
    input_series:
      - series: 'kintsugi_job_failing{job="kintsugi",instance="a",task_id="gc",service="gc"}'
        values: 1x89 0x30
      - series: 'kintsugi_job_failing{job="kintsugi",instance="b",task_id="gc",service="gc"}'
        values: 1x89 0x30
      - series: 'kintsugi_catalog_fenced{job="kintsugi",instance="a"}'
        values: 0x29 1x29 0x60
    alert_rule_test:
      - {alertname: KintsugiJobFailing, eval_time: 14m}
      - alertname: KintsugiJobFailing
        eval_time: 16m
        exp_alerts:
          - exp_labels: {severity: warning, job: kintsugi, task_id: gc}
            exp_annotations:
              summary: Background job gc has stopped succeeding
              description: Run kintsugi tasks for the reason.
      - {alertname: KintsugiJobFailing, eval_time: 50m}
      - {alertname: KintsugiJobFailing, eval_time: 100m}

  - interval: 1m
    input_series:
      - series: 'kintsugi_database_commits_blocked{job="kintsugi",instance="a"}'
        values: 1x89 0x30
    alert_rule_test:
      - {alertname: KintsugiDatabaseCommitsBlocked, eval_time: 0m}
      - alertname: KintsugiDatabaseCommitsBlocked
        eval_time: 2m
        exp_alerts:
          - exp_labels: {severity: critical, job: kintsugi, instance: a}
            exp_annotations:
              summary: Database commits of a are waiting for a standby
              description: Run kintsugi nodes, then start or reconnect a standby.
      - {alertname: KintsugiDatabaseCommitsBlocked, eval_time: 100m}

  - interval: 1m
    input_series:
      - series: 'kintsugi_cluster_survives_machine_loss{job="kintsugi",instance="a"}'
        values: 0x89 1x30
    alert_rule_test:
      - {alertname: KintsugiClusterAtRisk, eval_time: 1m}
      - alertname: KintsugiClusterAtRisk
        eval_time: 3m
        exp_alerts:
          - exp_labels: {severity: warning, job: kintsugi, instance: a}
            exp_annotations:
              summary: The cluster of a would not survive the loss of a machine
              description: Run kintsugi status for the cause and the remedy.
      - {alertname: KintsugiClusterAtRisk, eval_time: 100m}

  - interval: 1m
    input_series:
      - series: 'kintsugi_database_commits_synchronous{job="kintsugi",instance="a"}'
        values: 0x89 1x30
    alert_rule_test:
      - {alertname: KintsugiDatabaseNotSynchronous, eval_time: 4m}
      - alertname: KintsugiDatabaseNotSynchronous
        eval_time: 6m
        exp_alerts:
          - exp_labels: {severity: warning, job: kintsugi, instance: a}
            exp_annotations:
              summary: The database of a is not known to have a synchronous standby
              description: Run kintsugi nodes for the reason.
      - {alertname: KintsugiDatabaseNotSynchronous, eval_time: 100m}

  - interval: 1m
    input_series:
      - series: 'kintsugi_database_standbys_missing{job="kintsugi",instance="a"}'
        values: 1x89 0x30
    alert_rule_test:
      - {alertname: KintsugiDatabaseStandbyMissing, eval_time: 1m}
      - alertname: KintsugiDatabaseStandbyMissing
        eval_time: 3m
        exp_alerts:
          - exp_labels: {severity: warning, job: kintsugi, instance: a}
            exp_annotations:
              summary: A standby of the database of a is not connected
              description: Run kintsugi nodes and start the standby.
      - {alertname: KintsugiDatabaseStandbyMissing, eval_time: 100m}

  - interval: 1m
    input_series:
      - series: 'kintsugi_pool_used_ratio{job="kintsugi",instance="a",layout="2+1"}'
        values: 0.99x89 0.5x30
    alert_rule_test:
      - {alertname: KintsugiPoolFull, eval_time: 4m}
      - alertname: KintsugiPoolFull
        eval_time: 6m
        exp_alerts:
          - exp_labels: {severity: critical, job: kintsugi, layout: 2+1}
            exp_annotations:
              summary: The pool is more than 95% full for layout 2+1
              description: Add an origin, or delete objects and run kintsugi gc run.
      - {alertname: KintsugiPoolFull, eval_time: 100m}

  - interval: 1m
    input_series:
      - series: 'kintsugi_pool_full_in_seconds{job="kintsugi",instance="a",layout="2+1"}'
        values: 3600x89 9999999x30
    alert_rule_test:
      - {alertname: KintsugiPoolFullSoon, eval_time: 59m}
      - alertname: KintsugiPoolFullSoon
        eval_time: 61m
        exp_alerts:
          - exp_labels: {severity: warning, job: kintsugi, layout: 2+1}
            exp_annotations:
              summary: The pool will be full for layout 2+1 within a week
              description: kintsugi pool plan shows what another disk would give.
      - {alertname: KintsugiPoolFullSoon, eval_time: 100m}

  - interval: 1m
    input_series:
      - series: 'kintsugi_node_full_in_seconds{job="kintsugi",instance="a",node="n1"}'
        values: 3600x89 9999999x30
    alert_rule_test:
      - alertname: KintsugiDataDirectoryFullSoon
        eval_time: 61m
        exp_alerts:
          - exp_labels: {severity: warning, job: kintsugi, node: n1}
            exp_annotations:
              summary: The data directory of node n1 will be full within a week
              description: Enlarge its file system or free space on it.
      - {alertname: KintsugiDataDirectoryFullSoon, eval_time: 100m}

  - interval: 1m
    input_series:
      - series: 'kintsugi_abandoned_upload_bytes{job="kintsugi",instance="a"}'
        values: 5000x89 0x30
    alert_rule_test:
      - alertname: KintsugiUploadsAbandoned
        eval_time: 61m
        exp_alerts:
          - exp_labels: {severity: warning, job: kintsugi}
            exp_annotations:
              summary: Abandoned multipart uploads take space
              description: Remove them with kintsugi expiry abort-uploads.
      - {alertname: KintsugiUploadsAbandoned, eval_time: 100m}

  - interval: 1m
    input_series:
      - series: 'kintsugi_buckets_underprotected{job="kintsugi",instance="a"}'
        values: 1x89 0x30
    alert_rule_test:
      - {alertname: KintsugiBucketUnderprotected, eval_time: 14m}
      - alertname: KintsugiBucketUnderprotected
        eval_time: 16m
        exp_alerts:
          - exp_labels: {severity: warning, job: kintsugi}
            exp_annotations:
              summary: Buckets have less protection than the pool allows
              description: kintsugi durability names the buckets and what to do.
      - {alertname: KintsugiBucketUnderprotected, eval_time: 100m}

  - interval: 1m
    input_series:
      - series: 'kintsugi_objects_degraded{job="kintsugi",instance="a"}'
        values: 3x89 0x30
    alert_rule_test:
      - {alertname: KintsugiRedundancyReduced, eval_time: 14m}
      - alertname: KintsugiRedundancyReduced
        eval_time: 16m
        exp_alerts:
          - exp_labels: {severity: warning, job: kintsugi}
            exp_annotations:
              summary: Objects survive fewer losses than their layout should
              description: Check kintsugi durability and kintsugi heal list.
      - {alertname: KintsugiRedundancyReduced, eval_time: 100m}

  - interval: 1m
    input_series:
      - series: 'kintsugi_task_failure_age_seconds{job="kintsugi",instance="a",task="scan"}'
        values: 60x89 7200x30
    alert_rule_test:
      - {alertname: KintsugiTaskFailed, eval_time: 0m}
      - alertname: KintsugiTaskFailed
        eval_time: 2m
        exp_alerts:
          - exp_labels: {severity: warning, job: kintsugi, task: scan}
            exp_annotations:
              summary: A scan task has failed in the last hour
              description: Find the reason with kintsugi scan list or kintsugi heal list.
      - {alertname: KintsugiTaskFailed, eval_time: 100m}

  - interval: 1m
    input_series:
      - series: 'kintsugi_healing_stopped{job="kintsugi",instance="a"}'
        values: 1x89 0x30
    alert_rule_test:
      - {alertname: KintsugiHealingStopped, eval_time: 29m}
      - alertname: KintsugiHealingStopped
        eval_time: 31m
        exp_alerts:
          - exp_labels: {severity: warning, job: kintsugi}
            exp_annotations:
              summary: Automatic healing is switched off
              description: Run kintsugi system start, and check kintsugi policy heal.
      - {alertname: KintsugiHealingStopped, eval_time: 100m}

  - interval: 1m
    input_series:
      - series: 'kintsugi_verification_age_ratio{job="kintsugi",instance="a"}'
        values: 2x89 0.5x30
    alert_rule_test:
      - {alertname: KintsugiVerificationAgeExceeded, eval_time: 0m}
      - alertname: KintsugiVerificationAgeExceeded
        eval_time: 2m
        exp_alerts:
          - exp_labels: {severity: warning, job: kintsugi}
            exp_annotations:
              summary: A bucket has exceeded its maximum verification age
              description: kintsugi status names the bucket.
      - {alertname: KintsugiVerificationAgeExceeded, eval_time: 100m}

  - interval: 1m
    input_series:
      - series: 'kintsugi_verification_bandwidth_ratio{job="kintsugi",instance="a"}'
        values: 2x89 0.5x30
    alert_rule_test:
      - {alertname: KintsugiVerificationBandwidthTooLow, eval_time: 0m}
      - alertname: KintsugiVerificationBandwidthTooLow
        eval_time: 2m
        exp_alerts:
          - exp_labels: {severity: warning, job: kintsugi}
            exp_annotations:
              summary: Scans cannot meet the maximum verification ages
              description: Raise the bandwidth or widen the windows with kintsugi policy scan.
      - {alertname: KintsugiVerificationBandwidthTooLow, eval_time: 100m}

  - interval: 1m
    input_series:
      - series: 'kintsugi_origin_read_only{job="kintsugi",instance="a",origin="nas"}'
        values: 1x89 0x30
    alert_rule_test:
      - {alertname: KintsugiOriginReadOnly, eval_time: 0m}
      - alertname: KintsugiOriginReadOnly
        eval_time: 2m
        exp_alerts:
          - exp_labels: {severity: critical, job: kintsugi, origin: nas}
            exp_annotations:
              summary: Origin nas is read-only
              description: Read the kernel log, and mount the file system writable.
      - {alertname: KintsugiOriginReadOnly, eval_time: 100m}

  - interval: 1m
    input_series:
      - series: 'kintsugi_origin_safe_mode{job="kintsugi",instance="a",origin="nas"}'
        values: 1x89 0x30
    alert_rule_test:
      - {alertname: KintsugiOriginInSafeMode, eval_time: 0m}
      - alertname: KintsugiOriginInSafeMode
        eval_time: 2m
        exp_alerts:
          - exp_labels: {severity: critical, job: kintsugi, origin: nas}
            exp_annotations:
              summary: Origin nas is in safe mode
              description: Replace the disk, or fix it and run a Deep scan and kintsugi origins check.
      - {alertname: KintsugiOriginInSafeMode, eval_time: 100m}

  - interval: 1m
    input_series:
      - series: 'kintsugi_origin_stalled{job="kintsugi",instance="a",origin="nas"}'
        values: 1x89 0x30
    alert_rule_test:
      - {alertname: KintsugiOriginStalled, eval_time: 0m}
      - alertname: KintsugiOriginStalled
        eval_time: 2m
        exp_alerts:
          - exp_labels: {severity: warning, job: kintsugi, origin: nas}
            exp_annotations:
              summary: Writes to origin nas make no progress
              description: Check the kernel log and the cable or server.
      - {alertname: KintsugiOriginStalled, eval_time: 100m}

  - interval: 1m
    input_series:
      - series: 'kintsugi_origin_degraded{job="kintsugi",instance="a",origin="nas"}'
        values: 1x89 0x30
    alert_rule_test:
      - {alertname: KintsugiOriginDegraded, eval_time: 4m}
      - alertname: KintsugiOriginDegraded
        eval_time: 6m
        exp_alerts:
          - exp_labels: {severity: warning, job: kintsugi, origin: nas}
            exp_annotations:
              summary: Origin nas is degraded
              description: kintsugi origins health shows the cause.
      - {alertname: KintsugiOriginDegraded, eval_time: 100m}

  - interval: 1m
    input_series:
      - series: 'kintsugi_origin_disabled{job="kintsugi",instance="a",origin="nas"}'
        values: 1x89 0x30
    alert_rule_test:
      - {alertname: KintsugiOriginDisabled, eval_time: 14m}
      - alertname: KintsugiOriginDisabled
        eval_time: 16m
        exp_alerts:
          - exp_labels: {severity: warning, job: kintsugi, origin: nas}
            exp_annotations:
              summary: Origin nas is disabled
              description: Enable it with kintsugi origins set, or remove it.
      - {alertname: KintsugiOriginDisabled, eval_time: 100m}

  - interval: 1m
    input_series:
      - series: 'kintsugi_origin_free_inodes{job="kintsugi",instance="a",origin="nas"}'
        values: 500x89 50000x30
    alert_rule_test:
      - {alertname: KintsugiOriginInodesLow, eval_time: 4m}
      - alertname: KintsugiOriginInodesLow
        eval_time: 6m
        exp_alerts:
          - exp_labels: {severity: warning, job: kintsugi, origin: nas}
            exp_annotations:
              summary: Origin nas is running out of inodes
              description: Delete other files on it, or drain it.
      - {alertname: KintsugiOriginInodesLow, eval_time: 100m}

  - interval: 1m
    input_series:
      - series: 'kintsugi_origin_budget_exhausted{job="kintsugi",instance="a",origin="nas"}'
        values: 1x89 0x30
    alert_rule_test:
      - {alertname: KintsugiOriginBudgetExhausted, eval_time: 0m}
      - alertname: KintsugiOriginBudgetExhausted
        eval_time: 2m
        exp_alerts:
          - exp_labels: {severity: warning, job: kintsugi, origin: nas}
            exp_annotations:
              summary: Origin nas has used up its monthly budget
              description: Raise the budget with kintsugi origins set.
      - {alertname: KintsugiOriginBudgetExhausted, eval_time: 100m}

  - interval: 1m
    input_series:
      - series: 'kintsugi_origin_retention_conflict{job="kintsugi",instance="a",origin="nas"}'
        values: 1x89 0x30
    alert_rule_test:
      - {alertname: KintsugiOriginRetentionConflict, eval_time: 0m}
      - alertname: KintsugiOriginRetentionConflict
        eval_time: 2m
        exp_alerts:
          - exp_labels: {severity: warning, job: kintsugi, origin: nas}
            exp_annotations:
              summary: Origin nas may keep deleted data or expire live data
              description: See the cause with kintsugi origins check.
      - {alertname: KintsugiOriginRetentionConflict, eval_time: 100m}

  - interval: 1m
    input_series:
      - series: 'kintsugi_origin_device_failing{job="kintsugi",instance="a",origin="nas"}'
        values: 1x89 0x30
    alert_rule_test:
      - {alertname: KintsugiDeviceFailing, eval_time: 0m}
      - alertname: KintsugiDeviceFailing
        eval_time: 2m
        exp_alerts:
          - exp_labels: {severity: warning, job: kintsugi, origin: nas}
            exp_annotations:
              summary: The disk of origin nas is failing
              description: Move its data with kintsugi origins drain.
      - {alertname: KintsugiDeviceFailing, eval_time: 100m}

  - interval: 1m
    input_series:
      - series: 'kintsugi_catalog_fenced{job="kintsugi",instance="a"}'
        values: 1x89 0x30
    alert_rule_test:
      - {alertname: KintsugiCatalogFenced, eval_time: 0m}
      - alertname: KintsugiCatalogFenced
        eval_time: 2m
        exp_alerts:
          - exp_labels: {severity: critical, job: kintsugi}
            exp_annotations:
              summary: The catalog is fenced and serves no objects
              description: Run kintsugi system catalog for the reason.
      - {alertname: KintsugiCatalogFenced, eval_time: 100m}

  - interval: 1m
    input_series:
      - series: 'kintsugi_replication_lag_seconds{job="kintsugi",instance="a"}'
        values: 0+60x20 5x5
    alert_rule_test:
      - {alertname: KintsugiReplicaBehind, eval_time: 15m}
      - alertname: KintsugiReplicaBehind
        eval_time: 18m
        exp_alerts:
          - exp_labels: {severity: warning, job: kintsugi}
            exp_annotations:
              summary: The second site is more than 15 minutes behind
              description: Run kintsugi replication status on the replica.
      - {alertname: KintsugiReplicaBehind, eval_time: 23m}

  - interval: 1m
    input_series:
      - series: 'kintsugi_database_rebuild_age_seconds{job="kintsugi",instance="a"}'
        values: 600x89 90000x30
    alert_rule_test:
      - {alertname: KintsugiDatabaseRebuilt, eval_time: 0m}
      - alertname: KintsugiDatabaseRebuilt
        eval_time: 2m
        exp_alerts:
          - exp_labels: {severity: warning, job: kintsugi}
            exp_annotations:
              summary: A node has replaced its database within the last day
              description: Check its system disk and memory.
      - {alertname: KintsugiDatabaseRebuilt, eval_time: 100m}

  - interval: 1m
    input_series:
      - series: 'kintsugi_node_up{job="kintsugi",instance="a",node="n2"}'
        values: 0x89 1x30
    alert_rule_test:
      - {alertname: KintsugiClusterNodeDown, eval_time: 1m}
      - alertname: KintsugiClusterNodeDown
        eval_time: 3m
        exp_alerts:
          - exp_labels: {severity: critical, job: kintsugi, node: n2}
            exp_annotations:
              summary: Node n2 has left the cluster
              description: Check the machine and its network, and run kintsugi nodes.
      - {alertname: KintsugiClusterNodeDown, eval_time: 100m}

  - interval: 1m
    input_series:
      - series: 'kintsugi_node_free_bytes{job="kintsugi",instance="a",node="n2"}'
        values: 1000x89 9999999999x30
    alert_rule_test:
      - {alertname: KintsugiDataDirectoryFilling, eval_time: 1m}
      - alertname: KintsugiDataDirectoryFilling
        eval_time: 3m
        exp_alerts:
          - exp_labels: {severity: critical, job: kintsugi, node: n2}
            exp_annotations:
              summary: The data directory of node n2 has less than 2 GiB left
              description: Free space on its file system or enlarge it.
      - {alertname: KintsugiDataDirectoryFilling, eval_time: 100m}

  - interval: 1m
    input_series:
      - series: 'kintsugi_node_clock_suspect{job="kintsugi",instance="a",node="n2"}'
        values: 1x89 0x30
    alert_rule_test:
      - {alertname: KintsugiClockSuspect, eval_time: 4m}
      - alertname: KintsugiClockSuspect
        eval_time: 6m
        exp_alerts:
          - exp_labels: {severity: warning, job: kintsugi, node: n2}
            exp_annotations:
              summary: The clock of node n2 may be wrong
              description: Compare it with that of the database's host.
      - {alertname: KintsugiClockSuspect, eval_time: 100m}

  - interval: 1m
    input_series:
      - series: 'kintsugi_date_unconfirmed{job="kintsugi",instance="a",node="n2"}'
        values: 1x89 0x30
    alert_rule_test:
      - alertname: KintsugiDateUnconfirmed
        eval_time: 6m
        exp_alerts:
          - exp_labels: {severity: warning, job: kintsugi}
            exp_annotations:
              summary: The date is not confirmed, so expiry and the end of locks are delayed
              description: Correct the clock, or run kintsugi expiry confirm-date.
      - {alertname: KintsugiDateUnconfirmed, eval_time: 100m}

  - interval: 1m
    input_series:
      - series: 'kintsugi_node_certificate_remaining_seconds{job="kintsugi",instance="a",node="n2"}'
        values: 86400x89 9999999x30
    alert_rule_test:
      - {alertname: KintsugiNodeCertificateExpiring, eval_time: 0m}
      - alertname: KintsugiNodeCertificateExpiring
        eval_time: 2m
        exp_alerts:
          - exp_labels: {severity: warning, job: kintsugi, node: n2}
            exp_annotations:
              summary: The bus certificate of node n2 expires within 30 days
              description: Replace it and restart the node.
      - {alertname: KintsugiNodeCertificateExpiring, eval_time: 100m}

  - interval: 1m
    input_series:
      - series: 'kintsugi_https_certificate_remaining_seconds{job="kintsugi",instance="a",node="n2"}'
        values: 86400x89 9999999x30
    alert_rule_test:
      - {alertname: KintsugiHttpsCertificateExpiring, eval_time: 0m}
      - alertname: KintsugiHttpsCertificateExpiring
        eval_time: 2m
        exp_alerts:
          - exp_labels: {severity: warning, job: kintsugi, node: n2}
            exp_annotations:
              summary: The HTTPS certificate of node n2 expires within 30 days
              description: Replace it and send the node SIGHUP.
      - {alertname: KintsugiHttpsCertificateExpiring, eval_time: 100m}

  - interval: 1m
    input_series:
      - series: 'kintsugi_database_certificate_remaining_seconds{job="kintsugi",instance="a",node="n2"}'
        values: 86400x89 9999999x30
    alert_rule_test:
      - {alertname: KintsugiDatabaseCertificateExpiring, eval_time: 0m}
      - alertname: KintsugiDatabaseCertificateExpiring
        eval_time: 2m
        exp_alerts:
          - exp_labels: {severity: warning, job: kintsugi, node: n2}
            exp_annotations:
              summary: The database certificate of node n2 expires within 30 days
              description: Replace the files that sslcert and sslkey name.
      - {alertname: KintsugiDatabaseCertificateExpiring, eval_time: 100m}

  - interval: 1m
    input_series:
      - series: 'kintsugi_credentials_expiring{job="kintsugi",instance="a"}'
        values: 2x89 0x30
    alert_rule_test:
      - {alertname: KintsugiCredentialsExpiring, eval_time: 0m}
      - alertname: KintsugiCredentialsExpiring
        eval_time: 2m
        exp_alerts:
          - exp_labels: {severity: warning, job: kintsugi}
            exp_annotations:
              summary: Tokens or keys expire within a week
              description: Find them with kintsugi tokens or kintsugi keys.
      - {alertname: KintsugiCredentialsExpiring, eval_time: 100m}

  - interval: 1m
    input_series:
      - series: 'kintsugi_cluster_key_copy_confirmed{job="kintsugi",instance="a"}'
        values: 0x89 1x30
    alert_rule_test:
      - {alertname: KintsugiClusterKeyNotCopied, eval_time: 59m}
      - alertname: KintsugiClusterKeyNotCopied
        eval_time: 61m
        exp_alerts:
          - exp_labels: {severity: warning, job: kintsugi}
            exp_annotations:
              summary: No copy of the cluster key is known
              description: Copy it to another machine and run kintsugi cluster-key confirm.
      - {alertname: KintsugiClusterKeyNotCopied, eval_time: 100m}

  - interval: 1m
    input_series:
      - series: 'kintsugi_channel_failing{job="kintsugi",instance="a",channel="ops"}'
        values: 1x89 0x30
    alert_rule_test:
      - {alertname: KintsugiChannelFailing, eval_time: 14m}
      - alertname: KintsugiChannelFailing
        eval_time: 16m
        exp_alerts:
          - exp_labels: {severity: warning, job: kintsugi, channel: ops}
            exp_annotations:
              summary: Notifications to channel ops are failing
              description: kintsugi alerts channels shows the error.
      - {alertname: KintsugiChannelFailing, eval_time: 100m}

  - interval: 1m
    input_series:
      - series: 'kintsugi_notification_backlog_age_seconds{job="kintsugi",instance="a",notification_target="app"}'
        values: 900x89 0x30
    alert_rule_test:
      - {alertname: KintsugiNotificationTargetBehind, eval_time: 0m}
      - alertname: KintsugiNotificationTargetBehind
        eval_time: 2m
        exp_alerts:
          - exp_labels: {severity: warning, job: kintsugi, notification_target: app}
            exp_annotations:
              summary: Bucket events are not reaching target app
              description: kintsugi buckets notifications shows the error.
      - {alertname: KintsugiNotificationTargetBehind, eval_time: 100m}

  - interval: 1m
    input_series:
      - series: 'kintsugi_notification_drop_age_seconds{job="kintsugi",instance="a",notification_target="app"}'
        values: 60x89 7200x30
    alert_rule_test:
      - {alertname: KintsugiNotificationEventsDropped, eval_time: 0m}
      - alertname: KintsugiNotificationEventsDropped
        eval_time: 2m
        exp_alerts:
          - exp_labels: {severity: critical, job: kintsugi, notification_target: app}
            exp_annotations:
              summary: Bucket events for target app were dropped
              description: Fix the receiver, and have it list the buckets to catch up.
      - {alertname: KintsugiNotificationEventsDropped, eval_time: 100m}

  - interval: 1m
    input_series:
      - series: 'kintsugi_part_healthy{job="kintsugi",instance="a",part="journal"}'
        values: 0x89 1x30
    alert_rule_test:
      - {alertname: KintsugiComponentDegraded, eval_time: 4m}
      - alertname: KintsugiComponentDegraded
        eval_time: 6m
        exp_alerts:
          - exp_labels: {severity: warning, job: kintsugi, part: journal}
            exp_annotations:
              summary: Component journal is degraded
              description: kintsugi system health shows the cause.
      - {alertname: KintsugiComponentDegraded, eval_time: 100m}

  - interval: 1m
    input_series:
      - series: 'kintsugi_alert_input_up{job="kintsugi",instance="a",input="durability"}'
        values: 0x89 1x30
    alert_rule_test:
      - {alertname: KintsugiAlertInputMissing, eval_time: 4m}
      - alertname: KintsugiAlertInputMissing
        eval_time: 6m
        exp_alerts:
          - exp_labels: {severity: warning, job: kintsugi, input: durability}
            exp_annotations:
              summary: Alert rules lack the input durability
              description: The rules that depend on it cannot fire. Read the node's log.
      - {alertname: KintsugiAlertInputMissing, eval_time: 100m}
