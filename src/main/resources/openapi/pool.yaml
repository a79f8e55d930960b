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
      x-risks: [writes-stop]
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

  /api/v1/pool/capacity:
    get:
      operationId: getPoolCapacity
      summary: Get how much more can be stored in each layout
      tags: [pool]
      x-permission: monitoring:read
      responses:
        "200": {description: Success, x-data: {$ref: "#/components/schemas/PoolCapacity"}}

  /api/v1/pool/layouts:
    get:
      operationId: compareLayouts
      summary: Compare the protection and the room of the layouts that suit the pool
      tags: [pool]
      x-permission: monitoring:read
      parameters:
        - {name: bucket, in: query, description: The bucket whose layout would change, schema: {type: string}}
        - {name: k, in: query, description: With m a further layout to include, schema: {type: integer, minimum: 1, maximum: 16}}
        - {name: m, in: query, description: See k, schema: {type: integer, minimum: 0, maximum: 8}}
      responses:
        "200": {description: Success, x-data: {$ref: "#/components/schemas/LayoutComparison"}}

  /api/v1/pool/plan:
    post:
      operationId: planPool
      summary: Compute what adding, removing or replacing disks would give; changes nothing
      tags: [pool]
      x-permission: monitoring:read
      requestBody:
        content:
          application/json: {schema: {$ref: "#/components/schemas/PoolPlanRequest"}}
      responses:
        "200": {description: Success, x-data: {$ref: "#/components/schemas/PoolPlan"}}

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
          schema: {type: integer, title: size, minimum: 0, maximum: 4611686018427387903, default: 0}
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
        - name: storage_class
          in: query
          description: Only the origins of this class; by default those of all
          schema: {type: string}
        - name: key
          in: query
          description: Hash key for ConsistentHash
          schema: {type: integer, minimum: 0, default: 0}
      responses:
        "200": {description: Success, x-data: {$ref: "#/components/schemas/PlacementExplanation"}}

components:
  schemas:
    TimeEstimate:
      type: object
      properties:
        seconds: {type: integer, description: Running time without pauses}
        origin: {type: string, description: The origin that takes longest}
        basis:
          type: string
          enum: [reads, limited-reads, rebuild]
          description: >-
            What was measured: the reads of deep scans, such reads at the scans' bandwidth limit, or
            a rebuild
      required: [seconds, origin, basis]
      additionalProperties: false

    CurrentRebuild:
      type: object
      description: All recoverable segments that have lost a shard, whether queued or not
      properties:
        segments_left: {type: integer}
        bytes_left: {type: integer, description: The size of one shard of each}
        eta_seconds: {type: [integer, "null"], description: Null until measured and while nothing progresses}
        blocked_reason: {type: [string, "null"], description: What to do if no origin can take the rebuilt shards}
      required: [segments_left, bytes_left, eta_seconds]
      additionalProperties: false

    Estimates:
      type: object
      description: >-
        How long a deep scan of all data and the rebuild of one disk take. Each is null until a rate
        has been measured. The whole object is null while the catalog cannot count.
      properties:
        verification: {anyOf: [{$ref: "#/components/schemas/TimeEstimate"}, {type: "null"}]}
        rebuild: {anyOf: [{$ref: "#/components/schemas/TimeEstimate"}, {type: "null"}]}
        unmeasured_origins:
          type: array
          items: {type: string}
          description: Only for the pool; the origins that `verification` leaves out
        current_rebuild: {anyOf: [{$ref: "#/components/schemas/CurrentRebuild"}, {type: "null"}]}
      required: [verification, rebuild]
      additionalProperties: false

    PoolCapacity:
      type: object
      properties:
        estimates: {anyOf: [{$ref: "#/components/schemas/Estimates"}, {type: "null"}]}
        origins: {type: integer}
        total_bytes: {type: integer, description: "Before parity; a shared file system counts once"}
        free_bytes: {type: integer}
        unknown_origins:
          type: array
          items: {type: string}
          description: Origins that are down, or that report no capacity and are assumed to have room
        default_layout: {type: string}
        layouts:
          type: array
          description: >-
            The layouts in use, the one with the most data first. They share the same space. Empty
            while the catalog is unavailable.
          items:
            type: object
            properties:
              layout: {type: string, description: "Such as 4+2, 4+2/refuse or replicated, and 2+1@fast in a storage class"}
              overflow:
                type: array
                items: {type: string}
                description: The storage classes into which it overflows, whose room the amounts include
              buckets: {type: integer}
              stored_bytes: {type: integer}
              retained_bytes: {type: integer, description: The part of stored_bytes that soft delete retains}
              capacity_bytes:
                type: [integer, "null"]
                description: What fits on empty origins; null without a known limit
              usable_bytes:
                type: [integer, "null"]
                description: How much more fits; null without a known limit
              full_width_bytes:
                type: [integer, "null"]
                description: The part of usable_bytes that fits before writes use fewer data shards
              unusable_bytes: {type: integer, description: Free space that this layout cannot use}
              limited_by:
                type: array
                items: {type: string}
                description: The origins that are full when no more fits
            required:
              [layout, buckets, stored_bytes, capacity_bytes, usable_bytes, full_width_bytes,
               unusable_bytes, limited_by]
            additionalProperties: false
        storage_classes:
          type: array
          description: Absent in a store without classes, in a plan, and while the catalog is unavailable
          items: {$ref: "#/components/schemas/StorageClassStatus"}
      required: [origins, total_bytes, free_bytes, unknown_origins, default_layout, layouts]
      additionalProperties: false

    StorageClassStatus:
      type: object
      properties:
        name: {type: string}
        origins: {type: array, items: {type: string}}
        layout: {type: string, description: In STANDARD that of the buckets with the most data}
        overflow:
          type: [object, "null"]
          properties:
            storage_class: {type: string}
            percent: {type: integer}
          required: [storage_class, percent]
          additionalProperties: false
        capacity_bytes: {type: [integer, "null"], description: What fits on its empty origins; null without a known limit}
        usable_bytes: {type: [integer, "null"], description: How much more fits on them; null without a known limit}
        full_in_seconds:
          type: [integer, "null"]
          description: Until it and its overflow are full, at most a year; null with too little history
        contents:
          type: [object, "null"]
          description: Null while it is unknown
          properties:
            objects: {type: integer}
            bytes: {type: integer}
            survives_losses: {type: integer, description: "Of the weakest object, or of a new one; -1 if one is unreadable"}
            waiting_objects: {type: integer, description: Versions that belong in the class but have shards outside it}
            waiting_bytes: {type: integer}
            wait_code:
              type: [string, "null"]
              description: "One of too-few-origins, full, budget-exhausted, unknown, healing-off, paused, blocked, failing and queued"
            wait_reason: {type: [string, "null"]}
          required: [objects, bytes, survives_losses, waiting_objects, waiting_bytes, wait_code, wait_reason]
          additionalProperties: false
      required: [name, origins, layout, overflow, capacity_bytes, usable_bytes, full_in_seconds, contents]
      additionalProperties: false

    PoolPlanRequest:
      type: object
      properties:
        add:
          type: array
          maxItems: 256
          items:
            type: object
            properties:
              size: {type: [integer, string], description: "Bytes, or a size such as 4TB"}
              node: {type: string, description: Required in a cluster; may be a new node}
              domain: {type: string, description: Default a failure domain of its own}
              storage_class: {type: string, description: Default none}
            required: [size]
            additionalProperties: false
        remove: {type: array, items: {type: string}}
        replace:
          type: array
          items:
            type: object
            properties:
              id: {type: string}
              size: {type: [integer, string]}
            required: [id, size]
            additionalProperties: false
      additionalProperties: false

    PoolPlan:
      type: object
      properties:
        present: {$ref: "#/components/schemas/PoolCapacity"}
        planned:
          type: object
          properties:
            origins: {type: integer}
            total_bytes: {type: integer}
            unknown_origins: {type: array, items: {type: string}}
            default_layout: {type: string}
            data_fits: {type: boolean, description: Whether the present data fits in its layouts}
            used_ratio:
              type: [number, "null"]
              description: The part of the pool or of its fullest storage class that it takes; null if a layout does not fit
            layouts:
              type: array
              items:
                type: object
                properties:
                  present_layout: {type: string}
                  layout: {type: string, description: Differs if the buckets follow the pool}
                  buckets: {type: array, items: {type: string}}
                  fits: {type: boolean, description: Whether there are enough failure domains}
                  survives_losses: {type: integer, description: -1 means unreadable}
                  survives_group_losses:
                    type: [integer, "null"]
                    description: Of nodes or zones; null on a single node
                  usable_bytes:
                    type: [integer, "null"]
                    description: Once the data is spread over all origins; null without a known limit
                  immediate_bytes:
                    type: [integer, "null"]
                    description: Before that; also null if an origin is removed
                required:
                  [present_layout, layout, buckets, fits, survives_losses, survives_group_losses,
                   usable_bytes, immediate_bytes]
                additionalProperties: false
          required:
            [origins, total_bytes, unknown_origins, default_layout, data_fits, used_ratio, layouts]
          additionalProperties: false
      required: [present, planned]
      additionalProperties: false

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
