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
          description: kintsugi plan shows what another disk would give.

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
