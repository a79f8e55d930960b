tags:
  - {name: dashboard, description: Browser sessions and live events}

paths:
  /api/v1/session:
    get:
      operationId: getSession
      summary: Get the caller's name and rights
      tags: [dashboard]
      x-permission: monitoring:read
      responses:
        "200": {description: Success, x-data: {$ref: "#/components/schemas/BrowserSession"}}
    post:
      operationId: signIn
      summary: Exchange the bearer token for a session cookie that lasts 12 hours
      tags: [dashboard]
      x-permission: monitoring:read
      responses:
        "200": {description: Success, x-data: {$ref: "#/components/schemas/BrowserSession"}}
    delete:
      operationId: signOut
      summary: Remove the session cookie
      tags: [dashboard]
      x-permission: public
      responses:
        "200":
          description: Success
          x-data:
            type: object
            properties: {signed_in: {const: false}}
            required: [signed_in]
            additionalProperties: false

  /api/v1/monitoring/events:
    get:
      operationId: streamEvents
      summary: Receive live events over a WebSocket
      description: >-
        Each text message is a JSON object with id, type, timestamp and data. The type is alert,
        task, system, storage, scst, tape, vtl or metrics. The server pings every 30 seconds and
        closes the connection after 60 seconds without a pong.
      tags: [dashboard]
      x-permission: monitoring:read
      responses:
        "101": {description: The connection is now a WebSocket}

components:
  schemas:
    BrowserSession:
      type: object
      properties:
        user: {type: string}
        permissions: {type: array, items: {type: string}}
        grants:
          type: object
          description: Access levels by bucket
          additionalProperties: {type: string}
        signed_in:
          type: boolean
          description: False for a loopback caller in development mode, who needs no token
        version: {type: string, description: The version of the node}
      required: [user, permissions, grants, signed_in, version]
      additionalProperties: false
