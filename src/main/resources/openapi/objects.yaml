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
        - $ref: "#/components/parameters/LinkKey"
      responses:
        "200":
          description: The content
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
      tags: [objects]
      x-permission: data:write
      parameters:
        - {name: key, in: query, required: true, description: Object key, schema: {type: string}}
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
        - name: start
          in: query
          description: The first segment; the next value of the previous page
          schema: {type: integer, minimum: 0, maximum: 1000000, default: 0}
      responses:
        "200": {description: Success, x-data: {$ref: "#/components/schemas/ShardMap"}}

components:
  schemas:
    ObjectSummary:
      type: object
      properties:
        key: {type: string}
        size: {type: integer}
        etag: {type: string}
        modified: {type: string, format: date-time}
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
          description: When a deep scan or a heal last read the shard in full
      required: [index, origin, status, detail, last_verified]
      additionalProperties: false
