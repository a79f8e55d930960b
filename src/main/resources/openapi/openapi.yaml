# The root of the API description. The files under x-includes are merged into it, so a $ref may
# point to a component of any file. docs/design/api.md explains how to add an operation.
#
# Extensions:
#   x-permission  on an operation: the permission that it requires, "authenticated" for any valid
#                 credential, or "public". "data:read" and "data:write" require a grant or a policy
#                 for the bucket or tree {name}, or a grant for the block store.
#   x-bucket-action  on an operation: an S3 action. A caller who lacks the permission may perform
#                 the operation if a grant or a policy allows that action in the bucket {name}.
#   x-rate-limit  on an operation: "admin" (the default), "control" or "worker".
#   x-risks       on an operation: the risks for which it may be refused. It declares the query
#                 parameter accept_risk.
#   x-data        on a response: the schema of "data" in the {success, data, timestamp} envelope.
# Every operation gets the Error response as its default.

openapi: "3.1.0"

info:
  title: Kintsugi
  version: "1.0.0-rc.4-SNAPSHOT"
  description: >-
    Administration API of Kintsugi, a self-healing object store. Unknown fields and query parameters
    are rejected. The x-permission of an operation names the permission that it requires.
  license: {name: Apache-2.0, identifier: Apache-2.0}

servers:
  - {url: ./, description: The address from which this document was loaded}

x-includes:
  - health.yaml
  - system.yaml
  - scan.yaml
  - heal.yaml
  - tasks.yaml
  - requests.yaml
  - policy.yaml
  - restores.yaml
  - retention.yaml
  - imports.yaml
  - replication.yaml
  - metrics.yaml
  - analytics.yaml
  - alerts.yaml
  - buckets.yaml
  - bucket-settings.yaml
  - notifications.yaml
  - objects.yaml
  - versions.yaml
  - sharing.yaml
  - origins.yaml
  - pool.yaml
  - gc.yaml
  - trees.yaml
  - uploads.yaml
  - blocks.yaml
  - catalog.yaml
  - access.yaml
  - identity.yaml
  - backup.yaml
  - dashboard.yaml
  - login.yaml
  - node.yaml
  - cluster.yaml

security:
  - bearerToken: []

components:
  securitySchemes:
    bearerToken: {type: http, scheme: bearer}
  responses:
    Error:
      description: The request failed
      headers:
        X-Request-Id:
          schema: {type: string}
          description: Trace id included in every log line caused by this request
      content:
        application/json: {schema: {$ref: "#/components/schemas/Error"}}
  schemas:
    Error:
      type: object
      properties:
        success: {const: false}
        error: {const: true}
        code:
          type: string
          enum:
            [INVALID_REQUEST, VALIDATION_ERROR, AUTH_ERROR, FORBIDDEN, NOT_FOUND, CONFLICT,
             QUEUE_FULL, RATE_LIMIT_EXCEEDED, CORRUPT, INTERNAL_ERROR, RAFT_ERROR, UNAVAILABLE,
             STORAGE_ERROR, QUOTA_EXCEEDED]
        message: {type: string}
        details:
          type: object
          properties:
            fields:
              type: array
              items:
                type: object
                properties:
                  field: {type: string}
                  error: {type: string}
                required: [field, error]
                additionalProperties: false
          additionalProperties: true
        timestamp: {type: string, format: date-time}
      required: [success, error, code, message, details, timestamp]
      additionalProperties: false

    Duration:
      type: string
      title: duration
      pattern: "^([0-9]+(ms|s|m|h|d))+$"
      examples: ["90s", "12h", "2h30m"]
