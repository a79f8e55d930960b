tags:
  - {name: access, description: "Users, groups, access policies, bearer tokens, S3 keys and the audit log"}

paths:
  /api/v1/users:
    get:
      operationId: listUsers
      summary: List users
      tags: [access]
      x-permission: admin
      responses:
        "200": {description: Success, x-data: {$ref: "#/components/schemas/Users"}}
    post:
      operationId: createUser
      summary: Create a user
      description: >-
        The name of a removed user and the name anonymous are refused with 409 and the detail
        what=name-reserved.
      tags: [access]
      x-permission: admin
      requestBody:
        required: true
        content:
          application/json: {schema: {$ref: "#/components/schemas/NewUser"}}
      responses:
        "201": {description: Created, x-data: {$ref: "#/components/schemas/User"}}

  /api/v1/users/{name}:
    parameters:
      - {name: name, in: path, required: true, description: User name, schema: {type: string}}
    patch:
      operationId: changeUser
      summary: Disable or enable a user, or change the permissions, policies, groups and quota
      description: >-
        The built-in user admin is refused with 409. For an OpenID Connect identity, only the quota
        can change.
      tags: [access]
      x-permission: admin
      requestBody:
        required: true
        content:
          application/json: {schema: {$ref: "#/components/schemas/UserChange"}}
      responses:
        "200": {description: Success, x-data: {$ref: "#/components/schemas/User"}}
    delete:
      operationId: removeUser
      summary: Remove a user and revoke the user's tokens and S3 keys
      tags: [access]
      x-permission: admin
      responses:
        "200": {description: Success, x-data: {$ref: "#/components/schemas/User"}}

  /api/v1/users/{name}/temporary-keys:
    parameters:
      - {name: name, in: path, required: true, description: "A user, or an oidc or ldap identity", schema: {type: string}}
    delete:
      operationId: revokeTemporaryKeysOfUser
      summary: Revoke all temporary keys of a user or identity
      description: New ones can still be obtained.
      tags: [access]
      x-permission: admin
      responses:
        "200": {description: Success, x-data: {$ref: "#/components/schemas/TemporaryKeyRevocation"}}

  /api/v1/tokens:
    get:
      operationId: listTokens
      summary: List bearer tokens, without their secrets
      tags: [access]
      x-permission: admin
      parameters:
        - {name: user, in: query, description: Only this user's tokens, schema: {type: string}}
        - {name: limit, in: query, description: At most this many tokens, schema: {type: integer, minimum: 1, maximum: 1000}}
      responses:
        "200": {description: Success, x-data: {$ref: "#/components/schemas/Tokens"}}
    post:
      operationId: createToken
      summary: Create a bearer token; only this response contains it
      tags: [access]
      x-permission: admin
      requestBody:
        content:
          application/json: {schema: {$ref: "#/components/schemas/NewToken"}}
      responses:
        "201": {description: Created, x-data: {$ref: "#/components/schemas/Token"}}

  /api/v1/tokens/{id}:
    parameters:
      - {name: id, in: path, required: true, description: Token id, schema: {type: string}}
    delete:
      operationId: removeToken
      summary: Revoke a token; all nodes reject it within two seconds
      tags: [access]
      x-permission: admin
      responses:
        "200": {description: Success, x-data: {$ref: "#/components/schemas/Token"}}

  /api/v1/tokens/{id}/grants:
    parameters:
      - {name: id, in: path, required: true, description: Token id, schema: {type: string}}
    put:
      operationId: setTokenGrants
      summary: Replace the grants of a token
      tags: [access]
      x-permission: admin
      requestBody:
        required: true
        content:
          application/json: {schema: {$ref: "#/components/schemas/GrantsChange"}}
      responses:
        "200": {description: Success, x-data: {$ref: "#/components/schemas/Token"}}

  /api/v1/keys:
    get:
      operationId: listS3Keys
      summary: List S3 keys, without their secrets
      tags: [access]
      x-permission: admin
      parameters:
        - {name: user, in: query, description: Only this user's keys, schema: {type: string}}
        - {name: limit, in: query, description: At most this many keys, schema: {type: integer, minimum: 1, maximum: 1000}}
      responses:
        "200": {description: Success, x-data: {$ref: "#/components/schemas/S3Keys"}}
    post:
      operationId: createS3Key
      summary: Create an S3 key; only this response contains its secret
      tags: [access]
      x-permission: admin
      requestBody:
        content:
          application/json: {schema: {$ref: "#/components/schemas/NewS3Key"}}
      responses:
        "201": {description: Created, x-data: {$ref: "#/components/schemas/S3Key"}}

  /api/v1/keys/{id}:
    parameters:
      - {name: id, in: path, required: true, description: Access key, schema: {type: string}}
    patch:
      operationId: changeS3Key
      summary: Disable or enable an S3 key
      tags: [access]
      x-permission: admin
      requestBody:
        required: true
        content:
          application/json: {schema: {$ref: "#/components/schemas/S3KeyChange"}}
      responses:
        "200": {description: Success, x-data: {$ref: "#/components/schemas/S3Key"}}
    delete:
      operationId: removeS3Key
      summary: Revoke an S3 key and its presigned URLs; all nodes reject them within two seconds
      description: Also revokes a single temporary key. Those are not stored, so only its form is checked.
      tags: [access]
      x-permission: admin
      responses:
        "200": {description: Success, x-data: {$ref: "#/components/schemas/RemovedS3Key"}}

  /api/v1/keys/{id}/temporary-keys:
    parameters:
      - {name: id, in: path, required: true, description: Access key, schema: {type: string}}
    delete:
      operationId: revokeTemporaryKeysOfS3Key
      summary: Revoke all temporary keys that an S3 key has obtained
      description: The key itself keeps working.
      tags: [access]
      x-permission: admin
      responses:
        "200": {description: Success, x-data: {$ref: "#/components/schemas/TemporaryKeyRevocation"}}

  /api/v1/keys/{id}/grants:
    parameters:
      - {name: id, in: path, required: true, description: Access key, schema: {type: string}}
    put:
      operationId: setS3KeyGrants
      summary: Replace the grants of an S3 key
      tags: [access]
      x-permission: admin
      requestBody:
        required: true
        content:
          application/json: {schema: {$ref: "#/components/schemas/GrantsChange"}}
      responses:
        "200": {description: Success, x-data: {$ref: "#/components/schemas/S3Key"}}

  /api/v1/session/keys:
    get:
      operationId: listOwnS3Keys
      summary: List the S3 keys of a user who has signed in with a password
      tags: [access]
      x-permission: authenticated
      responses:
        "200": {description: Success, x-data: {$ref: "#/components/schemas/S3Keys"}}
    post:
      operationId: createOwnS3Key
      summary: Create an S3 key that has the rights of the caller's policies
      description: Needs a sign-in with a password. A user can have 100 keys.
      tags: [access]
      x-permission: authenticated
      requestBody:
        content:
          application/json:
            schema:
              type: object
              properties:
                description: {type: string}
                policy: {type: string, description: "The JSON text of a policy that must also allow each request"}
                expires_in: {type: string, description: "A duration or never, which is the default"}
              additionalProperties: false
      responses:
        "201": {description: Created, x-data: {$ref: "#/components/schemas/S3Key"}}

  /api/v1/session/keys/{id}:
    parameters:
      - {name: id, in: path, required: true, description: Access key, schema: {type: string}}
    delete:
      operationId: removeOwnS3Key
      summary: Revoke an S3 key of a user who has signed in with a password
      tags: [access]
      x-permission: authenticated
      responses:
        "200": {description: Success, x-data: {$ref: "#/components/schemas/RemovedS3Key"}}

  /api/v1/s3-endpoint:
    get:
      operationId: getS3Endpoint
      summary: Get the URL, region and certificate that an S3 client needs
      description: >-
        The URL is derived from the host and port under which the caller has reached this API.
        Fails with 404 on a node that does not serve S3.
      tags: [access]
      x-permission: authenticated
      responses:
        "200": {description: Success, x-data: {$ref: "#/components/schemas/S3Endpoint"}}

  /api/v1/audit:
    get:
      operationId: listAuditEntries
      summary: List administrative changes and failed logins, newest first
      tags: [access]
      x-permission: admin
      parameters:
        - name: kind
          in: query
          description: Only entries of this kind
          schema: {type: string, enum: [changes, failed-logins]}
        - {name: user, in: query, description: Only this user's calls, schema: {type: string}}
        - name: search
          in: query
          description: Text in the action, target, outcome, credential or client, in any case. Beyond 50,000 entries, only whole names match
          schema: {type: string}
        - name: period
          in: query
          description: How far to look back, such as 24h
          schema: {type: string}
        - name: limit
          in: query
          description: Page size
          schema: {type: integer, minimum: 1, maximum: 1000, default: 100}
        - name: after
          in: query
          description: The next_after of the previous page
          schema: {type: integer, minimum: 0}
      responses:
        "200": {description: Success, x-data: {$ref: "#/components/schemas/AuditEntries"}}

components:
  schemas:
    Permissions:
      type: array
      items: {type: string, enum: ["monitoring:read", "monitoring:write", "metrics:write", admin]}

    Grants:
      type: object
      description: >-
        Access levels by bucket or tree name. A prefix such as team-* covers the names that start
        with it, * covers all, and .blocks is the block store. Each level includes the ones before it.
      additionalProperties: {type: string, enum: [read, write, owner]}

    GrantsChange:
      type: object
      properties:
        grants: {$ref: "#/components/schemas/Grants"}
      required: [grants]
      additionalProperties: false

    NewUser:
      type: object
      properties:
        name: {type: string, description: "Lower-case letters, digits and . _ @ -"}
        permissions: {$ref: "#/components/schemas/Permissions"}
        quota: {$ref: "#/components/schemas/UserQuotaChange"}
      required: [name]
      additionalProperties: false

    UserQuotaChange:
      type: object
      description: Limits on the buckets that the user has created. An absent limit is kept.
      properties:
        max_bytes:
          type: [integer, string]
          description: A positive number of bytes, a size such as 500GB, or "none" (the default).
        max_buckets:
          type: [integer, string]
          pattern: "^none$"
          description: A positive number, or "none". The default is 100.
      additionalProperties: false

    UserChange:
      type: object
      properties:
        disabled: {type: boolean, description: Whether all credentials of the user are refused}
        permissions: {$ref: "#/components/schemas/Permissions"}
        add_policies: {$ref: "#/components/schemas/Names"}
        remove_policies: {$ref: "#/components/schemas/Names"}
        add_groups: {$ref: "#/components/schemas/Names"}
        remove_groups: {$ref: "#/components/schemas/Names"}
        quota: {$ref: "#/components/schemas/UserQuotaChange"}
      additionalProperties: false

    User:
      type: object
      description: >-
        The built-in user admin has no quota and usage. An OpenID Connect identity has only these
        and its name.
      properties:
        name: {type: string}
        permissions: {$ref: "#/components/schemas/Permissions"}
        disabled: {type: boolean}
        groups: {$ref: "#/components/schemas/Names"}
        policies: {$ref: "#/components/schemas/Names"}
        has_password: {type: [boolean, "null"], description: Null if it was not looked up}
        declared: {type: boolean, description: "Whether this node's configuration declares the user"}
        declared_policies: {$ref: "#/components/schemas/Names"}
        obtained: {$ref: "#/components/schemas/ObtainedCredentials"}
        created_at: {type: string, format: date-time}
        quota:
          type: object
          properties:
            max_bytes: {type: [integer, "null"]}
            max_buckets: {type: [integer, "null"]}
          required: [max_bytes, max_buckets]
          additionalProperties: false
        usage:
          type: object
          description: The buckets that the user has created, and their size
          properties:
            bytes: {type: integer}
            buckets: {type: integer}
          required: [bytes, buckets]
          additionalProperties: false
      required: [name]
      additionalProperties: false

    Users:
      type: object
      properties:
        users: {type: array, items: {$ref: "#/components/schemas/User"}}
        external_users:
          type: array
          description: The OpenID Connect identities that have buckets or a quota
          items: {$ref: "#/components/schemas/User"}
      required: [users, external_users]
      additionalProperties: false

    NewToken:
      type: object
      description: A token without permissions, grants and a policy gets all permissions of its user.
      properties:
        user: {type: string, description: The default is admin}
        description: {type: string}
        permissions: {$ref: "#/components/schemas/Permissions"}
        grants: {$ref: "#/components/schemas/Grants"}
        policy: {type: string, description: "The JSON text of a policy that must also allow each request"}
        expires_in: {type: string, description: "A duration or never; the default is 90d"}
      additionalProperties: false

    Token:
      type: object
      properties:
        id: {type: string}
        token: {type: string, description: Present only when the token is created}
        policy: {type: string, description: "The JSON text of a policy that must also allow each request"}
        user: {type: string}
        description: {type: string}
        permissions: {$ref: "#/components/schemas/Permissions"}
        grants: {$ref: "#/components/schemas/Grants"}
        created_at: {type: string, format: date-time}
        expires_at: {type: [string, "null"], format: date-time}
        expired: {type: boolean}
        state: {$ref: "#/components/schemas/CredentialState"}
        user_policies: {$ref: "#/components/schemas/UserPolicies"}
        last_used_at: {type: [string, "null"], format: date-time, description: "In a list: when it was last accepted, to within a minute"}
        created_by: {type: string, description: "The credential or import that created it, in a list and if known"}
        obtained: {$ref: "#/components/schemas/ObtainedCredentials"}
      required: [id, user, description, permissions, grants, created_at, expires_at, expired]
      additionalProperties: false

    UserPolicies:
      type: array
      description: The access policies of the user and of the user's enabled groups, which apply besides the grants
      items: {type: string}

    CredentialState:
      type: string
      description: "In a list: active if the credential is accepted now, and otherwise why not"
      enum: [active, disabled, expired, user-disabled, unusable, fenced]

    Tokens:
      type: object
      properties:
        tokens: {type: array, items: {$ref: "#/components/schemas/Token"}}
      required: [tokens]
      additionalProperties: false

    NewS3Key:
      type: object
      description: A key has only the access that its grants and its user's policies give.
      properties:
        user: {type: string, description: The default is admin}
        description: {type: string}
        grants: {$ref: "#/components/schemas/Grants"}
        policy: {type: string, description: "The JSON text of a policy that must also allow each request"}
        access_key: {type: string, description: "3 to 128 letters, digits and . _ @ + ~ -; generated if absent"}
        secret_key: {type: string, description: "8 to 128 characters; generated if absent"}
        expires_in: {type: string, description: "A duration or never, which is the default"}
      additionalProperties: false

    S3KeyChange:
      type: object
      properties:
        disabled: {type: boolean}
      required: [disabled]
      additionalProperties: false

    S3Key:
      type: object
      properties:
        access_key: {type: string}
        secret_key: {type: string, description: Present only when the key is created}
        policy: {type: string, description: "The JSON text of a policy that must also allow each request"}
        disabled: {type: boolean}
        declared: {type: boolean, description: "Whether this node's configuration declares the key"}
        user: {type: string}
        description: {type: string}
        grants: {$ref: "#/components/schemas/Grants"}
        created_at: {type: string, format: date-time}
        expires_at: {type: [string, "null"], format: date-time}
        expired: {type: boolean}
        state: {$ref: "#/components/schemas/CredentialState"}
        user_policies: {$ref: "#/components/schemas/UserPolicies"}
        last_used_at: {type: [string, "null"], format: date-time, description: "In a list: when it was last accepted, to within a minute"}
        created_by: {type: string, description: "The credential or import that created it, in a list and if known"}
        obtained: {$ref: "#/components/schemas/ObtainedCredentials"}
      required: [access_key, user, description, grants, created_at, expires_at, expired]
      additionalProperties: false

    ObtainedCredentials:
      type: array
      description: After a revocation, what was obtained with the credential or by the user, directly or not
      items:
        type: object
        properties:
          kind: {type: string, enum: [token, s3-key, password]}
          id: {type: string}
          user: {type: string}
          disabled: {type: boolean}
        required: [kind, id, user, disabled]
        additionalProperties: false

    RemovedS3Key:
      anyOf: [{$ref: "#/components/schemas/S3Key"}, {$ref: "#/components/schemas/TemporaryKeyRevocation"}]

    TemporaryKeyRevocation:
      type: object
      properties:
        revoked: {type: string, description: The user or access key that was named}
      required: [revoked]
      additionalProperties: false

    S3Keys:
      type: object
      properties:
        keys: {type: array, items: {$ref: "#/components/schemas/S3Key"}}
      required: [keys]
      additionalProperties: false

    S3Endpoint:
      type: object
      properties:
        url: {type: string}
        direct: {type: boolean, description: "False behind a proxy or port mapping, where the URL is a guess"}
        region: {type: string}
        certificate:
          type: [object, "null"]
          description: The certificate of the node; null without TLS
          properties:
            names: {type: array, items: {type: string}, description: The host names and addresses that it covers}
            self_signed: {type: boolean}
            issuer: {type: string, description: The issuer of the last certificate of its chain}
            root_pem:
              type: [string, "null"]
              description: The public certificate for clients to trust; null if the chain lacks its root
          required: [names, self_signed, issuer, root_pem]
      required: [url, direct, region, certificate]
      additionalProperties: false

    AuditEntry:
      type: object
      properties:
        time: {type: string, format: date-time}
        node: {type: string}
        user: {type: string}
        credential: {type: string, description: "A token id, access key, configured or loopback; empty if unknown"}
        protocol: {type: string}
        client: {type: string, description: "The caller's address; for failed logins also an IPv6 network, or others"}
        action: {type: string, description: "The operation id or a finer name such as disableUser, an S3 or STS action such as deleteBucket, or failedLogin"}
        target: {type: string, description: "For failed logins: reason, attempts, protocol and last time. A summary starts with calls="}
        outcome:
          type: [string, "null"]
          description: OK or an error code; null if the call has not ended or its node stopped
      required: [time, node, user, credential, protocol, client, action, target, outcome]
      additionalProperties: false

    AuditEntries:
      type: object
      properties:
        entries: {type: array, items: {$ref: "#/components/schemas/AuditEntry"}}
        next_after: {type: [integer, "null"]}
      required: [entries, next_after]
      additionalProperties: false
