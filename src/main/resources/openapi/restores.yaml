paths:
  /api/v1/buckets/{name}/history:
    parameters:
      - $ref: "#/components/parameters/HistoryBucket"
    get:
      operationId: listBucketHistory
      summary: List the objects at an earlier time, the deleted objects, or the deleted versions of a key
      description: A page can be short or empty although next is set.
      tags: [buckets]
      x-permission: admin
      parameters:
        - name: at
          in: query
          description: Without it, the objects that are deleted now are listed
          schema: {$ref: "#/components/schemas/PastTime"}
        - {name: key, in: query, description: Lists the retained versions of this key instead, schema: {type: string}}
        - {name: retained, in: query, description: Lists the retained versions of all keys with the prefix instead, schema: {type: boolean}}
        - {name: prefix, in: query, description: Only keys with this prefix, schema: {type: string}}
        - {name: delimiter, in: query, description: Groups keys into common prefixes, schema: {type: string, enum: ["/"]}}
        - {name: after, in: query, description: The next value of the previous page, schema: {type: string}}
        - name: limit
          in: query
          description: Page size
          schema: {type: integer, minimum: 1, maximum: 1000, default: 1000}
      responses:
        "200": {description: Success, x-data: {$ref: "#/components/schemas/BucketHistory"}}

  /api/v1/buckets/{name}/history/content:
    parameters:
      - $ref: "#/components/parameters/HistoryBucket"
    get:
      operationId: readPastObject
      summary: Download a version that the history lists, even if it is deleted
      tags: [buckets]
      x-permission: admin
      parameters:
        - {name: key, in: query, required: true, description: Object key, schema: {type: string}}
        - {name: version_id, in: query, required: true, description: As the history lists it, schema: {type: string}}
        - $ref: "#/components/parameters/PreviewType"
        - $ref: "#/components/parameters/LinkKey"
        - {name: Range, in: header, description: A single range of bytes, schema: {type: string}}
      responses:
        "200":
          description: The content
          content:
            application/octet-stream: {schema: {type: string, format: binary}}
        "206":
          description: The requested range
          content:
            application/octet-stream: {schema: {type: string, format: binary}}

  /api/v1/buckets/{name}/bursts:
    parameters:
      - $ref: "#/components/parameters/HistoryBucket"
    get:
      operationId: listBucketBursts
      summary: List the bursts of deletes and overwrites, newest first
      description: A pause of five seconds ends a burst. A page can be short or empty although next is set.
      tags: [buckets]
      x-permission: admin
      parameters:
        - {name: before, in: query, description: The next value of the previous page, schema: {$ref: "#/components/schemas/PastTime"}}
      responses:
        "200": {description: Success, x-data: {$ref: "#/components/schemas/BucketBursts"}}

  /api/v1/buckets/{name}/activity:
    parameters:
      - $ref: "#/components/parameters/HistoryBucket"
    get:
      operationId: getBucketActivity
      summary: Count deletes and overwrites in up to 60 steps
      tags: [buckets]
      x-permission: admin
      parameters:
        - {name: from, in: query, description: Seven days before the end by default, schema: {$ref: "#/components/schemas/PastTime"}}
        - {name: to, in: query, description: The end of the history by default, schema: {$ref: "#/components/schemas/PastTime"}}
        - {name: at, in: query, description: Selects among the buckets that have had the name, schema: {$ref: "#/components/schemas/PastTime"}}
      responses:
        "200": {description: Success, x-data: {$ref: "#/components/schemas/BucketActivity"}}

  /api/v1/buckets/{name}/restores:
    parameters:
      - {name: name, in: path, required: true, description: Bucket name, schema: {type: string}}
    get:
      operationId: listBucketRestores
      summary: List the latest restores of a bucket, followed by its dry runs
      tags: [buckets]
      x-permission: admin
      responses:
        "200":
          description: Success
          x-data:
            type: object
            properties:
              restores: {type: array, maxItems: 20, items: {$ref: "#/components/schemas/BucketRestore"}}
            required: [restores]
            additionalProperties: false
    post:
      operationId: startBucketRestore
      summary: Restore objects, or a deleted bucket, in the background
      description: >-
        Fails with 400 for a tree or a time outside the history, and with 409 during another restore
        or an import, or if the name of a deleted bucket is in use. As for the history, NAME~ID,
        NAME~deleted and NAME~live select one of the buckets that have had a name.
      x-risks: [wider-access]
      tags: [buckets]
      x-permission: admin
      requestBody:
        required: true
        content:
          application/json: {schema: {$ref: "#/components/schemas/NewBucketRestore"}}
      responses:
        "202": {description: Started, x-data: {$ref: "#/components/schemas/BucketRestore"}}

  /api/v1/buckets/{name}/restores/{id}:
    parameters:
      - {name: name, in: path, required: true, description: Bucket name, schema: {type: string}}
      - {name: id, in: path, required: true, description: Restore id, schema: {type: string}}
    get:
      operationId: getBucketRestore
      summary: Get the progress of a restore
      tags: [buckets]
      x-permission: admin
      responses:
        "200": {description: Success, x-data: {$ref: "#/components/schemas/BucketRestore"}}
    delete:
      operationId: cancelBucketRestore
      summary: Cancel a restore, and keep what it has restored
      tags: [buckets]
      x-permission: admin
      responses:
        "200": {description: Success, x-data: {$ref: "#/components/schemas/BucketRestore"}}

components:
  parameters:
    HistoryBucket:
      name: name
      in: path
      required: true
      description: >-
        A bucket name, which selects the bucket that had it at the requested time. NAME~ID selects the
        bucket with that deleted_id, NAME~deleted the one deleted last, and NAME~live the live one.
      schema: {type: string}

  schemas:
    PastTime:
      type: string
      description: A time, in UTC unless it has a zone, or an age
      examples: ["2030-01-15T09:59:00Z", 2h]

    BucketHistory:
      type: object
      properties:
        objects:
          type: array
          items:
            type: object
            properties:
              key: {type: string}
              version_id: {type: string, description: Only for starting a restore}
              size: {type: integer}
              etag: {type: string}
              modified: {type: string, format: date-time}
              deleted: {type: [string, "null"], format: date-time}
              effect: {type: string, enum: [returns, changes, unchanged], description: Of restoring it}
            required: [key, version_id, size, etag, modified, deleted, effect]
            additionalProperties: false
        common_prefixes: {type: array, items: {type: string}}
        next: {type: [string, "null"]}
        history_complete: {type: boolean, description: Whether soft delete covers the time}
      required: [objects, common_prefixes, next, history_complete]
      additionalProperties: false

    BucketBursts:
      type: object
      properties:
        bursts:
          type: array
          items:
            type: object
            properties:
              restore_to: {type: string, format: date-time, description: The last moment before the burst}
              start: {type: string, format: date-time}
              end: {type: string, format: date-time}
              deletes: {type: integer}
              overwrites: {type: integer}
              estimated: {type: boolean, description: The counts are estimates}
            required: [restore_to, start, end, deletes, overwrites, estimated]
            additionalProperties: false
        next: {type: [string, "null"], format: date-time}
        before_emptying:
          type: [string, "null"]
          format: date-time
          description: On the first page of a deleted bucket, the time that it returns to by default
      required: [bursts, next, before_emptying]
      additionalProperties: false

    BucketActivity:
      type: object
      properties:
        earliest: {type: string, format: date-time, description: The start of the history}
        from: {type: string, format: date-time}
        to: {type: string, format: date-time}
        step_seconds: {type: integer}
        truncated: {type: boolean, description: The counts are estimates and may be too low}
        points:
          type: array
          description: Steps without activity may be left out
          items:
            type: object
            properties:
              time: {type: string, format: date-time, description: The start of the step}
              deletes: {type: integer}
              overwrites: {type: integer}
            required: [time, deletes, overwrites]
            additionalProperties: false
      required: [earliest, from, to, step_seconds, truncated, points]
      additionalProperties: false

    NewBucketRestore:
      type: object
      description: >-
        Without prefixes and keys, the whole bucket is selected. Without to and version_id, the
        selected objects that are deleted now come back, and a deleted bucket returns as it was before
        it was emptied.
      properties:
        to: {$ref: "#/components/schemas/PastTime"}
        prefixes: {type: array, maxItems: 1000, items: {type: string}}
        keys: {type: array, maxItems: 1000, items: {type: string}}
        version_id: {type: string, description: A version of the only key as its history lists it}
        remove_newer:
          type: boolean
          description: >-
            Removes the objects that did not exist at the time. A deleted bucket without a time then
            returns without those that were created while it was emptied.
        dry_run: {type: boolean}
        as: {type: string, description: A new name for a deleted bucket}
      additionalProperties: false

    BucketRestore:
      type: object
      properties:
        id: {type: string}
        bucket: {type: string}
        to: {type: [string, "null"], format: date-time}
        prefixes: {type: array, items: {type: string}}
        keys: {type: array, items: {type: string}}
        dry_run: {type: boolean}
        remove_newer: {type: boolean}
        state:
          type: string
          enum: [running, done, incomplete, failed, cancelled]
          description: A restore that has met unreadable versions ends as incomplete
        error: {type: [string, "null"]}
        started: {type: string, format: date-time, description: A restore to this time with remove_newer undoes it}
        finished: {type: [string, "null"], format: date-time}
        history_complete: {type: boolean, description: Whether soft delete covers the time}
        counts:
          type: object
          properties:
            returned: {type: integer}
            changed: {type: integer}
            removed: {type: integer}
            newer: {type: integer, description: Created later and kept}
            unchanged: {type: integer}
            skipped: {type: integer, description: Written or deleted by a client since the start}
            unreadable: {type: integer, description: "Versions with too few intact shards. They replace no object, but get a free name back"}
            acl_reduced: {type: integer, description: Restored without public or withdrawn ACL entries}
            old_versions: {type: integer, description: Noncurrent versions that return with a deleted bucket}
            hidden: {type: integer, description: Keys that return with a deleted bucket behind a delete marker}
          required: [returned, changed, removed, newer, unchanged, skipped]
          additionalProperties: false
        unreadable_keys: {type: array, items: {type: string}, description: The first 100 keys with an unreadable version}
        left_behind:
          type: object
          description: >-
            What is retained and does not come back. Only a dry run with a time and the restore of a
            deleted bucket count this.
          properties:
            objects: {type: integer, description: Deleted objects that did not exist at the time}
            versions: {type: integer, description: Other versions}
          required: [objects, versions]
          additionalProperties: false
        closes: {type: boolean, description: A deleted bucket returns for administrators only}
        warnings: {type: array, items: {type: string}}
        undo_command: {type: [string, "null"]}
      required:
        [id, bucket, to, prefixes, keys, dry_run, remove_newer, state, error, started, finished,
         history_complete, counts, warnings, undo_command]
      additionalProperties: false
