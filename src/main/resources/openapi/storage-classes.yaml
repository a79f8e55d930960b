tags:
  - {name: storage-classes, description: Named sets of origins with a layout}

paths:
  /api/v1/storage-classes:
    get:
      operationId: listStorageClasses
      summary: List the storage classes, with the built-in STANDARD first
      tags: [storage-classes]
      x-permission: monitoring:read
      responses:
        "200": {description: Success, x-data: {$ref: "#/components/schemas/StorageClasses"}}
    post:
      operationId: createStorageClass
      summary: Create a storage class; other data on its origins moves away
      tags: [storage-classes]
      x-permission: admin
      x-risks: [weaker-class]
      requestBody:
        required: true
        content:
          application/json: {schema: {$ref: "#/components/schemas/NewStorageClass"}}
      responses:
        "201": {description: Created, x-data: {$ref: "#/components/schemas/StorageClass"}}

  /api/v1/storage-classes/{id}:
    parameters:
      - {name: id, in: path, required: true, description: The name of the class in any case, schema: {type: string}}
    get:
      operationId: getStorageClass
      summary: Get a storage class
      tags: [storage-classes]
      x-permission: monitoring:read
      responses:
        "200": {description: Success, x-data: {$ref: "#/components/schemas/StorageClass"}}
    patch:
      operationId: changeStorageClass
      summary: Change a storage class; its data follows in the background
      tags: [storage-classes]
      x-permission: admin
      x-risks: [weaker-class]
      requestBody:
        required: true
        content:
          application/json: {schema: {$ref: "#/components/schemas/StorageClassChange"}}
      responses:
        "200": {description: Success, x-data: {$ref: "#/components/schemas/StorageClass"}}
    delete:
      operationId: removeStorageClass
      summary: Remove a storage class; 409 if it holds data, or a bucket, an overflow or a rule names it
      tags: [storage-classes]
      x-permission: admin
      responses:
        "200": {description: Success, x-data: {$ref: "#/components/schemas/StorageClassRemoved"}}

  /api/v1/storage-class-proposals:
    get:
      operationId: proposeStorageClasses
      summary: Propose classes from the measured service times of the origins
      tags: [storage-classes]
      x-permission: monitoring:read
      responses:
        "200": {description: Success, x-data: {$ref: "#/components/schemas/StorageClassProposals"}}

components:
  schemas:
    StorageClass:
      type: object
      properties:
        name: {type: string}
        default: {type: boolean, description: Whether it holds the data that names no class}
        origins: {type: array, items: {type: string}}
        built_in: {type: boolean, description: "True for STANDARD, which lacks the following fields"}
        layout:
          type: object
          properties:
            k: {type: integer, minimum: 1, maximum: 16}
            m: {type: integer, minimum: 0, maximum: 8}
          required: [k, m]
          additionalProperties: false
        survives_losses: {type: integer, description: Of disks or servers while all its origins work}
        s3_names: {type: array, items: {type: string}}
        overflow: {type: [string, "null"]}
        overflow_percent: {type: [integer, "null"]}
        users: {type: array, items: {type: string}, description: Shown only to administrators}
      required: [name, default, origins, built_in]
      additionalProperties: false

    StorageClasses:
      type: object
      properties:
        storage_classes: {type: array, items: {$ref: "#/components/schemas/StorageClass"}}
      required: [storage_classes]
      additionalProperties: false

    NewStorageClass:
      type: object
      properties:
        name: {type: string, description: "Up to 32 letters, digits and hyphens; stored in lower case"}
        origins: {type: array, items: {type: string}, description: Ids of origins that are in no class}
        layout:
          type: object
          description: The default is that of a bucket on these origins
          properties:
            k: {type: integer, minimum: 1, maximum: 16}
            m: {type: integer, minimum: 0, maximum: 8}
          required: [k, m]
          additionalProperties: false
        s3_names:
          type: array
          items: {type: string}
          description: >-
            The names of S3 that stand for it, such as STANDARD_IA. With STANDARD, it holds the data
            that names no class.
        overflow: {type: string, description: The class that takes what does not fit}
        overflow_percent: {type: integer, minimum: 1, maximum: 100, description: How full it may be before it overflows; 80 by default}
        users: {type: array, items: {type: string}, description: Who may choose it besides administrators; * is every user}
      required: [name, origins]
      additionalProperties: false

    StorageClassChange:
      type: object
      properties:
        add_origins: {type: array, items: {type: string}}
        remove_origins: {type: array, items: {type: string}}
        layout:
          type: object
          properties:
            k: {type: integer, minimum: 1, maximum: 16}
            m: {type: integer, minimum: 0, maximum: 8}
          required: [k, m]
          additionalProperties: false
        add_s3_names: {type: array, items: {type: string}}
        remove_s3_names: {type: array, items: {type: string}}
        overflow: {type: string, description: 'A class, or "none"'}
        overflow_percent: {type: integer, minimum: 1, maximum: 100}
        add_users: {type: array, items: {type: string}}
        remove_users: {type: array, items: {type: string}}
      additionalProperties: false

    StorageClassRemoved:
      type: object
      properties:
        name: {type: string}
        removed: {type: boolean}
      required: [name, removed]
      additionalProperties: false

    StorageClassProposals:
      type: object
      properties:
        proposals: {type: array, items: {$ref: "#/components/schemas/NewStorageClass"}}
        unmeasured:
          type: array
          items: {type: string}
          description: The origins outside all classes that scans and repairs have not read often enough
        origins:
          type: array
          items:
            type: object
            properties:
              id: {type: string}
              storage_class: {type: string}
              speed: {type: string, enum: [fast, seeking, network, unmeasured]}
              service_time_ms: {type: [number, "null"], description: The average for a background read beyond its transfer}
            required: [id, storage_class, speed, service_time_ms]
            additionalProperties: false
      required: [proposals, unmeasured, origins]
      additionalProperties: false
