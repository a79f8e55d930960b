tags:
  - {name: uploads, description: "Multipart uploads to buckets and trees. Applications should use S3."}

paths:
  /api/v1/buckets/{name}/uploads:
    parameters:
      - {name: name, in: path, required: true, description: Bucket name, schema: {type: string}}
    get:
      operationId: listUploads
      summary: List the unfinished multipart uploads to a bucket, by key and age
      tags: [uploads]
      x-permission: data:read
      parameters:
        - {name: prefix, in: query, description: Only keys with this prefix, schema: {type: string}}
        - $ref: "#/components/parameters/AfterUploadKey"
        - $ref: "#/components/parameters/AfterUploadId"
        - $ref: "#/components/parameters/UploadLimit"
      responses:
        "200": {description: Success, x-data: {$ref: "#/components/schemas/UploadPage"}}
    post:
      operationId: createUpload
      summary: Start a multipart upload to a bucket
      description: The upload is aborted when it has received no part for a day.
      tags: [uploads]
      x-permission: data:write
      parameters:
        - $ref: "#/components/parameters/UploadKey"
      requestBody:
        content:
          application/json: {schema: {$ref: "#/components/schemas/UploadStart"}}
      responses:
        "200": {description: Started, x-data: {$ref: "#/components/schemas/Upload"}}

  /api/v1/buckets/{name}/uploads/{id}:
    parameters:
      - {name: name, in: path, required: true, description: Bucket name, schema: {type: string}}
      - $ref: "#/components/parameters/UploadId"
    get:
      operationId: getUpload
      summary: Get an unfinished upload to a bucket, with its parts
      tags: [uploads]
      x-permission: data:read
      parameters:
        - $ref: "#/components/parameters/UploadKey"
      responses:
        "200": {description: Success, x-data: {$ref: "#/components/schemas/Upload"}}
    delete:
      operationId: abortUpload
      summary: Abort an upload to a bucket and delete its parts
      tags: [uploads]
      x-permission: data:write
      parameters:
        - $ref: "#/components/parameters/UploadKey"
      responses:
        "200": {description: Aborted, x-data: {type: object, properties: {id: {type: string}}}}

  /api/v1/buckets/{name}/uploads/{id}/parts/{number}:
    parameters:
      - {name: name, in: path, required: true, description: Bucket name, schema: {type: string}}
      - $ref: "#/components/parameters/UploadId"
      - $ref: "#/components/parameters/PartNumber"
    put:
      operationId: writeUploadPart
      summary: Store or replace a part of an upload to a bucket
      tags: [uploads]
      x-permission: data:write
      parameters:
        - $ref: "#/components/parameters/UploadKey"
      requestBody:
        required: true
        description: At least 5 MiB, except for the last part; Content-Length is required
        content:
          application/octet-stream: {schema: {type: string, format: binary}}
      responses:
        "200": {description: Stored, x-data: {$ref: "#/components/schemas/UploadPart"}}

  /api/v1/buckets/{name}/uploads/{id}/complete:
    parameters:
      - {name: name, in: path, required: true, description: Bucket name, schema: {type: string}}
      - $ref: "#/components/parameters/UploadId"
    post:
      operationId: completeUpload
      summary: Turn the parts of an upload into an object
      description: >-
        The upload stays open after a failure. A repeated request returns the same result.
      tags: [uploads]
      x-permission: data:write
      parameters:
        - $ref: "#/components/parameters/UploadKey"
        - {name: If-Match, in: header, description: Required ETag, schema: {type: string}}
        - {name: If-None-Match, in: header, description: "* for a new key", schema: {type: string}}
      requestBody:
        required: true
        content:
          application/json: {schema: {$ref: "#/components/schemas/UploadCompletion"}}
      responses:
        "200": {description: Stored, x-data: {$ref: "#/components/schemas/UploadResult"}}

  /api/v1/trees/{name}/uploads:
    parameters:
      - {name: name, in: path, required: true, description: Tree name, schema: {type: string}}
    get:
      operationId: listTreeUploads
      summary: List the unfinished multipart uploads to a tree, by key and age
      tags: [uploads]
      x-permission: data:read
      parameters:
        - {name: prefix, in: query, description: Only keys with this prefix, schema: {type: string}}
        - $ref: "#/components/parameters/AfterUploadKey"
        - $ref: "#/components/parameters/AfterUploadId"
        - $ref: "#/components/parameters/UploadLimit"
      responses:
        "200": {description: Success, x-data: {$ref: "#/components/schemas/UploadPage"}}
    post:
      operationId: createTreeUpload
      summary: Start a multipart upload to a tree
      description: The upload is aborted when it has received no part for a day.
      tags: [uploads]
      x-permission: data:write
      parameters:
        - $ref: "#/components/parameters/UploadKey"
      requestBody:
        content:
          application/json: {schema: {$ref: "#/components/schemas/UploadStart"}}
      responses:
        "200": {description: Started, x-data: {$ref: "#/components/schemas/Upload"}}

  /api/v1/trees/{name}/uploads/{id}:
    parameters:
      - {name: name, in: path, required: true, description: Tree name, schema: {type: string}}
      - $ref: "#/components/parameters/UploadId"
    get:
      operationId: getTreeUpload
      summary: Get an unfinished upload to a tree, with its parts
      tags: [uploads]
      x-permission: data:read
      parameters:
        - $ref: "#/components/parameters/UploadKey"
      responses:
        "200": {description: Success, x-data: {$ref: "#/components/schemas/Upload"}}
    delete:
      operationId: abortTreeUpload
      summary: Abort an upload to a tree and delete its parts
      tags: [uploads]
      x-permission: data:write
      parameters:
        - $ref: "#/components/parameters/UploadKey"
      responses:
        "200": {description: Aborted, x-data: {type: object, properties: {id: {type: string}}}}

  /api/v1/trees/{name}/uploads/{id}/parts/{number}:
    parameters:
      - {name: name, in: path, required: true, description: Tree name, schema: {type: string}}
      - $ref: "#/components/parameters/UploadId"
      - $ref: "#/components/parameters/PartNumber"
    put:
      operationId: writeTreeUploadPart
      summary: Store or replace a part of an upload to a tree
      tags: [uploads]
      x-permission: data:write
      parameters:
        - $ref: "#/components/parameters/UploadKey"
      requestBody:
        required: true
        description: At least 5 MiB, except for the last part; Content-Length is required
        content:
          application/octet-stream: {schema: {type: string, format: binary}}
      responses:
        "200": {description: Stored, x-data: {$ref: "#/components/schemas/UploadPart"}}

  /api/v1/trees/{name}/uploads/{id}/complete:
    parameters:
      - {name: name, in: path, required: true, description: Tree name, schema: {type: string}}
      - $ref: "#/components/parameters/UploadId"
    post:
      operationId: completeTreeUpload
      summary: Copy the parts of an upload into a file of the tree
      description: >-
        Can be repeated after a failure, and returns 404 once the file has been written.
      tags: [uploads]
      x-permission: data:write
      parameters:
        - $ref: "#/components/parameters/UploadKey"
        - {name: If-Match, in: header, description: Required ETag, schema: {type: string}}
        - {name: If-None-Match, in: header, description: "* for a new key", schema: {type: string}}
      requestBody:
        required: true
        content:
          application/json: {schema: {$ref: "#/components/schemas/UploadCompletion"}}
      responses:
        "200": {description: Stored, x-data: {$ref: "#/components/schemas/UploadResult"}}

components:
  parameters:
    UploadKey: {name: key, in: query, required: true, description: Object key, schema: {type: string}}
    UploadId: {name: id, in: path, required: true, description: Upload id, schema: {type: string}}
    PartNumber:
      name: number
      in: path
      required: true
      description: The position of the part
      schema: {type: integer, minimum: 1, maximum: 10000}
    AfterUploadKey:
      name: after
      in: query
      description: The key of the last upload of the previous page
      schema: {type: string}
    AfterUploadId: {name: after_id, in: query, description: The id of that upload, schema: {type: string}}
    UploadLimit:
      name: limit
      in: query
      description: Page size
      schema: {type: integer, minimum: 1, maximum: 1000, default: 1000}

  schemas:
    UploadStart:
      type: object
      properties:
        # Printable ASCII. A $ would also match before a final line break.
        content_type: {type: string, maxLength: 255, pattern: '^[ -~]+(?![\s\S])'}
      additionalProperties: false

    Upload:
      type: object
      properties:
        id: {type: string}
        key: {type: string}
        created_at: {type: string, format: date-time}
        expires_when_idle:
          type: boolean
          description: False for an upload over S3, which only an expiry rule aborts
        size: {type: integer, description: The total of the parts; only when one upload is read}
        parts: {type: array, items: {$ref: "#/components/schemas/UploadPart"}}
      required: [id, key, created_at, expires_when_idle]
      additionalProperties: false

    UploadPage:
      type: object
      properties:
        uploads: {type: array, items: {$ref: "#/components/schemas/Upload"}}
        truncated: {type: boolean}
      required: [uploads, truncated]
      additionalProperties: false

    UploadPart:
      type: object
      properties:
        number: {type: integer}
        size: {type: integer}
        etag: {type: string, description: The MD5 of the part}
      required: [number, size, etag]
      additionalProperties: false

    UploadCompletion:
      type: object
      properties:
        etags:
          type: array
          description: The ETags of the parts 1, 2, 3 and so on
          minItems: 1
          maxItems: 10000
          items: {type: string}
        size: {type: integer, minimum: 0, description: The size that the parts must add up to}
      required: [etags, size]
      additionalProperties: false

    UploadResult:
      type: object
      properties:
        key: {type: string}
        size: {type: integer}
        etag: {type: string}
      required: [key, size, etag]
      additionalProperties: false
