tags:
  - {name: login, description: "Passwords, OpenID Connect and LDAP"}

paths:
  /api/v1/login:
    get:
      operationId: getLoginMethods
      summary: Get the name of the identity provider, and whether an LDAP directory is configured
      tags: [login]
      x-permission: public
      responses:
        "200":
          description: Success
          x-data:
            type: object
            properties: {provider: {type: [string, "null"]}, ldap: {type: boolean}}
            required: [provider, ldap]
            additionalProperties: false

  /api/v1/login/password:
    post:
      operationId: signInWithPassword
      summary: Exchange a user's password for a browser session
      description: >-
        The session is that of POST /api/v1/session, with all rights of the user. An unknown user, a
        disabled user and a wrong password get the same 401. Too many attempts get 429. If an LDAP
        directory is configured, it checks every name that has no local password or starts with ldap:.
        The call then fails with 403 for a person without rights, and with 503 while the directory is away.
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

  /api/v1/login/ldap/key:
    post:
      operationId: getKeyWithLdap
      summary: Exchange a password of the LDAP directory for a temporary S3 key
      description: >-
        Like AssumeRoleWithLDAPIdentity on the S3 port. Fails like a sign-in with that password, and
        with 404 if no directory is configured.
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
                expires_in: {$ref: "#/components/schemas/Duration", description: "From 15min to 12h, which is the default"}
              required: [user, password]
              additionalProperties: false
      responses:
        "200":
          description: Success
          x-data:
            type: object
            properties:
              user: {type: string}
              access_key: {type: string}
              secret_key: {type: string}
              session_token: {type: string}
              expires_at: {type: string, format: date-time}
            required: [user, access_key, secret_key, session_token, expires_at]
            additionalProperties: false

  /api/v1/ldap/test:
    post:
      operationId: testLdap
      summary: Test the LDAP settings of the node, up to the first step that fails
      description: >-
        With a user, it also finds that person and their groups. A wrong password counts towards a
        lockout in the directory. Fails with 404 if no directory is configured.
      tags: [login]
      x-permission: admin
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              properties:
                user: {type: string}
                password: {type: string, maxLength: 2048}
              additionalProperties: false
      responses:
        "200":
          description: The test has run
          x-data:
            type: object
            properties:
              node: {type: string}
              passed: {type: boolean}
              steps:
                type: array
                items:
                  type: object
                  properties:
                    step:
                      type: string
                      enum: [connect, tls, service-account, user-base, group-base, user, password, account,
                             groups, group-table, rights]
                    passed: {type: boolean}
                    detail: {type: string}
                  required: [step, passed, detail]
                  additionalProperties: false
            required: [node, passed, steps]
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
