tags:
  - {name: node, description: Diagnostics and static pages}

paths:
  /api/v1/cache:
    get:
      operationId: getCacheStats
      summary: Get statistics of the offline cache, which serves reads during origin outages
      tags: [node]
      x-permission: monitoring:read
      responses:
        "200":
          description: Success
          x-data:
            type: object
            properties:
              mode: {type: string, enum: [remote, all]}
              limit_bytes: {type: integer, description: Cache capacity}
              bytes: {type: integer, description: Size of the cached objects}
              copies: {type: integer, description: Number of cached objects}
              hits: {type: integer, description: Reads served from the cache}
              misses: {type: integer, description: Reads that found no cached object}
              stored: {type: integer, description: Objects cached since the node started}
              evicted: {type: integer, description: Objects evicted to free space}
              damaged:
                type: integer
                description: Cached objects dropped because they failed verification
            required: [mode, limit_bytes, bytes, copies, hits, misses, stored, evicted, damaged]

  /admin/verticles:
    get:
      operationId: listVerticles
      summary: List the verticles deployed on this node
      tags: [node]
      x-permission: monitoring:read
      responses:
        "200": {description: Success, x-data: {$ref: "#/components/schemas/Node"}}

  /admin/logging:
    get:
      operationId: getLogging
      summary: Get log levels by feature
      tags: [node]
      x-permission: monitoring:read
      responses:
        "200": {description: Success, x-data: {$ref: "#/components/schemas/LogLevels"}}
    put:
      operationId: putLogging
      summary: Change log levels at run time
      tags: [node]
      x-permission: admin
      requestBody:
        required: true
        content:
          application/json: {schema: {$ref: "#/components/schemas/LogLevelsChange"}}
      responses:
        "200": {description: Success, x-data: {$ref: "#/components/schemas/LogLevels"}}

  /openapi.json:
    get:
      operationId: getOpenApi
      summary: Get this OpenAPI document
      tags: [node]
      x-permission: public
      responses:
        "200":
          description: Success
          content:
            application/json: {schema: {type: object}}

  /docs:
    get:
      operationId: getApiViewer
      summary: Browse this document
      tags: [node]
      x-permission: public
      responses:
        "200":
          description: Success
          content:
            text/html: {schema: {type: string}}

  /docs/{file}:
    parameters:
      - name: file
        in: path
        required: true
        schema: {type: string, enum: [swagger-ui-bundle.js, swagger-ui.css]}
    get:
      operationId: getApiViewerFile
      summary: Get a script or style sheet of the viewer
      tags: [node]
      x-permission: public
      responses:
        "200":
          description: Success
          content:
            text/javascript: {schema: {type: string}}
            text/css: {schema: {type: string}}

components:
  schemas:
    Node:
      type: object
      properties:
        node: {type: string}
        version: {type: string}
        started_at: {type: string, format: date-time}
        ready: {type: boolean}
        verticles:
          type: array
          items:
            type: object
            properties:
              name: {type: string}
              class: {type: string}
              instances: {type: integer}
              threading: {type: string}
              required: {type: boolean}
              state: {type: string, enum: [deployed, failed]}
              problem: {type: [string, "null"], description: Why the verticle does not work}
            required: [name, class, instances, threading, required, state, problem]
            additionalProperties: false
        ports:
          type: object
          description: Listening ports by gateway (rest, grpc, s3)
          additionalProperties: {type: integer}
      required: [node, version, started_at, ready, verticles, ports]
      additionalProperties: false

    LogLevels:
      type: object
      properties:
        levels:
          type: object
          additionalProperties: {type: string, enum: [trace, debug, info, warn, error, "off"]}
      required: [levels]
      additionalProperties: false

    LogLevelsChange:
      type: object
      properties:
        levels:
          type: object
          additionalProperties: {type: string, enum: [trace, debug, info, warn, error, "off"]}
          propertyNames: {pattern: "^[a-z0-9]{1,32}$"}
      required: [levels]
      additionalProperties: false
