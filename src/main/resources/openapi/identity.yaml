paths:
  /api/v1/groups:
    get:
      operationId: listGroups
      summary: List groups
      tags: [access]
      x-permission: admin
      responses:
        "200": {description: Success, x-data: {$ref: "#/components/schemas/Groups"}}
    post:
      operationId: createGroup
      summary: Create a group
      tags: [access]
      x-permission: admin
      requestBody:
        required: true
        content:
          application/json: {schema: {$ref: "#/components/schemas/NewGroup"}}
      responses:
        "201": {description: Created, x-data: {$ref: "#/components/schemas/Group"}}

  /api/v1/groups/{name}:
    parameters:
      - {name: name, in: path, required: true, description: Group name, schema: {type: string}}
    patch:
      operationId: changeGroup
      summary: Change the members, policies, permissions or state of a group
      tags: [access]
      x-permission: admin
      requestBody:
        required: true
        content:
          application/json: {schema: {$ref: "#/components/schemas/GroupChange"}}
      responses:
        "200": {description: Success, x-data: {$ref: "#/components/schemas/Group"}}
    delete:
      operationId: removeGroup
      summary: Remove a group; its members lose its policies and permissions
      x-risks: [wider-access]
      tags: [access]
      x-permission: admin
      responses:
        "200": {description: Success, x-data: {$ref: "#/components/schemas/Group"}}

  /api/v1/access-policies:
    get:
      operationId: listAccessPolicies
      summary: List the policies for users and groups, without their documents
      tags: [access]
      x-permission: admin
      responses:
        "200": {description: Success, x-data: {$ref: "#/components/schemas/AccessPolicies"}}

  /api/v1/access-policies/{name}:
    parameters:
      - {name: name, in: path, required: true, description: Policy name, schema: {type: string}}
    get:
      operationId: getAccessPolicy
      summary: Get an access policy
      tags: [access]
      x-permission: admin
      responses:
        "200": {description: Success, x-data: {$ref: "#/components/schemas/AccessPolicy"}}
    put:
      operationId: putAccessPolicy
      summary: Create or replace an access policy; all nodes apply it within two seconds
      tags: [access]
      x-permission: admin
      requestBody:
        required: true
        content:
          application/json: {schema: {$ref: "#/components/schemas/AccessPolicyDocument"}}
      responses:
        "200": {description: Success, x-data: {$ref: "#/components/schemas/AccessPolicy"}}
    delete:
      operationId: removeAccessPolicy
      summary: Remove an access policy
      description: A policy that is built in or attached is refused with 409.
      tags: [access]
      x-permission: admin
      responses:
        "200": {description: Success, x-data: {$ref: "#/components/schemas/AccessPolicy"}}

  /api/v1/iam/import:
    post:
      operationId: importIam
      summary: Import the users, groups, keys and policies of MinIO
      description: Adds what is missing, and changes nothing that exists. Can be repeated.
      tags: [access]
      x-permission: admin
      parameters:
        - name: dry_run
          in: query
          description: Only report what would be imported
          schema: {type: boolean, default: false}
        - name: root_user
          in: query
          description: MinIO's root user, whose service accounts become keys of admin
          schema: {type: string}
      requestBody:
        required: true
        description: The archive of mc admin cluster iam export, at most 4 MiB
        content:
          application/octet-stream: {schema: {type: string, format: binary}}
      responses:
        "200": {description: Success, x-data: {$ref: "#/components/schemas/IamImportReport"}}

components:
  schemas:
    IamImportReport:
      type: object
      properties:
        dry_run: {type: boolean}
        outcomes:
          type: object
          description: The number of items by outcome
          additionalProperties: {type: integer}
        items:
          type: array
          items:
            type: object
            properties:
              kind: {type: string, enum: [policy, group, user, key, mapping]}
              name: {type: string, description: As in the archive}
              outcome: {type: string, enum: [created, unchanged, skipped]}
              notes:
                type: array
                description: Why it was skipped, or how it differs from the original
                items: {type: string}
            required: [kind, name, outcome, notes]
            additionalProperties: false
      required: [dry_run, outcomes, items]
      additionalProperties: false

    Names:
      type: array
      maxItems: 1000
      items: {type: string}

    NewGroup:
      type: object
      properties:
        name: {type: string, description: "Letters, digits and . _ @ + = -"}
        permissions: {$ref: "#/components/schemas/Permissions"}
        policies: {$ref: "#/components/schemas/Names"}
        members: {$ref: "#/components/schemas/Names"}
      required: [name]
      additionalProperties: false

    GroupChange:
      type: object
      properties:
        disabled: {type: boolean, description: Whether its policies and permissions are ignored}
        permissions: {$ref: "#/components/schemas/Permissions"}
        add_policies: {$ref: "#/components/schemas/Names"}
        remove_policies: {$ref: "#/components/schemas/Names"}
        add_members: {$ref: "#/components/schemas/Names"}
        remove_members: {$ref: "#/components/schemas/Names"}
      additionalProperties: false

    Group:
      type: object
      properties:
        name: {type: string}
        disabled: {type: boolean}
        permissions: {$ref: "#/components/schemas/Permissions"}
        policies: {$ref: "#/components/schemas/Names"}
        members: {type: array, items: {type: string}}
      required: [name, disabled, permissions, policies, members]
      additionalProperties: false

    Groups:
      type: object
      properties:
        groups: {type: array, items: {$ref: "#/components/schemas/Group"}}
      required: [groups]
      additionalProperties: false

    AccessPolicyDocument:
      type: object
      properties:
        document: {type: string, description: The JSON text of an IAM-style policy}
      required: [document]
      additionalProperties: false

    AccessPolicy:
      type: object
      properties:
        name: {type: string}
        document: {type: string, description: Absent in a list}
        built_in: {type: boolean}
        users: {type: array, items: {type: string}}
        groups: {type: array, items: {type: string}}
      required: [name, built_in, users, groups]
      additionalProperties: false

    AccessPolicies:
      type: object
      properties:
        policies: {type: array, items: {$ref: "#/components/schemas/AccessPolicy"}}
      required: [policies]
      additionalProperties: false
