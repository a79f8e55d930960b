paths:
  /api/v1/bucket-exposure:
    get:
      operationId: listPublicBuckets
      summary: Find out which of some buckets and trees are open to everyone
      description: Considers those for which the caller's own grants or access policies allow s3:GetBucketPolicyStatus.
      tags: [buckets]
      x-permission: authenticated
      parameters:
        - name: names
          in: query
          required: true
          description: Comma-separated names
          schema: {type: array, maxItems: 100, items: {type: string}}
      responses:
        "200": {description: Success, x-data: {$ref: "#/components/schemas/PublicBuckets"}}

  /api/v1/buckets/{name}/settings:
    parameters:
      - {name: name, in: path, required: true, description: Bucket or tree, schema: {type: string}}
    get:
      operationId: getBucketSettings
      summary: Get the settings that the caller may read, and the actions that the caller is allowed
      tags: [buckets]
      x-permission: monitoring:read
      x-bucket-action: s3:GetBucketLocation
      responses:
        "200": {description: Success, x-data: {$ref: "#/components/schemas/BucketSettings"}}

  /api/v1/buckets/{name}/versioning:
    parameters:
      - {name: name, in: path, required: true, description: Bucket name, schema: {type: string}}
    put:
      operationId: putBucketVersioning
      summary: Enable or suspend versioning
      tags: [buckets]
      x-permission: admin
      x-bucket-action: s3:PutBucketVersioning
      requestBody:
        required: true
        content:
          application/json: {schema: {$ref: "#/components/schemas/BucketVersioning"}}
      responses:
        "200": {description: Success, x-data: {$ref: "#/components/schemas/BucketVersioning"}}

  /api/v1/buckets/{name}/encryption:
    parameters:
      - {name: name, in: path, required: true, description: Bucket name, schema: {type: string}}
    put:
      operationId: putBucketEncryption
      summary: Set whether new objects are encrypted by default (SSE-S3)
      tags: [buckets]
      x-permission: admin
      x-bucket-action: s3:PutEncryptionConfiguration
      requestBody:
        required: true
        content:
          application/json: {schema: {$ref: "#/components/schemas/BucketEncryption"}}
      responses:
        "200": {description: Success, x-data: {$ref: "#/components/schemas/BucketEncryption"}}

  /api/v1/buckets/{name}/object-lock:
    parameters:
      - {name: name, in: path, required: true, description: Bucket name, schema: {type: string}}
    put:
      operationId: putBucketObjectLock
      summary: Enable Object Lock for good, and set the default retention; requires versioning
      tags: [buckets]
      x-permission: admin
      x-bucket-action: s3:PutBucketObjectLockConfiguration
      requestBody:
        required: true
        content:
          application/json: {schema: {$ref: "#/components/schemas/BucketObjectLock"}}
      responses:
        "200": {description: Success, x-data: {$ref: "#/components/schemas/BucketObjectLock"}}

  /api/v1/buckets/{name}/tagging:
    parameters:
      - {name: name, in: path, required: true, description: Bucket or tree, schema: {type: string}}
    put:
      operationId: putBucketTagging
      summary: Replace the tags of a bucket
      tags: [buckets]
      x-permission: admin
      x-bucket-action: s3:PutBucketTagging
      requestBody:
        required: true
        content:
          application/json: {schema: {$ref: "#/components/schemas/BucketTagging"}}
      responses:
        "200": {description: Success, x-data: {$ref: "#/components/schemas/BucketTagging"}}

  /api/v1/buckets/{name}/public-access-block:
    parameters:
      - {name: name, in: path, required: true, description: Bucket or tree, schema: {type: string}}
    put:
      operationId: putPublicAccessBlock
      summary: Replace the settings that keep a bucket from becoming public
      tags: [buckets]
      x-permission: admin
      x-bucket-action: s3:PutBucketPublicAccessBlock
      requestBody:
        required: true
        content:
          application/json: {schema: {$ref: "#/components/schemas/PublicAccessBlock"}}
      responses:
        "200": {description: Success, x-data: {$ref: "#/components/schemas/PublicAccessBlock"}}

  /api/v1/buckets/{name}/policy:
    parameters:
      - {name: name, in: path, required: true, description: Bucket or tree, schema: {type: string}}
    put:
      operationId: putBucketPolicy
      summary: Replace or remove the bucket policy
      tags: [buckets]
      x-permission: admin
      x-bucket-action: s3:PutBucketPolicy
      requestBody:
        required: true
        content:
          application/json: {schema: {$ref: "#/components/schemas/BucketPolicy"}}
      responses:
        "200": {description: Success, x-data: {$ref: "#/components/schemas/BucketPolicy"}}

  /api/v1/buckets/{name}/policy/dry-run:
    parameters:
      - {name: name, in: path, required: true, description: Bucket or tree, schema: {type: string}}
    post:
      operationId: dryRunBucketPolicy
      summary: Validate a bucket policy without saving it
      tags: [buckets]
      x-permission: admin
      x-bucket-action: s3:PutBucketPolicy
      requestBody:
        required: true
        content:
          application/json: {schema: {$ref: "#/components/schemas/BucketPolicy"}}
      responses:
        "200": {description: Success, x-data: {$ref: "#/components/schemas/BucketPolicyCheck"}}

  /api/v1/buckets/{name}/cors:
    parameters:
      - {name: name, in: path, required: true, description: Bucket or tree, schema: {type: string}}
    get:
      operationId: getBucketCors
      summary: Get the CORS rules
      tags: [buckets]
      x-permission: admin
      x-bucket-action: s3:GetBucketCORS
      responses:
        "200": {description: Success, x-data: {$ref: "#/components/schemas/CorsRules"}}
    put:
      operationId: putBucketCors
      summary: Replace the CORS rules
      tags: [buckets]
      x-permission: admin
      x-bucket-action: s3:PutBucketCORS
      requestBody:
        required: true
        content:
          application/json: {schema: {$ref: "#/components/schemas/CorsRules"}}
      responses:
        "200": {description: Success, x-data: {$ref: "#/components/schemas/CorsRules"}}

components:
  schemas:
    SettingRevision:
      type: string
      description: Changes with the setting. A request that includes an earlier one fails with 412.

    NewBucket:
      type: object
      properties:
        versioning: {type: boolean}
        object_lock: {type: boolean, description: Enables versioning too. Neither can be turned off later.}
        encryption: {type: boolean, description: Whether objects are encrypted by default}
        storage_class: {type: string, description: A storage class that the caller may use}
        layout:
          type: object
          description: Requires the admin permission. By default the layout follows the pool.
          properties:
            k: {type: integer, minimum: 1, maximum: 16}
            m: {type: integer, minimum: 0, maximum: 8}
          required: [k, m]
          additionalProperties: false
      additionalProperties: false

    PublicBuckets:
      type: object
      properties:
        public: {type: array, items: {type: string}}
      required: [public]
      additionalProperties: false

    BucketSettings:
      type: object
      description: A setting that the caller may not read is absent.
      properties:
        name: {type: string}
        bucket: {$ref: "#/components/schemas/Bucket", type: [object, "null"], description: Null for a tree}
        allowed:
          type: array
          items: {type: string}
          description: Those S3 actions on the bucket and its other settings that the caller is allowed
        replica: {type: boolean, description: "Whether the bucket follows another site, so that the actions that change it are left out"}
        demoted: {type: boolean, description: "Whether the bucket is read-only because this site is demoted, with the same effect"}
        has_lifecycle_rules: {type: boolean, description: Whether its own or the global rules apply}
        public:
          type: object
          description: What opens the bucket to everyone, despite its public access block
          properties:
            by_policy: {type: boolean}
            by_acl: {type: boolean}
            by_object_acl: {type: boolean, description: Some object or version has a public ACL}
          required: [by_policy, by_acl, by_object_acl]
          additionalProperties: false
        closed:
          type: boolean
          description: Since its restore, only administrators can use it, until one saves its policy
        encryption: {$ref: "#/components/schemas/BucketEncryption"}
        object_lock: {$ref: "#/components/schemas/BucketObjectLock"}
        tagging: {$ref: "#/components/schemas/BucketTagging"}
        public_access_block: {$ref: "#/components/schemas/PublicAccessBlock"}
        policy: {$ref: "#/components/schemas/BucketPolicy"}
      required: [name, bucket, allowed]
      additionalProperties: false

    BucketVersioning:
      type: object
      properties:
        status: {type: string, enum: [Enabled, Suspended]}
      required: [status]
      additionalProperties: false

    BucketEncryption:
      type: object
      properties:
        revision: {$ref: "#/components/schemas/SettingRevision"}
        enabled: {type: boolean}
      required: [enabled]
      additionalProperties: false

    BucketObjectLock:
      type: object
      properties:
        revision: {$ref: "#/components/schemas/SettingRevision"}
        enabled: {type: boolean, description: Must be true in a request}
        default_retention:
          type: object
          description: Locks each new version for either days or years
          properties:
            mode: {type: string, enum: [GOVERNANCE, COMPLIANCE]}
            days: {type: integer, minimum: 1, maximum: 36500}
            years: {type: integer, minimum: 1, maximum: 100}
          required: [mode]
          additionalProperties: false
      required: [enabled]
      additionalProperties: false

    BucketTagging:
      type: object
      properties:
        revision: {$ref: "#/components/schemas/SettingRevision"}
        tags: {type: object, additionalProperties: {type: string}}
      required: [tags]
      additionalProperties: false

    PublicAccessBlock:
      type: object
      properties:
        revision: {$ref: "#/components/schemas/SettingRevision"}
        flags:
          type: array
          items:
            type: string
            enum: [BlockPublicAcls, IgnorePublicAcls, BlockPublicPolicy, RestrictPublicBuckets]
      required: [flags]
      additionalProperties: false

    BucketPolicy:
      type: object
      properties:
        revision: {$ref: "#/components/schemas/SettingRevision"}
        document: {type: string, maxLength: 20480, description: The policy as JSON text; empty for none}
      required: [document]
      additionalProperties: false

    BucketPolicyCheck:
      type: object
      properties:
        public: {type: boolean, description: Whether the policy allows something to everyone}
      required: [public]
      additionalProperties: false

    CorsRules:
      type: object
      properties:
        revision: {$ref: "#/components/schemas/SettingRevision"}
        rules:
          type: array
          maxItems: 100
          description: The first rule that matches a request applies
          items:
            type: object
            properties:
              id: {type: [string, "null"]}
              origins: {type: array, minItems: 1, items: {type: string}, description: Each may contain one *}
              methods: {type: array, minItems: 1, items: {type: string, enum: [GET, HEAD, PUT, POST, DELETE]}}
              allowed_headers: {type: array, items: {type: string}}
              exposed_headers: {type: array, items: {type: string}}
              max_age_seconds: {type: [integer, "null"], minimum: 0, maximum: 999999999}
            required: [origins, methods]
            additionalProperties: false
      required: [rules]
      additionalProperties: false

    LayoutComparison:
      type: object
      properties:
        automatic: {$ref: "#/components/schemas/LayoutChoice"}
        layouts: {type: array, items: {$ref: "#/components/schemas/LayoutChoice"}}
      required: [automatic, layouts]
      additionalProperties: false

    LayoutChoice:
      type: object
      properties:
        k: {type: integer}
        m: {type: integer}
        fits: {type: boolean, description: Whether each shard has a failure domain in service}
        survives_losses: {type: integer, description: "Of disks, servers or other failure domains"}
        survives_group_losses: {type: [integer, "null"], description: Of nodes or zones; null on a single node}
        usable_bytes: {type: [integer, "null"], description: How much more fits now; null without a known limit}
        holds_bucket: {type: boolean, description: False if the bucket's data would exceed the empty pool}
        lowers_protection: {type: boolean, description: Compared with the bucket's present layout}
      required: [k, m, fits, survives_losses, survives_group_losses, usable_bytes, holds_bucket, lowers_protection]
      additionalProperties: false
