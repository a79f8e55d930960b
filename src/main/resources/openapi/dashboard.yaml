tags:
  - {name: dashboard, description: Browser sessions and live events}

paths:
  /api/v1/session:
    get:
      operationId: getSession
      summary: Get the caller's name and rights
      tags: [dashboard]
      x-permission: authenticated
      responses:
        "200": {description: Success, x-data: {$ref: "#/components/schemas/BrowserSession"}}
    post:
      operationId: signIn
      summary: Exchange the bearer token for a browser session that lasts 12 hours
      description: >-
        Sets a cookie, which is accepted only together with the returned session_key in the header
        X-Session-Key. Downloads and event connections may pass link_key in the query instead.
      tags: [dashboard]
      x-permission: authenticated
      responses:
        "200": {description: Success, x-data: {$ref: "#/components/schemas/BrowserSession"}}
    delete:
      operationId: signOut
      summary: End the browser session on all nodes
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
      parameters:
        - $ref: "#/components/parameters/LinkKey"
      responses:
        "101": {description: The connection is now a WebSocket}

components:
  parameters:
    LinkKey:
      name: link_key
      in: query
      description: Accompanies the cookie of a browser session, where no header can be sent
      schema: {type: string}
  schemas:
    BrowserSession:
      type: object
      properties:
        user: {type: string}
        credential: {type: string, description: "What the caller signed in with, as in the audit log"}
        permissions: {type: array, items: {type: string}}
        grants:
          type: object
          description: Access levels by bucket
          additionalProperties: {type: string}
        has_policies: {type: boolean, description: Whether access policies apply besides the grants}
        signed_in:
          type: boolean
          description: False for a loopback caller in development mode, who needs no token
        version: {type: string, description: The version of the node}
        session_key: {type: string, description: Only in the response to signing in}
        link_key: {type: string, description: Only in the response to signing in}
      required: [user, permissions, grants, signed_in, version]
      additionalProperties: false
