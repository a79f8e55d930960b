tags:
  - {name: expiry, description: Expiry of objects and history}

paths:
  /admin/policy/retention:
    get:
      operationId: getRetentionPolicy
      summary: Get the global expiry policy
      tags: [expiry]
      x-permission: monitoring:read
      responses:
        "200": {description: Success, x-data: {$ref: "#/components/schemas/RetentionPolicy"}}
    put:
      operationId: putRetentionPolicy
      summary: Update the global policy; omitted fields keep their values
      tags: [expiry]
      x-permission: admin
      x-risks: [weaker-class]
      parameters:
        - name: If-Match
          in: header
          description: Expected ETag; a mismatch returns 412
          schema: {type: string}
      requestBody:
        required: true
        content:
          application/json: {schema: {$ref: "#/components/schemas/RetentionPolicy"}}
      responses:
        "200": {description: Success, x-data: {$ref: "#/components/schemas/RetentionPolicy"}}

  /admin/policy/retention/dry-run:
    post:
      operationId: dryRunRetentionPolicy
      summary: Show what a sweep would delete and move after a change of the global policy
      tags: [expiry]
      x-permission: admin
      requestBody:
        required: true
        content:
          application/json: {schema: {$ref: "#/components/schemas/RetentionPolicy"}}
      responses:
        "200": {description: Success, x-data: {$ref: "#/components/schemas/RetentionSweep"}}

  /admin/policy/retention/buckets/{name}:
    parameters:
      - {name: name, in: path, required: true, description: Bucket name, schema: {type: string}}
    get:
      operationId: getBucketRetentionPolicy
      summary: Get a bucket's own rules
      tags: [expiry]
      x-permission: monitoring:read
      x-bucket-action: s3:GetLifecycleConfiguration
      responses:
        "200": {description: Success, x-data: {$ref: "#/components/schemas/BucketRetentionPolicy"}}
    put:
      operationId: putBucketRetentionPolicy
      summary: Replace a bucket's rules; without any, the global rules apply
      tags: [expiry]
      x-permission: admin
      x-risks: [weaker-class]
      x-bucket-action: s3:PutLifecycleConfiguration
      parameters:
        - name: If-Match
          in: header
          description: Expected ETag; a mismatch returns 412
          schema: {type: string}
      requestBody:
        required: true
        content:
          application/json: {schema: {$ref: "#/components/schemas/BucketRetentionPolicy"}}
      responses:
        "200": {description: Success, x-data: {$ref: "#/components/schemas/BucketRetentionPolicy"}}

  /admin/policy/retention/buckets/{name}/dry-run:
    parameters:
      - {name: name, in: path, required: true, description: Bucket name, schema: {type: string}}
    post:
      operationId: dryRunBucketRetentionPolicy
      summary: Show what a sweep would delete and move after a change of a bucket's rules
      tags: [expiry]
      x-permission: admin
      x-bucket-action: s3:PutLifecycleConfiguration
      requestBody:
        required: true
        content:
          application/json: {schema: {$ref: "#/components/schemas/BucketRetentionPolicy"}}
      responses:
        "200": {description: Success, x-data: {$ref: "#/components/schemas/RetentionSweep"}}

  /admin/storage-class-preview:
    get:
      operationId: previewBucketStorageClass
      summary: Show what would move if a bucket had another storage class
      tags: [storage-classes]
      x-permission: admin
      parameters:
        - {name: bucket, in: query, required: true, description: Bucket name, schema: {type: string}}
        - {name: storage_class, in: query, required: true, description: The new class, schema: {type: string}}
      responses:
        "200": {description: Success, x-data: {$ref: "#/components/schemas/ClassMoves"}}

  /admin/policy/retention/sweep:
    get:
      operationId: getRetentionSweep
      summary: Get the running or latest sweep
      tags: [expiry]
      x-permission: monitoring:read
      responses:
        "200": {description: Success, x-data: {$ref: "#/components/schemas/RetentionSweep"}}
    post:
      operationId: startRetentionSweep
      summary: Start a sweep unless one is running
      tags: [expiry]
      x-permission: admin
      responses:
        "200": {description: Success, x-data: {$ref: "#/components/schemas/RetentionSweep"}}
    delete:
      operationId: cancelRetentionSweep
      summary: Cancel the running sweep
      tags: [expiry]
      x-permission: admin
      responses:
        "200": {description: Success, x-data: {$ref: "#/components/schemas/RetentionSweep"}}

  /admin/policy/retention/clock:
    get:
      operationId: getTrustedTime
      summary: Get the date, and the time by which data expires and locks end
      tags: [expiry]
      x-permission: monitoring:read
      responses:
        "200": {description: Success, x-data: {$ref: "#/components/schemas/TrustedTime"}}

  /admin/policy/retention/clock/confirm:
    post:
      operationId: confirmDate
      summary: Trust the date after a long downtime or a jump of the clock
      tags: [expiry]
      x-permission: admin
      x-risks: [date-jump]
      responses:
        "200": {description: Success, x-data: {$ref: "#/components/schemas/TrustedTime"}}

  /admin/policy/retention/abandoned-uploads:
    get:
      operationId: listAbandonedUploads
      summary: Show the multipart uploads that have received no part for a week
      tags: [expiry]
      x-permission: admin
      responses:
        "200": {description: Success, x-data: {$ref: "#/components/schemas/RetentionSweep"}}
    delete:
      operationId: abortAbandonedUploads
      summary: Start a sweep that also aborts the abandoned uploads
      tags: [expiry]
      x-permission: admin
      responses:
        "200": {description: Success, x-data: {$ref: "#/components/schemas/RetentionSweep"}}

components:
  schemas:
    TrustedTime:
      type: object
      required: [date, trusted_time, unconfirmed_seconds]
      properties:
        date: {type: string, format: date-time, description: By the database's clock}
        trusted_time: {type: string, format: date-time}
        unconfirmed_seconds: {type: integer, minimum: 0, description: How far the date is ahead of the trusted time}
    RetentionPolicy:
      type: object
      properties:
        version: {type: integer, minimum: 0, description: Equivalent to If-Match}
        rules:
          type: array
          maxItems: 1000
          description: Apply to every bucket that has no rules of its own
          items: {$ref: "#/components/schemas/RetentionRule"}
        finished_tasks:
          $ref: "#/components/schemas/Duration"
          description: How long finished heals and scans are kept
        alerts:
          $ref: "#/components/schemas/Duration"
          description: How long resolved alerts are kept
        audit:
          $ref: "#/components/schemas/Duration"
          description: How long audit entries are kept; at least one day
        metrics:
          $ref: "#/components/schemas/Duration"
          description: How long stored metrics are kept; a dry run does not count them
        warnings: {$ref: "#/components/schemas/TransitionWarnings"}
      additionalProperties: false

    BucketRetentionPolicy:
      type: object
      properties:
        version: {type: integer, minimum: 0, description: Equivalent to If-Match}
        rules: {type: array, maxItems: 1000, items: {$ref: "#/components/schemas/RetentionRule"}}
        warnings: {$ref: "#/components/schemas/TransitionWarnings"}
      additionalProperties: false

    RetentionRule:
      type: object
      properties:
        id: {type: string}
        enabled: {type: boolean, description: True if omitted}
        prefix: {type: string, description: The empty string selects every key}
        expire_after:
          $ref: "#/components/schemas/Duration"
          description: The age at which an object is deleted or gets a delete marker
        noncurrent_after:
          $ref: "#/components/schemas/Duration"
          description: How long a version is kept after it was replaced
        abort_uploads_after:
          $ref: "#/components/schemas/Duration"
          description: The age at which an open multipart upload is aborted
        keep_noncurrent:
          type: integer
          minimum: 0
          maximum: 100
          description: >-
            How many of a key's newest noncurrent versions are kept at any age. Without
            `noncurrent_after`, the others expire at once
        remove_delete_markers:
          type: boolean
          description: Removes a delete marker once it is the only version of its key
        expire_at:
          type: string
          format: date-time
          description: The time from which objects expire at any age; replaces expire_after
        filter:
          type: object
          description: Selects only the versions that meet all of these conditions
          properties:
            tags: {type: object, additionalProperties: {type: string}}
            larger_than: {type: integer, title: size, minimum: 0, description: In bytes}
            smaller_than: {type: integer, title: size, minimum: 1, description: In bytes}
          additionalProperties: false
        transitions:
          type: array
          maxItems: 10
          description: If omitted, those of the stored rule with this id stay. An empty array removes them
          items: {$ref: "#/components/schemas/StorageTransition"}
      required: [id, prefix]
      additionalProperties: false

    StorageTransition:
      type: object
      description: Moves data to another storage class. Objects below 128 KiB stay, unless the filter has a size
      properties:
        storage_class: {type: string, description: The name of a class or one of its S3 names}
        after:
          $ref: "#/components/schemas/Duration"
          description: The time since the version was created or, if noncurrent, replaced; 0 if omitted
        at: {type: string, format: date-time, description: The time from which objects move at any age; replaces after}
        noncurrent: {type: boolean, description: Moves noncurrent versions instead of current ones}
        keep_noncurrent:
          type: integer
          minimum: 0
          maximum: 100
          description: How many of a key's newest noncurrent versions stay
      required: [storage_class]
      additionalProperties: false

    ClassMoves:
      type: object
      description: Data that goes to another storage class. Shared data counts once
      properties:
        count: {type: integer}
        bytes: {type: integer}
        classes:
          type: array
          items:
            type: object
            properties:
              from: {type: string}
              to: {type: string}
              count: {type: integer}
              bytes: {type: integer}
        seconds: {type: integer, description: 'In a dry run, how long it would take, if rates have been measured'}
        seconds_is_minimum: {type: boolean, description: One of the classes has no measured rate yet}
        sampled: {type: boolean, description: The figures are projected from a sample of the bucket}
        monthly_cost_change:
          type: number
          description: In an administrator's dry run, if an origin of these classes has a `cost_per_gb`
      required: [count, bytes, classes]
      additionalProperties: false

    TransitionWarnings:
      type: array
      items: {type: string}
      description: Why transitions move nothing, as when their class does not exist here. Ignored in a request

    RetentionSweep:
      type: object
      properties:
        state:
          type: string
          description: >-
            A dry run is truncated after 20 seconds; its counts are then lower bounds. A sweep that
            waits for the catalog is idle, and has the reason as its error.
          enum: [idle, running, completed, truncated, cancelled, failed]
        started_at: {type: [string, "null"], format: date-time}
        ended_at: {type: [string, "null"], format: date-time}
        buckets_done: {type: integer}
        buckets_total: {type: integer}
        examined: {type: integer}
        expired:
          type: object
          description: >-
            Totals by kind: objects, noncurrent_versions, delete_markers, uploads, tasks, alerts
            and audit
          additionalProperties:
            type: object
            properties: {count: {type: integer}, bytes: {type: integer}}
        examples:
          type: array
          description: The first 100 items that a dry run found, if the caller may list every key
          items:
            type: object
            properties:
              kind: {type: string}
              bucket: {type: string}
              key: {type: string}
              id: {type: string}
              bytes: {type: integer}
              rule: {type: string}
        moves: {$ref: "#/components/schemas/ClassMoves"}
        warnings: {$ref: "#/components/schemas/TransitionWarnings"}
        error: {type: [string, "null"]}
      required: [state, buckets_done, buckets_total, examined, expired, examples]
      additionalProperties: false
