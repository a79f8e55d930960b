# Each fault lasts 90 minutes. Its alert must wait, fire and resolve. The last tests are examples
# of the generated rules; MonitoringFilesIT evaluates all of those.
rule_files:
  - rules.yml

tests:
  - interval: 1m
    input_series:
      - series: 'up{job="kintsugi",instance="a"}'
        values: 0x89 1x30
    alert_rule_test:
      - {alertname: KintsugiScrapeFailed, eval_time: 1m}
      - alertname: KintsugiScrapeFailed
        eval_time: 3m
        exp_alerts:
          - exp_labels: {severity: critical, job: kintsugi, instance: a}
            exp_annotations:
              summary: Node a cannot be scraped
              description: Check the process, its certificate and the token of Prometheus.
      - {alertname: KintsugiScrapeFailed, eval_time: 100m}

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

  # One node's report is enough, and two give one alert.
  - interval: 1m
    input_series:
      - series: 'kintsugi_pool_used_ratio{job="kintsugi",instance="a",layout="4+2"}'
        values: 0.85x9 0.96x9
      - series: 'kintsugi_pool_used_ratio{job="kintsugi",instance="b",layout="4+2"}'
        values: 0.5x4 0.85x14
    alert_rule_test:
      - alertname: KintsugiStorageCapacityWarning
        eval_time: 7m
        exp_alerts:
          - exp_labels: {severity: warning, job: kintsugi, layout: 4+2}
            exp_annotations:
              summary: The pool is 85% full for layout 4+2
              description: >-
                Buckets with layout 4+2 are running out of space, even if some disks have room.
                `kintsugi status` names the limiting disks, and `kintsugi pool plan --add SIZE` shows
                what another would give. Add an origin, or delete data that is no longer needed. What
                soft delete retains stays until `kintsugi buckets purge BUCKET`.
      - {alertname: KintsugiStorageCapacityCritical, eval_time: 7m}
      - {alertname: KintsugiStorageCapacityWarning, eval_time: 12m}

  # An alert outlasts a dip within its hysteresis.
  - interval: 1m
    input_series:
      - series: 'kintsugi_origin_used_ratio{job="kintsugi",instance="a",origin="nas"}'
        values: 0.94 0.96 0.94x3 0.92
    alert_rule_test:
      - {alertname: KintsugiOriginAlmostFull, eval_time: 0m}
      - {alertname: KintsugiOriginAlmostFull, eval_time: 6m}
    promql_expr_test:
      - expr: count(ALERTS{alertstate="firing"})
        eval_time: 5m
        exp_samples: [{labels: '{}', value: 1}]

  # A cause inhibits its consequences on the same origin only.
  - interval: 1m
    input_series:
      - series: 'kintsugi_origin_up{job="kintsugi",instance="a",origin="nas"}'
        values: 1x1 0x9
      - series: 'kintsugi_origin_stalled{job="kintsugi",instance="a",origin="nas"}'
        values: 0x1 1x9
      - series: 'kintsugi_origin_stalled{job="kintsugi",instance="a",origin="disk"}'
        values: 0x1 1x9
    alert_rule_test:
      - {alertname: KintsugiOriginDown, eval_time: 1m}
      - {alertname: KintsugiOriginStalled, eval_time: 1m}
    promql_expr_test:
      - expr: count by (alertname, origin) (ALERTS{alertstate="firing"})
        eval_time: 5m
        exp_samples:
          - {labels: '{alertname="KintsugiOriginDown",origin="nas"}', value: 1}
          - {labels: '{alertname="KintsugiOriginStalled",origin="disk"}', value: 1}
