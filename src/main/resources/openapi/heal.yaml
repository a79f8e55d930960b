tags:
  - {name: heal, description: Repair}

paths:
  /admin/heal/request:
    post:
      operationId: requestHeal
      summary: Request verification and healing of an object
      tags: [heal]
      x-permission: admin
      requestBody:
        required: true
        content:
          application/json: {schema: {$ref: "#/components/schemas/HealRequest"}}
      responses:
        "200": {description: Success, x-data: {$ref: "#/components/schemas/HealQueued"}}

  /admin/heal:
    get:
      operationId: listHeals
      summary: List heal requests, running heals and automatic heals
      tags: [heal]
      x-permission: monitoring:read
      parameters:
        - name: status
          in: query
          description: >-
            Filter by status. Automatic heals are looked for among the newest, the next and the
            last finished 10,000.
          schema:
            type: string
            enum: [Queued, Running, Completed, Failed, Cancelled, Unrecoverable]
        - name: limit
          in: query
          description: Page size; default 100
          schema: {type: integer, minimum: 1, maximum: 1000, default: 100}
        - name: after
          in: query
          description: The next_after value of the previous page
          schema: {type: string}
      responses:
        "200": {description: Success, x-data: {$ref: "#/components/schemas/Heals"}}

  /admin/heal/backlog:
    get:
      operationId: getHealBacklog
      summary: Count the open heal tasks by cause
      tags: [heal]
      x-permission: monitoring:read
      responses:
        "200":
          description: Success
          x-data:
            type: object
            properties:
              causes:
                type: array
                items:
                  type: object
                  properties:
                    cause: {$ref: "#/components/schemas/HealCause"}
                    open: {type: integer}
                    running: {type: integer}
                    completed_last_minute: {type: integer}
                    reason: {type: [string, "null"], description: Why a task waits for a retry}
                  required: [cause, open, running, completed_last_minute, reason]
                  additionalProperties: false
            required: [causes]
            additionalProperties: false

  /admin/heal/queue:
    get:
      operationId: getHealQueue
      summary: Count the heal tasks by state
      tags: [heal]
      x-permission: monitoring:read
      responses:
        "200":
          description: Success
          x-data:
            type: object
            properties:
              queued: {type: integer, description: Tasks that are ready to run}
              waiting: {type: integer, description: Tasks that wait for a retry}
              running: {type: integer}
              unrecoverable: {type: integer}
              completed: {type: integer, description: Heals since the catalog was created}
              failed: {type: integer, description: Failed attempts since the catalog was created}
              moves: {type: integer, description: How many of the open tasks only move shards for a drain or rebalance}
              current_rebuild: {anyOf: [{$ref: "#/components/schemas/CurrentRebuild"}, {type: "null"}]}
            required: [queued, waiting, running, unrecoverable, completed, failed]
            additionalProperties: false

  /admin/heal/{id}/status:
    parameters:
      - name: id
        in: path
        required: true
        description: Heal request id, such as heal-12
        schema: {type: string}
    get:
      operationId: getHealStatus
      summary: Get a heal request and its result
      tags: [heal]
      x-permission: monitoring:read
      responses:
        "200": {description: Success, x-data: {$ref: "#/components/schemas/Heal"}}

  /admin/heal/{id}/cancel:
    parameters:
      - name: id
        in: path
        required: true
        description: Heal request id, such as heal-12
        schema: {type: string}
    post:
      operationId: cancelHeal
      summary: Cancel a heal request; damage already found is still repaired
      tags: [heal]
      x-permission: admin
      responses:
        "200": {description: Success, x-data: {$ref: "#/components/schemas/Heal"}}

components:
  schemas:
    HealCause:
      type: string
      description: >-
        Why the heal was queued. backfill rebuilds the shards of an origin that is out, trim removes
        an excess copy, and restripe applies the bucket's layout.
      enum: [scan, read, write, replace, removed, request, backfill, trim, restripe, drain, rebalance]

    HealRequest:
      type: object
      properties:
        bucket: {type: string, minLength: 1}
        object: {type: string, minLength: 1}
        version_id: {type: [string, "null"]}
        priority: {type: string, enum: [Low, Normal, High, Critical, Emergency]}
        mode: {type: string, enum: [RealTime, Background, OnDemand, Emergency]}
        max_retries: {type: integer, minimum: 0, maximum: 100}
      required: [bucket, object]
      additionalProperties: false

    HealQueued:
      type: object
      properties:
        heal_request_id: {type: string}
        status: {type: string, enum: [Queued, Running, Completed, Failed, Cancelled, Unrecoverable]}
        priority: {type: string, enum: [Low, Normal, High, Critical, Emergency]}
        estimated_start: {type: [string, "null"], format: date-time}
        queue_position: {type: [integer, "null"]}
      required: [heal_request_id, status, priority, estimated_start, queue_position]
      additionalProperties: false

    HealResult:
      type: object
      properties:
        success: {type: boolean}
        shards_repaired: {type: integer}
        total_shards: {type: integer}
        duration: {type: string}
        duration_seconds: {type: number}
        strategy_used:
          type: [string, "null"]
          enum:
            [DataShardRepair, ParityShardRepair, HybridRepair, ReplicaRepair, ManifestRepair, null]
        validation_results:
          type: array
          items:
            type: object
            properties:
              validation_type: {type: string}
              passed: {type: boolean}
              details: {type: string}
              duration: {type: string}
              duration_seconds: {type: number}
            required: [validation_type, passed, details, duration, duration_seconds]
            additionalProperties: false
      required:
        [success, shards_repaired, total_shards, duration, duration_seconds, strategy_used,
         validation_results]
      additionalProperties: false

    Heal:
      type: object
      properties:
        heal_request_id: {type: string}
        status: {type: string, enum: [Queued, Running, Completed, Failed, Cancelled, Unrecoverable]}
        result: {anyOf: [{$ref: "#/components/schemas/HealResult"}, {type: "null"}]}
        bucket: {type: string}
        object: {type: string}
        version_id: {type: [string, "null"]}
        priority: {type: string, enum: [Low, Normal, High, Critical, Emergency]}
        mode: {type: string, enum: [RealTime, Background, OnDemand, Emergency]}
        queue_position: {type: [integer, "null"]}
        retries: {type: integer}
        max_retries: {type: integer}
        created_at: {type: string, format: date-time}
        estimated_start: {type: [string, "null"], format: date-time}
        ended_at: {type: [string, "null"], format: date-time}
        reason: {type: [string, "null"]}
      required:
        [heal_request_id, status, result, bucket, object, version_id, priority, mode,
         queue_position, retries, max_retries, created_at, estimated_start, ended_at, reason]
      additionalProperties: false

    HealTaskSummary:
      type: object
      properties:
        task_id: {type: integer, minimum: 1}
        status: {type: string, enum: [Queued, Running, Completed, Cancelled, Unrecoverable]}
        bucket: {type: string}
        object: {type: string}
        version_id: {type: [string, "null"]}
        priority: {type: string, enum: [Low, Normal, High, Critical, Emergency]}
        mode: {type: string}
        cause: {$ref: "#/components/schemas/HealCause"}
        other_objects: {type: array, items: {type: string}, description: The first further keys that share the data}
        unlisted_versions: {type: integer, description: How many more live versions share it}
        attempt: {type: integer, minimum: 1}
        started_at: {type: [string, "null"], format: date-time}
      required:
        [task_id, status, bucket, object, version_id, priority, mode, cause, attempt, started_at]
      additionalProperties: false

    Heals:
      type: object
      properties:
        heals: {type: array, items: {$ref: "#/components/schemas/Heal"}}
        automatic:
          type: array
          description: >-
            Queued, running and ended automatic heals, newest first; first page only
          items: {$ref: "#/components/schemas/HealTaskSummary"}
        active:
          type: array
          description: Running heals, including automatic ones, oldest first; first page only
          items: {$ref: "#/components/schemas/HealTaskSummary"}
        next_after: {type: [string, "null"]}
      required: [heals, active, automatic, next_after]
      additionalProperties: false
