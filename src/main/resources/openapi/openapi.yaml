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
    are rejected. The x-permission of an operation names the permission that it requires. In a
    request, a size may also be text such as 10GB, a share text such as 85%, a boolean text such as
    off, and a time may have forms such as 2027-01-05 10:00 +0100.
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
  - moves.yaml
  - versions.yaml
  - sharing.yaml
  - origins.yaml
  - pool.yaml
  - storage-classes.yaml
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
      description: >-
        Numbers with the units ms, s, m or min, h, d, w and y. In expiry rules and soft delete,
        minutes must be written min.
      examples: ["90s", "2h30m", "7 days"]

    Notes:
      type: array
      items: {type: string}
      description: What was assumed about the request, such as the zone of a time that has none
