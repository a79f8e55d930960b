tags:
  - {name: login, description: Passwords and OpenID Connect}

paths:
  /api/v1/login:
    get:
      operationId: getLoginMethods
      summary: Get the name of the identity provider, if one is configured
      tags: [login]
      x-permission: public
      responses:
        "200":
          description: Success
          x-data:
            type: object
            properties: {provider: {type: [string, "null"]}}
            required: [provider]
            additionalProperties: false

  /api/v1/login/password:
    post:
      operationId: signInWithPassword
      summary: Exchange a user's password for a browser session
      description: >-
        The session is that of POST /api/v1/session, with all rights of the user. An unknown user, a
        disabled user and a wrong password get the same 401. Too many attempts get 429.
      tags: [login]
      x-permission: public
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              properties:
                user: {type: string}
                password: {type: string}
              required: [user, password]
              additionalProperties: false
      responses:
        "200": {description: Success, x-data: {$ref: "#/components/schemas/BrowserSession"}}
    put:
      operationId: changePassword
      summary: Change one's own password, given the current one
      description: >-
        Ends the sessions that were opened with the old password, except the one that makes the call.
      tags: [login]
      x-permission: public
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              properties:
                user: {type: string}
                password: {type: string}
                new_password: {type: string, description: 12 to 256 characters}
              required: [user, password, new_password]
              additionalProperties: false
      responses:
        "200":
          description: Success
          x-data:
            type: object
            properties: {user: {type: string}}
            required: [user]
            additionalProperties: false

  /api/v1/login/oidc:
    post:
      operationId: startOidcLogin
      summary: Start a login at the identity provider
      description: >-
        The browser keeps login_key and opens authorization_url. The provider sends it back to the
        dashboard at the request's origin. Fails with 404 if no provider is configured, and with 503
        if it cannot be reached.
      tags: [login]
      x-permission: public
      parameters:
        - name: path
          in: query
          description: Where a proxy serves the dashboard, such as /storage/
          schema: {type: string, maxLength: 200, pattern: '^/([^/?#\\\s]+/)*$', default: /}
      responses:
        "200":
          description: Success
          x-data:
            type: object
            properties:
              authorization_url: {type: string}
              login_key: {type: string, description: Valid for ten minutes on every node}
            required: [authorization_url, login_key]
            additionalProperties: false

  /api/v1/login/oidc/callback:
    post:
      operationId: finishOidcLogin
      summary: Exchange the provider's response for a browser session
      description: Fails with 403 if the identity's groups give it no rights.
      tags: [login]
      x-permission: public
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              properties:
                login_key: {type: string}
                state: {type: string}
                code: {type: string}
              required: [login_key, state, code]
              additionalProperties: false
      responses:
        "200": {description: Success, x-data: {$ref: "#/components/schemas/BrowserSession"}}

  /api/v1/users/{name}/password:
    parameters:
      - {name: name, in: path, required: true, description: User name, schema: {type: string}}
    get:
      operationId: getPasswordStatus
      summary: Get whether a user has a password, and since when
      tags: [login]
      x-permission: admin
      responses:
        "200": {description: Success, x-data: {$ref: "#/components/schemas/PasswordStatus"}}
    put:
      operationId: setPassword
      summary: Set a user's password, and end the sessions of the previous one
      tags: [login]
      x-permission: admin
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              properties:
                password: {type: string, description: 12 to 256 characters}
              required: [password]
              additionalProperties: false
      responses:
        "200": {description: Success, x-data: {$ref: "#/components/schemas/PasswordStatus"}}
    delete:
      operationId: removePassword
      summary: Remove a user's password and end its sessions
      tags: [login]
      x-permission: admin
      responses:
        "200": {description: Success, x-data: {$ref: "#/components/schemas/PasswordStatus"}}

components:
  schemas:
    PasswordStatus:
      type: object
      properties:
        user: {type: string}
        has_password: {type: boolean}
        changed_at: {type: [string, "null"], format: date-time}
        obtained: {$ref: "#/components/schemas/ObtainedCredentials"}
      required: [user, has_password, changed_at]
      additionalProperties: false
