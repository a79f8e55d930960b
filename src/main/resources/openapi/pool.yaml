tags:
  - {name: pool, description: Placement and rebalancing}

paths:
  /api/v1/pool:
    get:
      operationId: getPool
      summary: Get the pool and its backends
      tags: [pool]
      x-permission: monitoring:read
      responses:
        "200": {description: Success, x-data: {$ref: "#/components/schemas/Pool"}}
    patch:
      operationId: updatePool
      summary: Update pool settings
      tags: [pool]
      x-permission: admin
      requestBody:
        required: true
        content:
          application/json: {schema: {$ref: "#/components/schemas/PoolChange"}}
      responses:
        "200": {description: Success, x-data: {$ref: "#/components/schemas/PoolConfig"}}

  /api/v1/pool/stats:
    get:
      operationId: getPoolStats
      summary: Get pool statistics
      tags: [pool]
      x-permission: monitoring:read
      responses:
        "200": {description: Success, x-data: {$ref: "#/components/schemas/PoolStats"}}

  /api/v1/pool/rebalance:
    post:
      operationId: rebalancePool
      summary: Rebalance all origins
      tags: [pool]
      x-permission: admin
      requestBody:
        content:
          application/json: {schema: {$ref: "#/components/schemas/RebalanceRequest"}}
      responses:
        "200": {description: Success, x-data: {$ref: "#/components/schemas/Rebalance"}}

  /api/v1/pool/explain:
    get:
      operationId: explainPlacement
      summary: Explain where new shards would be placed
      tags: [pool]
      x-permission: monitoring:read
      parameters:
        - name: size
          in: query
          description: Shard size in bytes
          schema: {type: integer, minimum: 0, maximum: 4611686018427387903, default: 0}
        - name: count
          in: query
          description: Number of shards
          schema: {type: integer, minimum: 1, maximum: 1000, default: 1}
        - name: strategy
          in: query
          description: Placement strategy; defaults to the pool's
          schema:
            type: string
            enum:
              [RoundRobin, SizeBased, LeastLoaded, CostAware, LatencyAware, Replicated,
               ConsistentHash]
        - name: key
          in: query
          description: Hash key for ConsistentHash
          schema: {type: integer, minimum: 0, default: 0}
      responses:
        "200": {description: Success, x-data: {$ref: "#/components/schemas/PlacementExplanation"}}

components:
  schemas:
    PoolConfig:
      type: object
      properties:
        strategy:
          type: string
          enum:
            [RoundRobin, SizeBased, LeastLoaded, CostAware, LatencyAware, Replicated,
             ConsistentHash]
        replication_factor: {type: integer}
        health_check_interval: {type: string}
        health_check_interval_seconds: {type: number}
        auto_failover: {type: boolean}
        min_healthy_backends: {type: integer}
      required:
        [strategy, replication_factor, health_check_interval, health_check_interval_seconds,
         auto_failover, min_healthy_backends]
      additionalProperties: false

    PoolChange:
      type: object
      properties:
        strategy:
          type: string
          enum:
            [RoundRobin, SizeBased, LeastLoaded, CostAware, LatencyAware, Replicated,
             ConsistentHash]
        replication_factor: {type: integer, minimum: 1}
        health_check_interval: {$ref: "#/components/schemas/Duration"}
        auto_failover: {type: boolean}
        min_healthy_backends: {type: integer, minimum: 1}
      additionalProperties: false

    Pool:
      type: object
      properties:
        strategy:
          type: string
          enum:
            [RoundRobin, SizeBased, LeastLoaded, CostAware, LatencyAware, Replicated,
             ConsistentHash]
        replication_factor: {type: integer}
        health_check_interval: {type: string}
        health_check_interval_seconds: {type: number}
        auto_failover: {type: boolean}
        min_healthy_backends: {type: integer}
        backends:
          type: array
          items:
            type: object
            properties:
              enabled: {type: boolean}
              capacity: {type: integer}
              used: {type: integer}
              cost_per_gb: {type: number}
              avg_latency_ms: {type: number}
              size_threshold: {type: [integer, "null"]}
              healthy: {type: boolean}
              read_enabled: {type: boolean}
              write_enabled: {type: boolean}
              reserve_bytes: {type: integer}
              weight: {type: number}
              id: {type: string}
              priority: {type: integer}
            required:
              [enabled, capacity, used, cost_per_gb, avg_latency_ms, size_threshold, healthy,
               read_enabled, write_enabled, reserve_bytes, weight, id, priority]
            additionalProperties: false
        rebalance: {anyOf: [{$ref: "#/components/schemas/Rebalance"}, {type: "null"}]}
      required:
        [strategy, replication_factor, health_check_interval, health_check_interval_seconds,
         auto_failover, min_healthy_backends, backends, rebalance]
      additionalProperties: false

    PoolStats:
      type: object
      properties:
        total_backends: {type: integer}
        healthy_backends: {type: integer}
        total_capacity: {type: integer}
        total_used: {type: integer}
        total_reads: {type: integer}
        total_writes: {type: integer}
        total_errors: {type: integer}
        avg_cost_per_gb: {type: number}
        avg_latency_ms: {type: number}
      required:
        [total_backends, healthy_backends, total_capacity, total_used, total_reads, total_writes,
         total_errors, avg_cost_per_gb, avg_latency_ms]
      additionalProperties: false

    PlacementExplanation:
      type: object
      properties:
        strategy:
          type: string
          enum:
            [RoundRobin, SizeBased, LeastLoaded, CostAware, LatencyAware, Replicated,
             ConsistentHash]
        origins:
          type: array
          items:
            type: object
            properties:
              id: {type: string}
              position: {type: [integer, "null"]}
              reason: {type: string}
              rank: {type: string}
            required: [id, position, reason, rank]
            additionalProperties: false
        refused: {type: [string, "null"]}
      required: [strategy, origins, refused]
      additionalProperties: false
