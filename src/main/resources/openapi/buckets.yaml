tags:
  - {name: buckets, description: "Bucket settings, quotas and durability"}

paths:
  /api/v1/buckets:
    get:
      operationId: listBuckets
      summary: List buckets
      tags: [buckets]
      x-permission: monitoring:read
      parameters:
        - {name: limit, in: query, description: At most this many buckets, schema: {type: integer, minimum: 1, maximum: 1000}}
        - name: deleted
          in: query
          description: Lists the deleted buckets that soft delete retains instead. Requires the admin permission.
          schema: {type: boolean}
      responses:
        "200": {description: Success, x-data: {$ref: "#/components/schemas/Buckets"}}

  /api/v1/buckets/{name}:
    parameters:
      - {name: name, in: path, required: true, description: Bucket name, schema: {type: string}}
    get:
      operationId: getBucket
      summary: Get a bucket
      tags: [buckets]
      x-permission: monitoring:read
      responses:
        "200":
          description: Success
          headers:
            ETag: {schema: {type: string}, description: "Resource version, for use in If-Match"}
          x-data: {$ref: "#/components/schemas/Bucket"}
    put:
      operationId: putBucket
      summary: Create or update a bucket; existing objects are re-encoded to a new layout
      tags: [buckets]
      x-permission: admin
      x-risks: [extra-space, lower-protection, purge, weaker-class, writes-stop]
      parameters:
        - name: If-Match
          in: header
          description: Expected ETag; a mismatch returns 412
          schema: {type: string}
      requestBody:
        content:
          application/json: {schema: {$ref: "#/components/schemas/BucketChange"}}
      responses:
        "200":
          description: Success
          headers:
            ETag: {schema: {type: string}, description: "Resource version, for use in If-Match"}
          x-data: {$ref: "#/components/schemas/Bucket"}
        "201":
          description: Created
          headers:
            ETag: {schema: {type: string}, description: "Resource version, for use in If-Match"}
          x-data: {$ref: "#/components/schemas/Bucket"}
    post:
      operationId: createBucket
      summary: Create a bucket; 409 if the name is taken, 403 if the user has too many
      tags: [buckets]
      x-permission: admin
      x-bucket-action: s3:CreateBucket
      requestBody:
        content:
          application/json: {schema: {$ref: "#/components/schemas/NewBucket"}}
      responses:
        "201": {description: Created, x-data: {$ref: "#/components/schemas/Bucket"}}
    delete:
      operationId: deleteBucket
      summary: Delete an empty bucket
      tags: [buckets]
      x-permission: admin
      x-bucket-action: s3:DeleteBucket
      responses:
        "200": {description: Success, x-data: {$ref: "#/components/schemas/BucketDeleted"}}

  /api/v1/buckets/{name}/purge:
    parameters:
      - {name: name, in: path, required: true, description: Bucket name, schema: {type: string}}
    post:
      operationId: purgeBucket
      summary: Destroy the versions that soft delete retains
      tags: [buckets]
      x-permission: admin
      x-risks: [purge]
      requestBody:
        content:
          application/json: {schema: {$ref: "#/components/schemas/BucketPurge"}}
      responses:
        "200": {description: Success, x-data: {$ref: "#/components/schemas/BucketPurged"}}

  /api/v1/durability:
    get:
      operationId: getDurability
      summary: Get the number of further shard losses that each bucket tolerates
      description: Fails with 503 while the catalog counts its objects after an upgrade, a rebuild or a mass change.
      tags: [buckets]
      x-permission: monitoring:read
      parameters:
        - {name: limit, in: query, description: At most this many buckets, schema: {type: integer, minimum: 1, maximum: 1000}}
        - name: order
          in: query
          description: With risk, the buckets whose data survives the fewest losses come first
          schema: {type: string, enum: [name, risk], default: name}
      responses:
        "200": {description: Success, x-data: {$ref: "#/components/schemas/DurabilityReport"}}

components:
  schemas:
    Bucket:
      type: object
      properties:
        name: {type: string}
        layout:
          type: object
          properties:
            k: {type: integer, minimum: 1, maximum: 16}
            m: {type: integer, minimum: 0, maximum: 8}
          required: [k, m]
          additionalProperties: false
        layout_mode:
          type: string
          enum: [auto, fixed]
          description: Whether the layout follows the pool or was chosen.
        class: {type: string, enum: [critical, important, standard]}
        storage_class:
          type: string
          description: That of the objects that name none. Unless it is STANDARD, layout is that of the class.
        strategy: {type: string}
        on_shortage: {type: string, enum: [degrade, refuse]}
        remote_writes:
          type: object
          properties:
            mode: {type: string, enum: [wait, defer, defer-without-spare]}
            max_backlog_bytes: {type: integer}
            effect:
              type: [string, "null"]
              description: What the mode means in the present pool; absent from lists
          required: [mode, max_backlog_bytes]
          additionalProperties: false
        warning: {type: [string, "null"]}
        created_at: {type: string, format: date-time}
        version: {type: integer}
        versioning:
          type: [string, "null"]
          enum: [Enabled, Suspended, null]
          description: Null if versioning was never enabled
        soft_delete:
          type: [object, "null"]
          description: Null if it is off
          properties:
            seconds: {type: integer}
            retained_since:
              type: string
              format: date-time
              description: All that was deleted after this time is still retained
          required: [seconds, retained_since]
          additionalProperties: false
        soft_delete_change: {type: string, description: The period that this request has set}
        deleted_id: {type: integer, description: Tells deleted buckets of one name apart}
        deleted_at: {type: string, format: date-time}
        quota:
          type: [object, "null"]
          description: Null if the bucket has no limits
          properties:
            max_bytes: {type: [integer, "null"]}
            max_objects: {type: [integer, "null"]}
          required: [max_bytes, max_objects]
          additionalProperties: false
        usage:
          type: object
          description: What counts towards the quota; changes do not affect the ETag
          properties:
            bytes:
              type: integer
              description: Size of all versions plus part_bytes, without parity
            objects:
              type: integer
              description: Current and noncurrent versions, without delete markers
            part_bytes:
              type: integer
              description: Size of the parts of incomplete multipart uploads
            delete_markers: {type: integer, description: Count towards max_objects}
            uploads:
              type: integer
              description: Incomplete multipart uploads, which count towards max_objects
            retained_bytes: {type: integer, description: "What soft delete retains, in addition to bytes"}
            retained_objects: {type: integer, description: Retained versions and delete markers}
            covered_bytes: {type: integer, description: The part of bytes that a restore has copied. It counts for no quota}
            counted_objects: {type: integer, description: What counts towards max_objects}
          required: [bytes, objects, part_bytes, delete_markers, uploads]
          additionalProperties: false
      required:
        [name, layout, class, strategy, on_shortage, warning, created_at, version, versioning,
         quota, usage, layout_mode]
      additionalProperties: false

    Buckets:
      type: object
      properties:
        buckets: {type: array, items: {$ref: "#/components/schemas/Bucket"}}
      required: [buckets]
      additionalProperties: false

    BucketChange:
      type: object
      properties:
        soft_delete:
          type: string
          title: duration
          description: >-
            How long deleted and overwritten data can be restored, such as 7d, or "off". It also
            applies to what is retained already.
        confirm_purge:
          type: boolean
          description: Without it, a shorter soft_delete fails with 409 while versions are retained
        confirm_lower_protection:
          type: boolean
          description: >-
            Accepts that existing objects survive fewer losses. Without it, such a change fails
            with 409 and the detail what=lowers-protection.
        layout:
          type: [object, string]
          pattern: "^auto$"
          description: >-
            A fixed layout, or "auto" to follow the pool, which is the default. "auto" keeps the
            present parity; with confirm_lower_protection it sets the layout of a new bucket.
          properties:
            k: {type: integer, minimum: 1, maximum: 16}
            m: {type: integer, minimum: 0, maximum: 8}
          required: [k, m]
          additionalProperties: false
        class: {type: string, enum: [critical, important, standard]}
        storage_class: {type: string, description: The storage class of the objects that name none. Existing ones move there.}
        strategy:
          type: string
          enum:
            [RoundRobin, SizeBased, LeastLoaded, CostAware, LatencyAware, Replicated,
             ConsistentHash]
        on_shortage: {type: string, enum: [degrade, refuse]}
        remote_writes:
          type: object
          properties:
            mode:
              type: string
              enum: [wait, defer, defer-without-spare]
              description: >-
                When a write is acknowledged before its shards on remote origins are uploaded:
                never, once the other shards include a spare one (the default), or once they are
                enough to read the data
            max_backlog_bytes:
              type: [integer, string]
              minimum: 0
              description: >-
                Writes wait for remote origins while the pool's backlog would exceed this. A number
                of bytes, or a size such as 10GB (the default).
          additionalProperties: false
        versioning:
          type: string
          enum: [Enabled, Suspended]
          description: >-
            Enabled keeps overwritten and deleted objects; versioning can be suspended but not
            disabled
        quota:
          type: object
          description: >-
            Writes that would exceed a limit fail with QUOTA_EXCEEDED. An absent limit is kept.
          properties:
            max_bytes:
              type: [integer, string]
              description: A positive number of bytes, a size such as 500GB or 64MiB, or "none".
            max_objects:
              type: [integer, string]
              pattern: "^none$"
              description: A positive number, or "none".
          additionalProperties: false
      additionalProperties: false

    BucketPurge:
      type: object
      properties:
        before: {type: string, description: "Only what was deleted before this time: RFC 3339, or an age such as 2h"}
        deleted_id:
          type: integer
          description: >-
            Selects a deleted bucket. The default is the live bucket of the name or, if there is
            none, all deleted ones.
        confirm_purge: {type: boolean, description: "Without it, the call fails with 409"}
      additionalProperties: false

    BucketPurged:
      type: object
      properties:
        name: {type: string}
        deleted_id: {type: [integer, "null"]}
        done: {type: boolean, description: "False after 20 seconds; the purge then continues, unless the node stops"}
        before: {type: [string, "null"]}
        deleted_ids_left: {type: array, items: {type: integer}, description: The deleted buckets of this name that remain}
        purged_versions: {type: integer}
        purged_bytes: {type: integer}
      required: [name, done, purged_versions, purged_bytes]
      additionalProperties: false

    BucketDeleted:
      type: object
      properties:
        name: {type: string}
        deleted: {type: boolean}
      required: [name, deleted]
      additionalProperties: false

    DurabilityReport:
      type: object
      properties:
        objects: {type: integer}
        bytes: {type: integer}
        at: {type: string, format: date-time}
        bucket_count: {type: integer, description: Includes those beyond the limit}
        buckets:
          type: array
          items:
            type: object
            properties:
              bucket: {type: string}
              layout:
                type: object
                properties:
                  k: {type: integer, minimum: 1, maximum: 16}
                  m: {type: integer, minimum: 0, maximum: 8}
                required: [k, m]
                additionalProperties: false
              objects: {type: integer}
              bytes: {type: integer}
              survives_losses:
                type: integer
                description: >-
                  How many more disks, servers or other failure domains may fail; -1 if an object is
                  unreadable
              spare_shards:
                type: integer
                description: How many more shards the weakest object can lose, wherever they are
              survives_node_losses:
                type: [integer, "null"]
                description: How many more nodes may fail; null on a single node or without objects
              survives_zone_losses:
                type: [integer, "null"]
                description: How many more zones may fail; null unless the nodes are in several
              objects_by_spare:
                type: object
                additionalProperties: {type: integer}
                description: >-
                  Object counts by the number of spare shards; -1 means currently unreadable
              storage_classes:
                type: array
                description: The classes that hold or await its data; absent without classes or objects
                items:
                  type: object
                  properties:
                    name: {type: string}
                    layout: {type: string}
                    objects: {type: integer}
                    bytes: {type: integer}
                    reduced_objects: {type: integer, description: Those with fewer spare shards than the layout gives}
                    survives_losses: {type: [integer, "null"], description: Null if the class holds none of the data}
                    waiting_objects: {type: integer, description: Those that have yet to move into the class}
                    waiting_bytes: {type: integer}
                  required: [name, layout, objects, bytes, reduced_objects, survives_losses, waiting_objects, waiting_bytes]
                  additionalProperties: false
              awaiting_upload:
                type: object
                description: Objects with deferred shards, which do not count as redundancy yet
                properties:
                  objects: {type: integer}
                  bytes: {type: integer}
                  otherwise_intact:
                    type: integer
                    description: Those that lack no other redundancy and whose remote origins are up
                required: [objects, bytes, otherwise_intact]
                additionalProperties: false
              oldest_verified:
                type: [string, "null"]
                format: date-time
                description: All data was verified or written since then; null without data
              verified_share:
                type: number
                description: >-
                  The share of the objects, from 0 to 1, that a deep scan or a heal has read in
                  full; absent without objects or if unknown
              verified_share_estimated:
                type: boolean
                description: Whether that share comes from a sample, as it does in large buckets
              unreachable_origins:
                type: array
                items: {type: string}
                description: Unreachable origins that store shards of this bucket
              usable_bytes:
                type: [integer, "null"]
                description: >-
                  How much more fits in its storage class and where that overflows; null without a known limit, and
                  absent if unknown
              warning:
                type: [string, "null"]
                description: Names unreachable origins, or a safer layout that the pool allows
            required:
              [bucket, layout, objects, bytes, survives_losses, objects_by_spare, oldest_verified,
               unreachable_origins, warning]
            additionalProperties: false
        upload_backlog:
          type: [object, "null"]
          description: The deferred shards of all buckets and open uploads; null if unknown
          properties:
            shards: {type: integer}
            bytes: {type: integer}
          required: [shards, bytes]
          additionalProperties: false
        shared_devices:
          type: array
          description: >-
            Disks, servers and buckets that hold several origins. survives_losses counts each as one.
          items:
            type: object
            properties:
              device: {type: string}
              origins: {type: array, items: {type: string}}
              warning: {type: string}
            required: [device, origins, warning]
            additionalProperties: false
        warnings:
          type: array
          items: {type: string}
          description: Data that the operator of an origin could read or forge, and what to do
        unencrypted_origins:
          type: array
          items: {type: string}
          description: The shard origins that show names, metadata and unencrypted objects
      required: [objects, bytes, at, buckets, shared_devices, warnings, unencrypted_origins]
      additionalProperties: false
