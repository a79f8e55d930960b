paths:
  /api/v1/buckets/{name}/versions:
    parameters:
      - {name: name, in: path, required: true, description: Bucket name, schema: {type: string}}
    get:
      operationId: listObjectVersions
      summary: List versions and delete markers in key order, newest first
      tags: [objects]
      x-permission: data:read
      parameters:
        - name: prefix
          in: query
          description: Only keys with this prefix
          schema: {type: string}
        - name: delimiter
          in: query
          description: Groups keys into common prefixes
          schema: {type: string}
        - name: after
          in: query
          description: The next value of the previous page
          schema: {type: string}
        - name: after_version
          in: query
          description: The next_version value of the previous page
          schema: {$ref: "#/components/schemas/VersionId"}
        - name: latest
          in: query
          description: Only the newest version or delete marker of each key
          schema: {type: boolean}
        - name: limit
          in: query
          description: Page size
          schema: {type: integer, minimum: 1, maximum: 1000, default: 1000}
      responses:
        "200": {description: Success, x-data: {$ref: "#/components/schemas/ObjectVersions"}}

  /api/v1/buckets/{name}/usage:
    parameters:
      - {name: name, in: path, required: true, description: Bucket name, schema: {type: string}}
    get:
      operationId: getBucketUsage
      summary: Add up the next 10,000 versions under a prefix, by folder
      description: >-
        Follow next until it is null. Keep the largest prefixes of all pages, and add up direct and
        total. Requires s3:ListBucket and s3:ListBucketVersions for every key under the prefix.
      tags: [objects]
      x-permission: data:read
      parameters:
        - name: prefix
          in: query
          description: Only keys with this prefix
          schema: {type: string, maxLength: 1024}
        - name: after
          in: query
          description: The next value of the previous page
          schema: {type: string}
        - name: limit
          in: query
          description: How many of the largest prefixes to return
          schema: {type: integer, minimum: 1, maximum: 1000, default: 20}
      responses:
        "200": {description: Success, x-data: {$ref: "#/components/schemas/PrefixUsagePage"}}

  /api/v1/buckets/{name}/object:
    parameters:
      - {name: name, in: path, required: true, description: Bucket name, schema: {type: string}}
    get:
      operationId: getObjectDetails
      summary: Get the metadata, tags and locks of an object
      tags: [objects]
      x-permission: data:read
      parameters:
        - {name: key, in: query, required: true, description: Object key, schema: {type: string}}
        - $ref: "#/components/parameters/VersionId"
      responses:
        "200": {description: Success, x-data: {$ref: "#/components/schemas/ObjectDetails"}}

  /api/v1/buckets/{name}/object/restore:
    parameters:
      - {name: name, in: path, required: true, description: Bucket name, schema: {type: string}}
    post:
      operationId: restoreObjectVersion
      summary: Copy a version to its key, so that its content is current again
      description: >-
        Removes no version. Fails with 409 unless versioning is enabled.
      tags: [objects]
      x-permission: data:write
      parameters:
        - {name: key, in: query, required: true, description: Object key, schema: {type: string}}
        - name: version_id
          in: query
          required: true
          description: The version to copy
          schema: {$ref: "#/components/schemas/VersionId"}
        - {name: If-Match, in: header, description: Required ETag of the current version, schema: {type: string}}
        - {name: If-None-Match, in: header, description: "* if the key must be deleted", schema: {type: string}}
      responses:
        "200": {description: Success, x-data: {$ref: "#/components/schemas/ChangedVersion"}}

  /api/v1/buckets/{name}/object/tags:
    parameters:
      - {name: name, in: path, required: true, description: Bucket name, schema: {type: string}}
    put:
      operationId: putObjectTags
      summary: Replace the tags of an object
      tags: [objects]
      x-permission: data:write
      parameters:
        - {name: key, in: query, required: true, description: Object key, schema: {type: string}}
        - $ref: "#/components/parameters/VersionId"
      requestBody:
        required: true
        content:
          application/json: {schema: {$ref: "#/components/schemas/ObjectTags"}}
      responses:
        "200": {description: Success, x-data: {$ref: "#/components/schemas/ChangedVersion"}}

  /api/v1/buckets/{name}/object/retention:
    parameters:
      - {name: name, in: path, required: true, description: Bucket name, schema: {type: string}}
    put:
      operationId: putObjectRetention
      summary: Set the retention of a version
      description: >-
        Weakening a retention fails with 403, unless it is a governance retention that is bypassed.
      tags: [objects]
      x-permission: data:write
      parameters:
        - {name: key, in: query, required: true, description: Object key, schema: {type: string}}
        - $ref: "#/components/parameters/VersionId"
        - $ref: "#/components/parameters/BypassGovernance"
      requestBody:
        required: true
        content:
          application/json: {schema: {$ref: "#/components/schemas/ObjectRetention"}}
      responses:
        "200": {description: Success, x-data: {$ref: "#/components/schemas/ChangedVersion"}}
    delete:
      operationId: deleteObjectRetention
      summary: Remove the retention of a version
      tags: [objects]
      x-permission: data:write
      parameters:
        - {name: key, in: query, required: true, description: Object key, schema: {type: string}}
        - $ref: "#/components/parameters/VersionId"
        - $ref: "#/components/parameters/BypassGovernance"
      responses:
        "200": {description: Success, x-data: {$ref: "#/components/schemas/ChangedVersion"}}

  /api/v1/buckets/{name}/object/legal-hold:
    parameters:
      - {name: name, in: path, required: true, description: Bucket name, schema: {type: string}}
    put:
      operationId: putObjectLegalHold
      summary: Place or release a legal hold on a version
      tags: [objects]
      x-permission: data:write
      parameters:
        - {name: key, in: query, required: true, description: Object key, schema: {type: string}}
        - $ref: "#/components/parameters/VersionId"
      requestBody:
        required: true
        content:
          application/json: {schema: {$ref: "#/components/schemas/LegalHold"}}
      responses:
        "200": {description: Success, x-data: {$ref: "#/components/schemas/ChangedVersion"}}

components:
  schemas:
    ObjectVersions:
      type: object
      properties:
        versions:
          type: array
          items:
            type: object
            properties:
              key: {type: string}
              version_id: {type: string}
              latest: {type: boolean}
              delete_marker: {type: boolean}
              storage_class: {type: [string, "null"], description: The class that holds the data; null for a delete marker}
              size: {type: integer}
              etag: {type: string}
              modified: {type: string, format: date-time}
            required: [key, version_id, latest, delete_marker, size, etag, modified]
            additionalProperties: false
        common_prefixes: {type: array, items: {type: string}}
        next: {type: [string, "null"]}
        next_version: {type: [string, "null"]}
      required: [versions, common_prefixes, next, next_version]
      additionalProperties: false

    PrefixUsage:
      type: object
      properties:
        prefix: {type: string, description: Absent in direct and total}
        total_bytes: {type: integer}
        current_bytes: {type: integer}
        noncurrent_bytes: {type: integer}
        retained_bytes: {type: [integer, "null"], description: Null and not counted unless the caller is an administrator}
        shared_bytes:
          type: [integer, "null"]
          description: >-
            The part of the total whose data is divided among several versions. Null unless the caller
            may list the whole bucket; every version then counts in full.
        versions: {type: integer, description: Without delete markers}
      required: [total_bytes, current_bytes, noncurrent_bytes, retained_bytes, shared_bytes, versions]
      additionalProperties: false

    PrefixUsagePage:
      type: object
      properties:
        prefixes:
          type: array
          description: The largest folders that end in this page, with their complete sums
          items: {$ref: "#/components/schemas/PrefixUsage"}
        unfinished:
          description: The folder that continues in the next page, with its sums so far
          anyOf: [{$ref: "#/components/schemas/PrefixUsage"}, {type: "null"}]
        direct: {$ref: "#/components/schemas/PrefixUsage", description: The versions of this page that are in no folder}
        total: {$ref: "#/components/schemas/PrefixUsage", description: All versions of this page}
        next: {type: [string, "null"]}
      required: [prefixes, unfinished, direct, total, next]
      additionalProperties: false

    ObjectDetails:
      type: object
      description: Tags and locks are absent unless the caller may read them
      properties:
        key: {type: string}
        version_id: {type: [string, "null"], description: Null if versioning was never enabled}
        size: {type: integer}
        etag: {type: string}
        modified: {type: string, format: date-time}
        content_type: {type: [string, "null"]}
        encryption: {type: [string, "null"], description: SSE-S3 or SSE-C}
        storage_class: {type: string, description: The class that holds the data}
        metadata:
          type: object
          description: Absent for SSE-C
          additionalProperties: {type: string}
        tags: {type: object, additionalProperties: {type: string}}
        retention:
          type: [object, "null"]
          properties: {mode: {type: string}, until: {type: string, format: date-time}}
        legal_hold: {type: boolean}
      required: [key, version_id, size, etag, modified, content_type, encryption]
      additionalProperties: false

    ChangedVersion:
      type: object
      properties:
        key: {type: string}
        version_id: {type: [string, "null"]}
      required: [key, version_id]
      additionalProperties: false

    ObjectTags:
      type: object
      properties:
        tags: {type: object, additionalProperties: {type: string}}
      required: [tags]
      additionalProperties: false

    ObjectRetention:
      type: object
      properties:
        mode: {type: string, enum: [GOVERNANCE, COMPLIANCE]}
        until: {type: string, format: date-time}
      required: [mode, until]
      additionalProperties: false

    LegalHold:
      type: object
      properties:
        enabled: {type: boolean}
      required: [enabled]
      additionalProperties: false
