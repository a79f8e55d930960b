# Prometheus alert rules for Kintsugi. Test them with: promtool test rules rules.test.yml
groups:
  # These have no built-in counterpart.
  - name: kintsugi
    rules:
      - alert: KintsugiScrapeFailed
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

      - alert: KintsugiNoRedundancyLeft
        expr: max by (job) (kintsugi_objects_without_spare) > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: One more failure would lose objects
          description: Replace the failed origins, and check kintsugi heal list.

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

  # PrometheusRulesTest generates the rest of this file from alert-rules.toml.
  - name: kintsugi-built-in
    rules:
      - alert: KintsugiStorageCapacityWarning
        expr: |
          (max by (job, layout) (kintsugi_pool_used_ratio) > 0.8
          or max by (job, layout) (kintsugi_pool_used_ratio) > 0.78
          and on (job, layout) ALERTS{alertname="KintsugiStorageCapacityWarning", alertstate="firing"})
          unless on (job, layout) ALERTS{alertname=~"Kintsugi(StorageCapacityCritical)"}
        for: 0m
        labels: {severity: warning}
        annotations:
          summary: "The pool is {{ $value | humanizePercentage }} full for layout {{ $labels.layout }}"
          description: "Buckets with layout {{ $labels.layout }} are running out of space, even if some disks have room. `kintsugi status` names the limiting disks, and `kintsugi pool plan --add SIZE` shows what another would give. Add an origin, or delete data that is no longer needed. What soft delete retains stays until `kintsugi buckets purge BUCKET`."

      - alert: KintsugiStorageCapacityCritical
        expr: |
          (max by (job, layout) (kintsugi_pool_used_ratio) > 0.95
          or max by (job, layout) (kintsugi_pool_used_ratio) > 0.93
          and on (job, layout) ALERTS{alertname="KintsugiStorageCapacityCritical", alertstate="firing"})
        for: 0m
        labels: {severity: critical}
        annotations:
          summary: "The pool is {{ $value | humanizePercentage }} full for layout {{ $labels.layout }}"
          description: "Writes to buckets with layout {{ $labels.layout }} are about to fail, even if some disks have room. `kintsugi status` names the limiting disks, and `kintsugi pool plan --add SIZE` shows what another would give. Add an origin, or delete data and run `kintsugi gc run`. What soft delete retains stays until `kintsugi buckets purge BUCKET`."

      - alert: KintsugiOriginAlmostFull
        expr: |
          (max by (job, origin) (kintsugi_origin_used_ratio) > 0.95
          or max by (job, origin) (kintsugi_origin_used_ratio) > 0.93
          and on (job, origin) ALERTS{alertname="KintsugiOriginAlmostFull", alertstate="firing"})
        for: 0m
        labels: {severity: warning}
        annotations:
          summary: "Origin {{ $labels.origin }} is {{ $value | humanizePercentage }} full"
          description: "Origin {{ $labels.origin }} is almost full. Once it is, it accepts neither new data nor repairs. Run `kintsugi origins rebalance`, add an origin, or delete data and run `kintsugi gc run`."

      - alert: KintsugiBucketUnderprotected
        expr: |
          max by (job) (kintsugi_buckets_underprotected) > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "Buckets with less protection than the pool allows: {{ $value | humanize }}"
          description: "There is no room to re-encode these buckets. Run `kintsugi durability` for the buckets and what to do. Setting a bucket's present layout with `kintsugi buckets set` accepts it."

      - alert: KintsugiBucketQuotaWarning
        expr: |
          (max by (job, bucket) (kintsugi_bucket_quota_used_ratio) > 0.8
          or max by (job, bucket) (kintsugi_bucket_quota_used_ratio) > 0.78
          and on (job, bucket) ALERTS{alertname="KintsugiBucketQuotaWarning", alertstate="firing"})
          unless on (job, bucket) ALERTS{alertname=~"Kintsugi(BucketQuotaCritical)"}
        for: 0m
        labels: {severity: warning}
        annotations:
          summary: "Bucket {{ $labels.bucket }} has used {{ $value | humanizePercentage }} of its quota"
          description: "Bucket {{ $labels.bucket }} is approaching its limit on bytes or objects. See `kintsugi buckets show {{ $labels.bucket }}`. Delete data, or raise the quota with `kintsugi buckets set`."

      - alert: KintsugiBucketQuotaCritical
        expr: |
          (max by (job, bucket) (kintsugi_bucket_quota_used_ratio) > 0.95
          or max by (job, bucket) (kintsugi_bucket_quota_used_ratio) > 0.93
          and on (job, bucket) ALERTS{alertname="KintsugiBucketQuotaCritical", alertstate="firing"})
        for: 0m
        labels: {severity: critical}
        annotations:
          summary: "Bucket {{ $labels.bucket }} has used {{ $value | humanizePercentage }} of its quota"
          description: "Bucket {{ $labels.bucket }} is at or near its limit on bytes or objects. Writes that do not fit are refused. See `kintsugi buckets show {{ $labels.bucket }}`. Delete data, or raise the quota with `kintsugi buckets set`."

      - alert: KintsugiStorageFillingUp
        expr: |
          (min by (job, layout) (kintsugi_pool_full_in_seconds) < 604800
          or min by (job, layout) (kintsugi_pool_full_in_seconds) < 691200
          and on (job, layout) ALERTS{alertname="KintsugiStorageFillingUp", alertstate="firing"})
          unless on (job, layout) ALERTS{alertname=~"Kintsugi(StorageCapacityWarning|StorageCapacityCritical)"}
        for: 60m
        labels: {severity: warning}
        annotations:
          summary: "The pool will be full for layout {{ $labels.layout }} in {{ $value | humanizeDuration }}"
          description: "At the rate of the last week, buckets with layout {{ $labels.layout }} will run out of space. See `kintsugi pool plan --add SIZE` and add an origin, or delete data that is no longer needed."

      - alert: KintsugiUploadsAbandoned
        expr: |
          max by (job) (kintsugi_abandoned_upload_bytes) > 0
        for: 0m
        labels: {severity: warning}
        annotations:
          summary: "Abandoned uploads hold {{ $value | humanize1024 }}B"
          description: "Multipart uploads with {{ $value | humanize1024 }}B have received no part for a week. They appear in no listing of objects, but take space and count towards quotas. Run `kintsugi expiry abort-uploads` to remove them; with `--dry-run`, it lists them. An expiry rule with `abort_uploads_after` removes future ones."

      - alert: KintsugiTaskFailure
        expr: |
          min by (job, task) (kintsugi_task_failure_age_seconds) < 3600
        for: 0m
        labels: {severity: warning}
        annotations:
          summary: "A {{ $labels.task }} task failed"
          description: "The latest {{ $labels.task }} task failure was {{ $value | humanizeDuration }} ago. Find the reason with `kintsugi {{ $labels.task }} list` or in the log, fix it, and repeat the task."

      - alert: KintsugiJobFailing
        expr: |
          max by (job, task_id) (kintsugi_job_failing) > 0
          unless on (job) ALERTS{alertname=~"Kintsugi(CatalogFenced)"}
          unless on (job, task_id) ALERTS{alertname=~"Kintsugi(LdapFailing)"}
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "Job {{ $labels.task_id }} has stopped succeeding"
          description: "The background job {{ $labels.task_id }} keeps failing, makes no progress or does not respond. Run `kintsugi tasks` for the reason, and read the log of the job's node."

      - alert: KintsugiLdapFailing
        expr: |
          max by (job, task_id) (kintsugi_ldap_failing) > 0
          unless on (job) ALERTS{alertname=~"Kintsugi(CatalogFenced)"}
        for: 0m
        labels: {severity: warning}
        annotations:
          summary: "The LDAP directory is unavailable or misconfigured"
          description: "The job {{ $labels.task_id }} keeps failing. People from the directory may be unable to sign in, and those who are disabled there may keep their sessions and keys until these expire. Run `kintsugi users ldap test` against that node, and fix the step that fails."

      - alert: KintsugiSystemServiceDown
        expr: |
          min by (job, service) (kintsugi_service_up) < 1
          unless on (job) ALERTS{alertname=~"Kintsugi(CatalogFenced)"}
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "Service {{ $labels.service }} is down"
          description: "The {{ $labels.service }} service failed to start, has failed or does not respond. Run `kintsugi status` to see the node and the cause. Fix it, then restart the node."

      - alert: KintsugiAlertInputMissing
        expr: |
          min by (job, input) (kintsugi_alert_input_up) < 1
          unless on (job) ALERTS{alertname=~"Kintsugi(CatalogFenced)"}
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Alert rules lack their input: {{ $labels.input }}"
          description: "The rules that depend on it can neither fire nor resolve, so a fault may go unnoticed. Look for the cause in the node's status and log. If the input is user-rules, remove or narrow some of your own rules."

      - alert: KintsugiDatabaseCommitsBlocked
        expr: |
          max by (job) (kintsugi_database_commits_blocked) > 0
        for: 30s
        labels: {severity: critical}
        annotations:
          summary: "Database commits are waiting for a standby"
          description: "No synchronous standby confirms commits. Until one does, nothing can be written and no other rule is evaluated. Start or reconnect a machine with a standby. `kintsugi status` shows the cause."

      - alert: KintsugiClusterAtRisk
        expr: |
          min by (job, part) (kintsugi_part_healthy{part="cluster"}) < 1
          unless on (job) ALERTS{alertname=~"Kintsugi(CatalogFenced)"}
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "The cluster is at risk"
          description: "`kintsugi system health` shows the reason. Do not stop another machine. `kintsugi status` lists every cause with its remedy."

      - alert: KintsugiDatabaseNotSynchronous
        expr: |
          min by (job) (kintsugi_database_commits_synchronous) < 1
          unless on (job) ALERTS{alertname=~"Kintsugi(DatabaseCommitsBlocked)"}
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The database is not known to have a synchronous standby"
          description: "If the database's primary is lost, the cluster stops or its catalog has to be rebuilt. Run `kintsugi nodes` for the reason. Disable this rule if the database's provider replicates it by other means."

      - alert: KintsugiDatabaseStandbyMissing
        expr: |
          max by (job) (kintsugi_database_standbys_missing) > 0
          unless on (job) ALERTS{alertname=~"Kintsugi(DatabaseCommitsBlocked)"}
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "Database standbys that are not connected: {{ $value | humanize }}"
          description: "The primary has fewer standbys than it should, so another failure may stop all writes. Run `kintsugi status` for the cause and the remedy. If you run the database yourself, `kintsugi nodes` shows which standby to start or replace."

      - alert: KintsugiCatalogFenced
        expr: |
          max by (job) (kintsugi_catalog_fenced) > 0
        for: 30s
        labels: {severity: critical}
        annotations:
          summary: "The catalog is fenced"
          description: "No objects are served, because the database is damaged or does not match the journal. Run `kintsugi system catalog` for the reason. Connect the right database, or restore the catalog with `kintsugi rebuild-catalog`."

      - alert: KintsugiDatabaseRebuilt
        expr: |
          min by (job, cause, directory) (kintsugi_database_rebuild_age_seconds) < 86400
        for: 0m
        labels: {severity: warning}
        annotations:
          summary: "The database was {{ $labels.cause }} and has been rebuilt"
          description: "The node found its database {{ $labels.cause }}, created a new one and rebuilt it from the journal on the origins. Old database: {{ $labels.directory }}. Unless you upgraded or restored the node, check its system disk and memory. Delete the old database when you no longer need it."

      - alert: KintsugiNodeDown
        expr: |
          min by (job, node) (kintsugi_node_up) < 1
        for: 30s
        labels: {severity: critical}
        annotations:
          summary: "Node {{ $labels.node }} is down"
          description: "Node {{ $labels.node }} does not respond, so its disks are unavailable. Check the machine and its network, then start the node. `kintsugi nodes` shows its state."

      - alert: KintsugiNodeCertificateExpiring
        expr: |
          min by (job, node) (kintsugi_node_certificate_remaining_seconds) < 2592000
        for: 0m
        labels: {severity: warning}
        annotations:
          summary: "The bus certificate of node {{ $labels.node }} expires in {{ $value | humanizeDuration }}"
          description: "Once it has expired, node {{ $labels.node }} can neither start nor connect to the other nodes. Replace `node.pem` and `node.key` in its `--cluster-certs` directory, then restart it."

      - alert: KintsugiHttpsCertificateExpiring
        expr: |
          min by (job, node) (kintsugi_https_certificate_remaining_seconds) < 2592000
        for: 0m
        labels: {severity: warning}
        annotations:
          summary: "The HTTPS certificate of node {{ $labels.node }} expires in {{ $value | humanizeDuration }}"
          description: "Once it has expired, clients can no longer reach S3 or the API through node {{ $labels.node }}. If `kintsugi cluster init` generated it, run that again with the same machines, and then `install` on each; this also renews HAProxy's. Otherwise replace the files of `--tls-cert` and `--tls-key`, and send the node SIGHUP."

      - alert: KintsugiDatabaseCertificateExpiring
        expr: |
          min by (job, node) (kintsugi_database_certificate_remaining_seconds) < 2592000
        for: 0m
        labels: {severity: warning}
        annotations:
          summary: "The database certificate of node {{ $labels.node }} expires in {{ $value | humanizeDuration }}"
          description: "Once it has expired, node {{ $labels.node }} can no longer connect to the database. Replace the files that `sslcert` and `sslkey` name in the database URI. No restart is needed."

      - alert: KintsugiOriginDown
        expr: |
          min by (job, origin) (kintsugi_origin_up) < 1
          unless on (job) ALERTS{alertname=~"Kintsugi(CatalogFenced)"}
        for: 30s
        labels: {severity: critical}
        annotations:
          summary: "Origin {{ $labels.origin }} is down"
          description: "Origin {{ $labels.origin }} is unreachable, refuses its credentials, or is unmounted, not the expected disk or not configured. Run `kintsugi origins` for the cause. Set new credentials with `kintsugi origins set`, reconnect the disk, or install a new one and run `kintsugi origins replace {{ $labels.origin }}`."

      - alert: KintsugiOriginStalled
        expr: |
          max by (job, origin) (kintsugi_origin_stalled) > 0
          unless on (job, origin) ALERTS{alertname=~"Kintsugi(OriginDown)"}
        for: 15s
        labels: {severity: warning}
        annotations:
          summary: "Origin {{ $labels.origin }} is stalled"
          description: "Writes to origin {{ $labels.origin }} make no progress, so new data goes to the other origins. Check the kernel log, the cable or server, and whether the file system is frozen. The origin returns to service by itself."

      - alert: KintsugiRedundancyReduced
        expr: |
          max by (job) (kintsugi_objects_degraded) > 0
          unless on (job) ALERTS{alertname=~"Kintsugi(DataUnrecoverable|HealingStopped)"}
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "Objects with reduced redundancy: {{ $value | humanize }}"
          description: "Some objects survive fewer losses than their bucket's layout should. Run `kintsugi durability` to see the buckets. If the number does not fall, check that healing is enabled and that enough origins have free space."

      - alert: KintsugiDataUnrecoverable
        expr: |
          max by (job) (kintsugi_objects_unreadable) > 0
        for: 30s
        labels: {severity: critical}
        annotations:
          summary: "Unreadable objects: {{ $value | humanize }}"
          description: "Some objects have too few available shards to be read or rebuilt. Reconnect any origin that is down, and do not erase it. Run `kintsugi durability` and a deep scan to find the objects, and restore those that stay unreadable from a backup."

      - alert: KintsugiVerificationOverdue
        expr: |
          max by (job) (kintsugi_verification_age_seconds) > 2592000
        for: 60m
        labels: {severity: warning}
        annotations:
          summary: "Some data has not been verified for {{ $value | humanizeDuration }}"
          description: "Corruption in data that is never read goes unnoticed until a deep scan finds it. Run `kintsugi scan start --mode deep`, and set `scan_windows` of over six hours for a large store or a higher `deep_scan_probability` for a small one with `kintsugi policy scan`. For a remote origin, raise its monthly budget with `kintsugi origins set`."

      - alert: KintsugiVerificationAgeExceeded
        expr: |
          max by (job) (kintsugi_verification_age_ratio) > 1
        for: 0m
        labels: {severity: warning}
        annotations:
          summary: "A bucket is at {{ $value | humanizePercentage }} of its maximum verification age"
          description: "Some of its data has not been read in full within `max_verification_age`. Run `kintsugi status` to find the bucket. Resume paused scans, or raise `bandwidth_limit_mbps` or widen `scan_windows` with `kintsugi policy scan`."

      - alert: KintsugiVerificationBandwidthTooLow
        expr: |
          max by (job) (kintsugi_verification_bandwidth_ratio) > 1
        for: 0m
        labels: {severity: warning}
        annotations:
          summary: "Verification needs {{ $value | humanizePercentage }} of the scan bandwidth"
          description: "The scanner cannot read all buckets within their maximum verification age. Raise `bandwidth_limit_mbps` or `max_verification_age`, or widen `scan_windows`, with `kintsugi policy scan`."

      - alert: KintsugiHealStalled
        expr: |
          max by (job) (kintsugi_heal_stalled) > 0
          unless on (job) ALERTS{alertname=~"Kintsugi(DataUnrecoverable|HealingStopped)"}
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: "Healing is making no progress"
          description: "Heal tasks are queued, but none is completing. Run `kintsugi status` to see whether healing is stopped or blocked, and check that an origin with free space is available."

      - alert: KintsugiOriginBudgetExhausted
        expr: |
          max by (job, origin) (kintsugi_origin_budget_exhausted) > 0
          unless on (job, origin) ALERTS{alertname=~"Kintsugi(OriginDown)"}
        for: 0m
        labels: {severity: warning}
        annotations:
          summary: "Origin {{ $labels.origin }} has used up its monthly budget"
          description: "Until next month, its data is not verified, and is read only for clients and for repairs of data without redundancy. Run `kintsugi origins` to see the traffic, and raise `monthly_requests` or `monthly_download` with `kintsugi origins set {{ $labels.origin }}`."

      - alert: KintsugiOriginRetentionConflict
        expr: |
          max by (job, origin) (kintsugi_origin_retention_conflict) > 0
          unless on (job, origin) ALERTS{alertname=~"Kintsugi(OriginDown)"}
        for: 0m
        labels: {severity: warning}
        annotations:
          summary: "Origin {{ $labels.origin }} may keep deleted data or expire live data"
          description: "Its server has versioning, Object Lock or a recycle bin that keeps what Kintsugi deletes, or lifecycle rules that expire or archive shards or cannot be read. Run `kintsugi origins check {{ $labels.origin }}` to see which, and change that setting on the server."

      - alert: KintsugiDeviceFailing
        expr: |
          max by (job, origin) (kintsugi_origin_device_failing) > 0
          unless on (job, origin) ALERTS{alertname=~"Kintsugi(OriginDown)"}
        for: 0m
        labels: {severity: warning}
        annotations:
          summary: "The disk of origin {{ $labels.origin }} is failing"
          description: "SMART data, kernel errors or bad sectors indicate that the disk of origin {{ $labels.origin }} is failing. Run `kintsugi origins health {{ $labels.origin }}` for details, and move its data with `kintsugi origins drain {{ $labels.origin }}`."

      - alert: KintsugiOriginReadOnly
        expr: |
          max by (job, origin) (kintsugi_origin_read_only) > 0
          unless on (job, origin) ALERTS{alertname=~"Kintsugi(OriginDown)"}
        for: 0m
        labels: {severity: critical}
        annotations:
          summary: "Origin {{ $labels.origin }} is read-only"
          description: "Origin {{ $labels.origin }} accepts neither new data nor repairs. Reads continue. Run `kintsugi origins` for the cause. Restore the write access of the user or key, or check the file system and mount it writable. If the disk is failing, run `kintsugi origins drain {{ $labels.origin }}`."

      - alert: KintsugiOriginInSafeMode
        expr: |
          max by (job, origin) (kintsugi_origin_safe_mode) > 0
          unless on (job, origin) ALERTS{alertname=~"Kintsugi(OriginDown)"}
        for: 0m
        labels: {severity: critical}
        annotations:
          summary: "Origin {{ $labels.origin }} is in safe mode"
          description: "So many shards on origin {{ $labels.origin }} were corrupt that nothing on it is written or deleted. Replace the disk, or fix its cable or controller. Then run `kintsugi scan start --mode deep` and `kintsugi origins check {{ $labels.origin }}`."

      - alert: KintsugiOriginDegraded
        expr: |
          max by (job, origin) (kintsugi_origin_degraded) > 0
          unless on (job, origin) ALERTS{alertname=~"Kintsugi(OriginAlmostFull|OriginDown|OriginStalled|OriginReadOnly|OriginInSafeMode|OriginInodesLow)"}
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Origin {{ $labels.origin }} is degraded"
          description: "Origin {{ $labels.origin }} responds, but is full, refuses new logins, lacks the current keys, or its operations fail, hang or are slow. Run `kintsugi origins health {{ $labels.origin }}` for the cause. Free space on it, or check its disk, cable or server."

      - alert: KintsugiOriginDisabled
        expr: |
          max by (job, origin) (kintsugi_origin_disabled) > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "Origin {{ $labels.origin }} is disabled"
          description: "The data on origin {{ $labels.origin }} is neither read, verified nor repaired. Run `kintsugi origins set {{ $labels.origin }} enabled=true` when your work on it is done. If it is gone for good, run `kintsugi origins remove {{ $labels.origin }}`."

      - alert: KintsugiOriginInodesLow
        expr: |
          (min by (job, origin) (kintsugi_origin_free_inodes) < 10000
          or min by (job, origin) (kintsugi_origin_free_inodes) < 11000
          and on (job, origin) ALERTS{alertname="KintsugiOriginInodesLow", alertstate="firing"})
          unless on (job, origin) ALERTS{alertname=~"Kintsugi(OriginAlmostFull|OriginDown)"}
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Origin {{ $labels.origin }} has room for only {{ $value | humanize }} more files"
          description: "The file system of origin {{ $labels.origin }} is running out of inodes, and then counts as full. Delete other files on it, or drain the origin and create its file system with more inodes."

      - alert: KintsugiDataDirectoryFilling
        expr: |
          (min by (job, node) (kintsugi_node_free_bytes) < 2147483648
          or min by (job, node) (kintsugi_node_free_bytes) < 2415919104
          and on (job, node) ALERTS{alertname="KintsugiDataDirectoryFilling", alertstate="firing"})
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "The data directory of node {{ $labels.node }} is running out of space"
          description: "Once it is full, the embedded database stops and uploads cannot be staged. Free space on its file system or enlarge it. `cache`, `analytics` and replaced databases are usually the largest parts of the directory."

      - alert: KintsugiDataDirectoryFullSoon
        expr: |
          (min by (job, node) (kintsugi_node_full_in_seconds) < 604800
          or min by (job, node) (kintsugi_node_full_in_seconds) < 691200
          and on (job, node) ALERTS{alertname="KintsugiDataDirectoryFullSoon", alertstate="firing"})
          unless on (job, node) ALERTS{alertname=~"Kintsugi(DataDirectoryFilling)"}
        for: 60m
        labels: {severity: warning}
        annotations:
          summary: "The data directory of node {{ $labels.node }} will be full in {{ $value | humanizeDuration }}"
          description: "At the rate of the last week, its file system will run out of space. Enlarge the file system or free space on it. The embedded database grows with each object."

      - alert: KintsugiClockSuspect
        expr: |
          max by (job, node) (kintsugi_node_clock_suspect) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The clock of node {{ $labels.node }} may be wrong"
          description: "It has gone back, or differs from the database's by more than a minute. A wrong clock rejects S3 signatures and gives objects wrong dates. Compare `date` on the node and on the database's host, and enable time synchronization."

      - alert: KintsugiDateUnconfirmed
        expr: |
          max by (job, node) (kintsugi_date_unconfirmed) > 0
        for: 0m
        labels: {severity: warning}
        annotations:
          summary: "The date is not confirmed, so expiry and the end of locks are delayed"
          description: "The clock has jumped forward, or the store was switched off for a while. Node {{ $labels.node }} goes by the time that the store has measured instead. Run `kintsugi expiry clock`. If the date is right, run `kintsugi expiry confirm-date`. Otherwise correct the clock."

      - alert: KintsugiCredentialsExpiring
        expr: |
          max by (job, kind) (kintsugi_credentials_expiring) > 0
        for: 0m
        labels: {severity: warning}
        annotations:
          summary: "Credentials of kind {{ $labels.kind }} that expire within a week: {{ $value | humanize }}"
          description: "The applications that use them will be refused. Find them with `kintsugi tokens` or `kintsugi keys`. Issue new ones, and remove the old ones."

      - alert: KintsugiChannelFailing
        expr: |
          max by (job, channel) (kintsugi_channel_failing) > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "Notifications to channel {{ $labels.channel }} are failing"
          description: "The recipients of channel {{ $labels.channel }} are not notified of alerts. Run `kintsugi alerts channels` for the error, fix the receiver or the channel, and try it with `kintsugi alerts channels test {{ $labels.channel }}`."

      - alert: KintsugiNotificationTargetBehind
        expr: |
          max by (job, notification_target) (kintsugi_notification_backlog_age_seconds) > 300
        for: 0m
        labels: {severity: warning}
        annotations:
          summary: "Bucket events are not reaching target {{ $labels.notification_target }}"
          description: "Its oldest undelivered event has waited for {{ $value | humanizeDuration }}. Once its backlog is full, new events are dropped. Run `kintsugi buckets notifications` for the error. Fix, speed up or enable the receiver, and try it with `kintsugi buckets notifications test {{ $labels.notification_target }}`. `kintsugi buckets notifications set {{ $labels.notification_target }} --max-backlog N` gives it more time."

      - alert: KintsugiNotificationEventsDropped
        expr: |
          min by (job, notification_target) (kintsugi_notification_drop_age_seconds) < 3600
        for: 0m
        labels: {severity: critical}
        annotations:
          summary: "Bucket events for target {{ $labels.notification_target }} were dropped"
          description: "The latest loss was {{ $value | humanizeDuration }} ago. The receiver will never hear of these changes. Run `kintsugi buckets notifications show {{ $labels.notification_target }}` for the number and the reason. Fix the receiver, and have its application list the buckets to catch up."

      - alert: KintsugiClusterKeyNotCopied
        expr: |
          min by (job) (kintsugi_cluster_key_copy_confirmed) < 1
        for: 1440m
        labels: {severity: warning}
        annotations:
          summary: "No copy of the cluster key is known"
          description: "If the key is lost with the system disk, the data on the origins cannot be recovered. Copy the file that `kintsugi cluster-key` names to another machine, then run `kintsugi cluster-key confirm`."

      - alert: KintsugiHealingStopped
        expr: |
          max by (job) (kintsugi_healing_stopped) > 0
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: "Automatic healing is switched off"
          description: "Damage is not repaired and drains do not advance. A stopped system does not scan either. Run `kintsugi system start` and `kintsugi policy heal --set auto_heal_enabled=true`."

      - alert: KintsugiHealingBlocked
        expr: |
          min by (job, part) (kintsugi_part_healthy{part="heal"}) < 1
          unless on (job) ALERTS{alertname=~"Kintsugi(CatalogFenced|DataUnrecoverable)"}
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "A repair or drain is blocked"
          description: "`kintsugi system health` shows the reason. Run `kintsugi tasks`. Add an origin in another failure domain, or cancel the drain with `kintsugi tasks cancel drain/ORIGIN`."

      - alert: KintsugiJournalDegraded
        expr: |
          min by (job, part) (kintsugi_part_healthy{part="journal"}) < 1
          unless on (job) ALERTS{alertname=~"Kintsugi(CatalogFenced)"}
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "The journal is behind or has too few copies"
          description: "If the database is lost now, recent changes may be lost with it: `kintsugi system health` shows the reason. Run `kintsugi system catalog` and `kintsugi origins`, and make enough origins reachable and writable."

      - alert: KintsugiReplicaBehind
        expr: |
          max by (job) (kintsugi_replication_lag_seconds) > 900
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "The replica is {{ $value | humanizeDuration }} behind"
          description: "If the primary site is lost now, writes of that period may be lost with it. A skipped object and an unfinished first copy count as lag. Run `kintsugi replication status` on the replica for the cause."

      - alert: KintsugiTreeFilesCorrupt
        expr: |
          min by (job, part) (kintsugi_part_healthy{part="trees"}) < 1
          unless on (job) ALERTS{alertname=~"Kintsugi(CatalogFenced)"}
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "Corrupt files in trees are not being repaired"
          description: "`kintsugi system health` shows the reason. Run `kintsugi trees verify BUCKET --status` for the files. Set the tree's `--mirror` to `heal` if another source has them, and otherwise restore them from a backup. Replace a file with an I/O error yourself, and verify again."

      - alert: KintsugiComponentDegraded
        expr: |
          min by (job, part) (kintsugi_part_healthy) < 1
          unless on (job) ALERTS{alertname=~"Kintsugi(CatalogFenced|VerificationAgeExceeded)"}
          unless on (job, part) ALERTS{alertname=~"Kintsugi(ClusterAtRisk|HealingBlocked|JournalDegraded|TreeFilesCorrupt)"}
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Component {{ $labels.part }} is degraded"
          description: "`kintsugi system health` shows the reason. Remove the cause that the message names. `kintsugi system health` shows it too, and `kintsugi tasks` the work that it holds up."
