tags:
  - {name: objects, description: "Objects and their shards. Applications should use S3."}

paths:
  /api/v1/buckets/{name}/objects:
    parameters:
      - {name: name, in: path, required: true, description: Bucket name, schema: {type: string}}
    get:
      operationId: listObjects
      summary: List objects in key order
      tags: [objects]
      x-permission: data:read
      parameters:
        - {name: prefix, in: query, description: Only keys with this prefix, schema: {type: string}}
        - name: delimiter
          in: query
          description: Groups keys into common prefixes
          schema: {type: string}
        - name: after
          in: query
          description: The next value of the previous page
          schema: {type: string}
        - name: limit
          in: query
          description: Page size
          schema: {type: integer, minimum: 1, maximum: 1000, default: 1000}
      responses:
        "200":
          description: Success
          x-data:
            type: object
            properties:
              objects: {type: array, items: {$ref: "#/components/schemas/ObjectSummary"}}
              common_prefixes: {type: array, items: {type: string}}
              next: {type: [string, "null"]}
            required: [objects, common_prefixes, next]
            additionalProperties: false

  /api/v1/buckets/{name}/content:
    parameters:
      - {name: name, in: path, required: true, description: Bucket name, schema: {type: string}}
    get:
      operationId: readObject
      summary: Download an object as an attachment
      tags: [objects]
      x-permission: data:read
      parameters:
        - {name: key, in: query, required: true, description: Object key, schema: {type: string}}
        - $ref: "#/components/parameters/VersionId"
        - $ref: "#/components/parameters/PreviewType"
        - $ref: "#/components/parameters/LinkKey"
        - name: Range
          in: header
          description: "A single range: bytes=first-last, bytes=first- or bytes=-suffix"
          schema: {type: string}
      responses:
        "200":
          description: The content
          content:
            application/octet-stream: {schema: {type: string, format: binary}}
        "206":
          description: The requested range
          content:
            application/octet-stream: {schema: {type: string, format: binary}}
    put:
      operationId: writeObject
      summary: Upload an object
      tags: [objects]
      x-permission: data:write
      parameters:
        - {name: key, in: query, required: true, description: Object key, schema: {type: string}}
        - {name: If-Match, in: header, description: Required ETag, schema: {type: string}}
        - name: If-None-Match
          in: header
          description: "* if the object must not exist"
          schema: {type: string}
      requestBody:
        required: true
        description: Object content; Content-Length is required and Content-Type is stored
        content:
          application/octet-stream: {schema: {type: string, format: binary}}
      responses:
        "200": {description: Stored, x-data: {$ref: "#/components/schemas/ObjectSummary"}}
    delete:
      operationId: deleteObject
      summary: Delete an object, or add a delete marker if the bucket keeps versions
      description: With version_id, that version or delete marker is removed permanently.
      tags: [objects]
      x-permission: data:write
      parameters:
        - {name: key, in: query, required: true, description: Object key, schema: {type: string}}
        - $ref: "#/components/parameters/VersionId"
        - $ref: "#/components/parameters/BypassGovernance"
        - {name: If-Match, in: header, description: Required ETag, schema: {type: string}}
      responses:
        "200":
          description: Success
          x-data:
            type: object
            properties:
              key: {type: string}
              deleted: {type: boolean, description: Whether the object existed}
            required: [key, deleted]
            additionalProperties: false

  /api/v1/buckets/{name}/shards:
    parameters:
      - {name: name, in: path, required: true, description: Bucket name, schema: {type: string}}
    get:
      operationId: getShardMap
      summary: Check the shards of an object on their origins, eight segments at a time
      tags: [objects]
      x-permission: data:read
      parameters:
        - {name: key, in: query, required: true, description: Object key, schema: {type: string}}
        - $ref: "#/components/parameters/VersionId"
        - name: start
          in: query
          description: The first segment; the next value of the previous page
          schema: {type: integer, minimum: 0, maximum: 1000000, default: 0}
      responses:
        "200": {description: Success, x-data: {$ref: "#/components/schemas/ShardMap"}}

  /api/v1/buckets/{name}/archive:
    parameters:
      - {name: name, in: path, required: true, description: Bucket name, schema: {type: string}}
    get:
      operationId: readArchive
      summary: Download a folder, or a selection in it, as a ZIP archive
      description: Needs the right to read each object, and to list each folder. A failure cuts the response off.
      tags: [objects]
      x-permission: data:read
      parameters:
        - {name: prefix, in: query, description: The folder; everything if omitted, schema: {type: string}}
        - name: entry
          in: query
          description: Only this name after the prefix, which ends with a slash for a folder. Repeatable
          schema: {type: array, items: {type: string}}
        - $ref: "#/components/parameters/LinkKey"
      responses:
        "200":
          description: The archive
          content:
            application/zip: {schema: {type: string, format: binary}}

  /api/v1/trees/{name}/archive:
    parameters:
      - {name: name, in: path, required: true, description: Tree name, schema: {type: string}}
    get:
      operationId: readTreeArchive
      summary: Download a folder, or a selection in it, as a ZIP archive
      description: Needs the right to read each object, and to list each folder. A failure cuts the response off.
      tags: [objects]
      x-permission: data:read
      parameters:
        - {name: prefix, in: query, description: The folder; everything if omitted, schema: {type: string}}
        - name: entry
          in: query
          description: Only this name after the prefix, which ends with a slash for a folder. Repeatable
          schema: {type: array, items: {type: string}}
        - $ref: "#/components/parameters/LinkKey"
      responses:
        "200":
          description: The archive
          content:
            application/zip: {schema: {type: string, format: binary}}

  /api/v1/buckets/{name}/delete:
    parameters:
      - {name: name, in: path, required: true, description: Bucket name, schema: {type: string}}
    post:
      operationId: deleteObjects
      summary: Delete up to 100 objects or versions
      description: >-
        Each key is authorized by itself. A key that does not exist counts as deleted.
      tags: [objects]
      x-permission: data:write
      parameters:
        - $ref: "#/components/parameters/BypassGovernance"
      requestBody:
        required: true
        content:
          application/json: {schema: {$ref: "#/components/schemas/ObjectDeletion"}}
      responses:
        "200": {description: Success, x-data: {$ref: "#/components/schemas/DeletionResult"}}

  /api/v1/trees/{name}/delete:
    parameters:
      - {name: name, in: path, required: true, description: Tree name, schema: {type: string}}
    post:
      operationId: deleteTreeFiles
      summary: Delete up to 100 files
      description: >-
        Each key is authorized by itself. A key that does not exist counts as deleted.
      tags: [trees]
      x-permission: data:write
      requestBody:
        required: true
        content:
          application/json: {schema: {$ref: "#/components/schemas/TreeFileDeletion"}}
      responses:
        "200": {description: Success, x-data: {$ref: "#/components/schemas/DeletionResult"}}

  /api/v1/buckets/{name}/rights:
    parameters:
      - {name: name, in: path, required: true, description: Bucket name, schema: {type: string}}
    get:
      operationId: getBucketRights
      summary: Get what the caller may do in a folder or with an object
      description: >-
        This is a hint for a user interface. Conditions on the content of a request are not
        considered.
      tags: [objects]
      x-permission: data:read
      parameters:
        - name: prefix
          in: query
          description: The prefix of a listing; actions on objects are about its folder
          schema: {type: string}
        - name: key
          in: query
          description: One key, instead of a prefix
          schema: {type: string}
      responses:
        "200": {description: Success, x-data: {$ref: "#/components/schemas/CallerRights"}}

  /api/v1/trees/{name}/rights:
    parameters:
      - {name: name, in: path, required: true, description: Tree name, schema: {type: string}}
    get:
      operationId: getTreeRights
      summary: Get what the caller may do in a folder or with a file
      description: >-
        This is a hint for a user interface. Conditions on the content of a request are not
        considered.
      tags: [trees]
      x-permission: data:read
      parameters:
        - name: prefix
          in: query
          description: The prefix of a listing; actions on objects are about its folder
          schema: {type: string}
        - name: key
          in: query
          description: One key, instead of a prefix
          schema: {type: string}
      responses:
        "200": {description: Success, x-data: {$ref: "#/components/schemas/CallerRights"}}

  /api/v1/session/buckets:
    get:
      operationId: listOwnBuckets
      summary: List the buckets and trees in which the caller may list or write
      tags: [objects]
      x-permission: authenticated
      responses:
        "200": {description: Success, x-data: {$ref: "#/components/schemas/OwnBuckets"}}

components:
  parameters:
    VersionId:
      name: version_id
      in: query
      description: A version instead of the current one; null is the one written without versioning
      schema: {$ref: "#/components/schemas/VersionId"}
    BypassGovernance:
      name: bypass_governance
      in: query
      description: Overrides a governance retention; needs s3:BypassGovernanceRetention
      schema: {type: boolean}
    PreviewType:
      name: as
      in: query
      description: The type to send, for a player or a PDF viewer. Only a PDF is not an attachment.
      schema:
        type: string
        enum:
          [application/pdf, audio/aac, audio/flac, audio/mp4, audio/mpeg, audio/ogg, audio/wav,
           audio/webm, video/mp4, video/ogg, video/quicktime, video/webm]
  schemas:
    VersionId: {type: string, pattern: "^[!-~]{1,1024}$"}

    ObjectDeletion:
      type: object
      properties:
        objects:
          type: array
          minItems: 1
          maxItems: 100
          items:
            type: object
            properties:
              key: {type: string, minLength: 1}
              version_id: {$ref: "#/components/schemas/VersionId"}
            required: [key]
            additionalProperties: false
      required: [objects]
      additionalProperties: false

    TreeFileDeletion:
      type: object
      properties:
        objects:
          type: array
          minItems: 1
          maxItems: 100
          items:
            type: object
            properties:
              key: {type: string, minLength: 1}
            required: [key]
            additionalProperties: false
      required: [objects]
      additionalProperties: false

    DeletionResult:
      type: object
      properties:
        deleted: {type: integer}
        refused:
          type: array
          items:
            type: object
            properties:
              key: {type: string}
              version_id: {type: [string, "null"]}
              code: {type: string}
              message: {type: string}
            required: [key, version_id, code, message]
            additionalProperties: false
      required: [deleted, refused]
      additionalProperties: false

    CallerRights:
      type: object
      properties:
        actions:
          type: array
          description: The allowed actions that the REST API uses, such as s3:PutObject
          items: {type: string}
        prefixes:
          type: array
          description: What the caller may list instead, if s3:ListBucket is not among the actions
          items: {type: string}
        may_configure: {type: boolean, description: Whether the caller may change some setting}
        versioning: {type: [string, "null"], description: "Enabled, Suspended, or null if never set"}
        soft_delete_seconds: {type: integer, description: 0 if soft delete is off}
        retains_versions: {type: boolean, description: "Whether deleted versions are retained, also without soft delete"}
        object_lock: {type: boolean}
        replica: {type: boolean, description: "Whether the bucket follows another site, so that the actions that change it are left out"}
        demoted: {type: boolean, description: "Whether the bucket is read-only because this site is demoted, with the same effect"}
      required: [actions, prefixes, may_configure, versioning, object_lock]
      additionalProperties: false

    OwnBuckets:
      type: object
      properties:
        may_create: {type: boolean, description: Whether the caller may create a bucket under some name}
        buckets:
          type: array
          items:
            type: object
            properties:
              name: {type: string}
              tree: {type: boolean}
              created_at: {type: string, format: date-time}
            required: [name, tree, created_at]
            additionalProperties: false
      required: [buckets]
      additionalProperties: false

    ObjectSummary:
      type: object
      properties:
        key: {type: string}
        size: {type: integer}
        etag: {type: string}
        modified: {type: string, format: date-time}
        storage_class: {type: string, description: "In a listing, the class that holds the data"}
      required: [key, size, etag, modified]
      additionalProperties: false

    ShardMap:
      type: object
      properties:
        key: {type: string}
        size: {type: integer}
        etag: {type: string}
        modified: {type: string, format: date-time}
        content_type: {type: [string, "null"]}
        segment_count: {type: integer}
        segments:
          type: array
          items:
            type: object
            properties:
              ordinal: {type: integer}
              size: {type: integer}
              layout:
                type: object
                properties: {k: {type: integer}, m: {type: integer}}
              shards: {type: array, items: {$ref: "#/components/schemas/ShardState"}}
              repairs:
                type: array
                description: The pending heal task and the last 20 finished ones, newest first
                items:
                  type: object
                  properties:
                    cause: {$ref: "#/components/schemas/HealCause"}
                    queued_at: {type: string, format: date-time}
                    completed_at: {type: [string, "null"], format: date-time}
                    outcome: {type: [string, "null"]}
                    reason: {type: [string, "null"]}
            required: [ordinal, size, layout, shards, repairs]
            additionalProperties: false
        next: {type: [integer, "null"]}
      required: [key, size, etag, modified, content_type, segment_count, segments, next]
      additionalProperties: false

    ShardState:
      type: object
      properties:
        index: {type: integer, description: Indexes below k are data shards}
        origin: {type: string}
        status:
          type: string
          description: >-
            verified: every block was checked, which is done for objects of up to 32 MB.
            present: only the header and footer were checked.
          enum: [verified, present, missing, corrupt, stale, unreachable, unknown]
        detail: {type: [string, "null"]}
        last_verified:
          type: [string, "null"]
          format: date-time
          description: When this check, a deep scan or a heal last read the shard in full
      required: [index, origin, status, detail, last_verified]
      additionalProperties: false
