tags:
  - {name: metrics, description: Metrics of this node}

paths:
  /metrics/system:
    get:
      operationId: queryMetrics
      summary: Query metrics over a period; counters are reported as increases
      tags: [metrics]
      x-permission: monitoring:read
      parameters:
        - name: period
          in: query
          description: Time window; default 1h, maximum 400d
          schema: {$ref: "#/components/schemas/Duration", default: "1h"}
        - name: metrics
          in: query
          description: Comma-separated metric names, with or without unit suffix, and keys of user metrics; default all
          explode: false
          schema: {type: array, items: {type: string}}
        - name: format
          in: query
          description: Response format; default json
          schema: {type: string, enum: [json, csv], default: json}
      responses:
        "200":
          description: Success
          content:
            text/csv: {schema: {type: string}}
          x-data: {$ref: "#/components/schemas/Metrics"}

  /api/v1/monitoring/metrics:
    get:
      operationId: getMetricsSnapshot
      summary: Get current system, storage, SCST, tape, VTL, task and API metrics
      tags: [metrics]
      x-permission: monitoring:read
      responses:
        "200": {description: Success, x-data: {$ref: "#/components/schemas/MetricsSnapshot"}}

  /metrics/prometheus:
    get:
      operationId: getPrometheusMetrics
      summary: Export metrics in Prometheus text format
      tags: [metrics]
      x-permission: monitoring:read
      responses:
        "200":
          description: Success
          content:
            text/plain: {schema: {type: string}}

  /metrics:
    post:
      operationId: insertMetric
      summary: Store one sample, or a batch under "metrics" as for /metrics/batch
      description: A request that repeats a recent Idempotency-Key header is not stored again.
      tags: [analytics]
      x-permission: metrics:write
      x-rate-limit: control
      requestBody:
        content:
          application/json: {schema: {$ref: "#/components/schemas/SampleInput"}}
      responses:
        "200":
          description: Stored by a majority of each partition's replicas
          content:
            application/json: {schema: {$ref: "#/components/schemas/SamplesInserted"}}
    get:
      operationId: getMetrics
      summary: Alias of /metrics/prometheus
      tags: [metrics]
      x-permission: monitoring:read
      responses:
        "200":
          description: Success
          content:
            text/plain: {schema: {type: string}}

components:
  schemas:
    MetricsSnapshot:
      type: object
      properties:
        node: {type: string}
        collected_at: {type: string, format: date-time}
        system: {$ref: "#/components/schemas/MetricGroup"}
        storage: {$ref: "#/components/schemas/MetricGroup"}
        scst: {$ref: "#/components/schemas/MetricGroup"}
        tape: {$ref: "#/components/schemas/MetricGroup"}
        vtl: {$ref: "#/components/schemas/MetricGroup"}
        tasks: {$ref: "#/components/schemas/MetricGroup"}
        api: {$ref: "#/components/schemas/MetricGroup"}
      required: [node, collected_at, system, storage, scst, tape, vtl, tasks, api]
      additionalProperties: false

    MetricGroup:
      type: object
      description: The metrics reference lists the values. One that is not known is omitted.
      properties:
        state: {type: string, enum: [present, absent, unknown]}
        error: {type: string, description: Why the state is unknown}
      required: [state]
      additionalProperties: {type: number}

    Metrics:
      type: object
      properties:
        period: {$ref: "#/components/schemas/Duration"}
        timestamp_range:
          type: object
          properties:
            start: {type: string, format: date-time}
            end: {type: string, format: date-time}
          required: [start, end]
          additionalProperties: false
        metrics:
          type: object
          additionalProperties:
            type: object
            properties:
              value: {type: number}
              unit: {type: string}
              labels: {type: object, additionalProperties: {type: string}}
            required: [value, unit, labels]
            additionalProperties: false
      required: [period, timestamp_range, metrics]
      additionalProperties: false
