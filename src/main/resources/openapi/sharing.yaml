paths:
  /api/v1/buckets/{name}/share:
    parameters:
      - {name: name, in: path, required: true, description: Bucket name, schema: {type: string}}
    post:
      operationId: shareObject
      summary: Create a link with which anybody can download an object
      description: >-
        The link ends when it expires, when the token or password of its creator ends, when the
        creator may no longer read the object, or when the object is deleted or replaced.
      tags: [objects]
      x-permission: data:read
      parameters:
        - {name: key, in: query, required: true, description: Object key, schema: {type: string}}
        - $ref: "#/components/parameters/VersionId"
      requestBody:
        required: true
        content:
          application/json: {schema: {$ref: "#/components/schemas/ShareLinkRequest"}}
      responses:
        "200": {description: Success, x-data: {$ref: "#/components/schemas/ShareLink"}}

  /api/v1/trees/{name}/share:
    parameters:
      - {name: name, in: path, required: true, description: Tree name, schema: {type: string}}
    post:
      operationId: shareTreeFile
      summary: Create a link with which anybody can download a file
      description: >-
        The link ends when it expires, when the token or password of its creator ends, when the
        creator may no longer read the file, or when the file is deleted or changed.
      tags: [trees]
      x-permission: data:read
      parameters:
        - {name: key, in: query, required: true, description: File key, schema: {type: string}}
      requestBody:
        required: true
        content:
          application/json: {schema: {$ref: "#/components/schemas/ShareLinkRequest"}}
      responses:
        "200": {description: Success, x-data: {$ref: "#/components/schemas/ShareLink"}}

  /api/v1/shared:
    get:
      operationId: readSharedObject
      summary: Download an object with a share link
      description: Fails with 403, alike for every reason for which a link ends.
      tags: [objects]
      x-permission: public
      parameters:
        - name: link
          in: query
          required: true
          description: The secret of the link
          schema: {type: string, maxLength: 12000, writeOnly: true}
      responses:
        "200":
          description: The content
          content:
            application/octet-stream: {schema: {type: string, format: binary}}
        "206":
          description: The requested range
          content:
            application/octet-stream: {schema: {type: string, format: binary}}

components:
  schemas:
    ShareLinkRequest:
      type: object
      properties:
        expires_in: {$ref: "#/components/schemas/Duration", description: "At most 7d. A link of an OpenID Connect or LDAP identity is cut to 12h"}
      required: [expires_in]
      additionalProperties: false

    ShareLink:
      type: object
      properties:
        path: {type: string, description: To be appended to the address of any node}
        expires_at: {type: string, format: date-time}
      required: [path, expires_at]
      additionalProperties: false
