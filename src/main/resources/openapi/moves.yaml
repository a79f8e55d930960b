paths:
  /api/v1/buckets/{name}/moves:
    parameters:
      - {name: name, in: path, required: true, description: Bucket name, schema: {type: string}}
    post:
      operationId: startMove
      summary: Rename or move an object, a folder or a selection within the bucket, in the background
      description: >-
        Each object is authorized when it moves, like a copy and a delete by the caller. Fails with 404
        if a source does not exist, with 403 for a replica, and with 409 if the user has ten moves
        running.
      tags: [objects]
      x-permission: data:write
      requestBody:
        required: true
        content:
          application/json: {schema: {$ref: "#/components/schemas/NewObjectMove"}}
      responses:
        "202": {description: Started, x-data: {$ref: "#/components/schemas/ObjectMove"}}

  /api/v1/buckets/{name}/moves/{id}:
    parameters:
      - {name: name, in: path, required: true, description: Bucket name, schema: {type: string}}
      - {name: id, in: path, required: true, description: Move id, schema: {type: string}}
    get:
      operationId: getMove
      summary: Get the progress of a move
      description: Only the credential that has started it and administrators find it.
      tags: [objects]
      x-permission: data:read
      responses:
        "200": {description: Success, x-data: {$ref: "#/components/schemas/ObjectMove"}}
    delete:
      operationId: cancelMove
      summary: Cancel a move, and keep what it has moved
      tags: [objects]
      x-permission: data:write
      responses:
        "200": {description: Success, x-data: {$ref: "#/components/schemas/ObjectMove"}}

components:
  schemas:
    NewObjectMove:
      type: object
      properties:
        source:
          type: string
          description: The key of an object, or a folder, which ends with a slash
          examples: [2029/]
        target:
          type: string
          description: >-
            The new name. An object keeps its name if this is a folder. An empty text is the top of
            the bucket.
          examples: [old/2029/]
        names:
          type: array
          minItems: 1
          maxItems: 1000
          items: {type: string}
          description: >-
            Moves only these objects and subfolders of the source, which may then be empty, into the
            target
        overwrite: {type: boolean, description: Replaces objects that have the new names}
      required: [source, target]
      additionalProperties: false

    ObjectMove:
      type: object
      properties:
        id: {type: string}
        bucket: {type: string}
        source: {type: string}
        target: {type: string}
        names: {type: array, items: {type: string}}
        overwrite: {type: boolean}
        state:
          type: string
          enum: [running, done, incomplete, failed, cancelled]
          description: Only done means that everything has moved
        error: {type: [string, "null"]}
        started: {type: string, format: date-time}
        finished: {type: [string, "null"], format: date-time}
        versioned: {type: boolean, description: Versions and delete markers stay under the old names}
        moved: {type: integer}
        left: {type: integer, description: The objects that were left in place}
        left_by_reason: {type: object, additionalProperties: {type: integer}}
        left_objects:
          type: array
          description: The first of them
          maxItems: 100
          items:
            type: object
            properties:
              key: {type: string}
              reason: {type: string, enum: [exists, changed, denied, locked, customer-key, importing, unreadable, invalid-name, overlap]}
              message: {type: string}
            required: [key, reason, message]
            additionalProperties: false
      required:
        [id, bucket, source, target, names, overwrite, state, error, started, finished, versioned,
         moved, left, left_by_reason, left_objects]
      additionalProperties: false
