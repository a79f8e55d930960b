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
              description: kintsugi plan shows what another disk would give.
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
