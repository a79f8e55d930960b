tags:
  - {name: backup, description: "Backup of settings, alerts and metrics, and the copy of the cluster key"}

paths:
  /admin/backup:
    post:
      operationId: createBackup
      summary: Back up users, credentials, policies, the audit log, alerts and history
      description: Returns the main part, or with a cursor the policies of further buckets.
      tags: [backup]
      x-permission: admin
      parameters:
        - name: cursor
          in: query
          description: The `next_cursor` of the previous part
          schema: {type: string}
      responses:
        "200":
          description: Success
          x-data:
            type: object
            properties:
              created_at: {type: string, format: date-time}
              tables: {$ref: "#/components/schemas/BackupTables"}
              content: {type: string, description: "A part of the backup file, encrypted with the cluster key"}
              skipped_schemas:
                type: array
                description: Has `analytics` if the metrics history is unavailable or does not fit
                items: {type: string}
              next_cursor: {type: [string, "null"], description: Set if more policies follow}
            required: [created_at, tables, content, skipped_schemas, next_cursor]
            additionalProperties: false

  /admin/backup/metrics:
    post:
      operationId: backUpMetrics
      summary: Back up a part of the metrics that users have written
      description: A complete backup file is these parts and those of `/admin/backup`, with the main part last.
      tags: [backup]
      x-permission: admin
      parameters:
        - name: cursor
          in: query
          description: The `next_cursor` of the previous part
          schema: {type: string}
      responses:
        "200":
          description: Success
          x-data:
            type: object
            properties:
              samples: {type: integer}
              content: {type: string, description: Encrypted with the cluster key; may be empty}
              next_cursor: {type: [string, "null"]}
            required: [samples, content, next_cursor]
            additionalProperties: false

  /admin/restore:
    post:
      operationId: restoreBackup
      summary: Restore one part of a backup
      tags: [backup]
      x-permission: admin
      x-risks: [wider-access, object-expiry, unreadable-data, writes-stop, lower-protection, weaker-class]
      parameters:
        - name: dry_run
          in: query
          description: List the differences and the risks to accept, and change nothing
          schema: {type: boolean, default: false}
        - name: disable_expiry
          in: query
          description: Restore the expiry rules that cover existing objects as disabled, and shorten no history
          schema: {type: boolean, default: false}
        - name: keep_restrictions
          in: query
          description: Skip what would widen access, even if that risk is accepted, and restore the rest
          schema: {type: boolean, default: false}
        - name: review
          in: query
          description: That of a dry run. The restore fails with 412 if it would widen access in any other way than that run has listed
          schema: {type: string, maxLength: 64}
      requestBody:
        required: true
        description: Two lines of a backup file, at most 16 MiB
        content:
          application/octet-stream: {schema: {type: string, format: binary}}
      responses:
        "200":
          description: Success
          x-data:
            type: object
            properties:
              created_at: {type: string, format: date-time}
              tables: {$ref: "#/components/schemas/BackupTables"}
              dry_run: {type: boolean}
              skipped_schemas:
                type: array
                description: Schemas in the backup whose feature is not deployed or not available
                items: {type: string}
              differences:
                type: array
                items: {$ref: "#/components/schemas/BackupDifference"}
              refusals:
                type: array
                description: The risks that a restore must still accept; only a dry run has any
                items:
                  type: object
                  properties:
                    risk: {type: string}
                    consequence: {type: string}
                  required: [risk, consequence]
                  additionalProperties: false
              review: {type: string, description: A digest of the differences that widen access}
              page:
                type: [object, "null"]
                description: The bucket names that this part covers. The main part's `first` is empty, and each `next` is the `first` of another part
                properties:
                  first: {type: string}
                  next: {type: [string, "null"]}
                additionalProperties: false
              changed_policies:
                type: array
                description: Policies that the restore changes, such as `scan` or `retention/photos`
                items: {type: string}
              warnings:
                type: array
                description: Where the restore deviates from the backup, so that no objects are deleted
                items: {type: string}
            required: [created_at, tables, dry_run, skipped_schemas, changed_policies, differences, refusals, review]
            additionalProperties: false

  /admin/cluster-key:
    get:
      operationId: getClusterKey
      summary: Get the location of the cluster key and whether a copy is confirmed
      tags: [backup]
      x-permission: monitoring:read
      responses:
        "200": {description: Success, x-data: {$ref: "#/components/schemas/ClusterKeyState"}}

  /admin/cluster-key/confirm:
    post:
      operationId: confirmClusterKeyCopy
      summary: Confirm that a copy of the cluster key exists
      description: During a rotation, `key_id` must be that of the new key, which then replaces the old one.
      tags: [backup]
      x-permission: admin
      requestBody:
        content:
          application/json:
            schema:
              type: object
              properties:
                key_id: {type: string, description: "The id of the copy, which is then checked"}
              additionalProperties: false
      responses:
        "200": {description: Success, x-data: {$ref: "#/components/schemas/ClusterKeyState"}}

  /admin/cluster-key/rotate:
    post:
      operationId: rotateClusterKey
      summary: Create a new cluster key
      description: >-
        The key is written to a file on every node and never returned. The old key stays valid until
        a copy of the new one is confirmed. Repeating the call returns the same pending key.
      tags: [backup]
      x-permission: admin
      responses:
        "200": {description: Success, x-data: {$ref: "#/components/schemas/ClusterKeyState"}}

  /admin/cluster-key/retire:
    post:
      operationId: retireKeyGenerations
      summary: Rewrite the data of the old key generations, and then remove them
      description: >-
        Runs in the background. Sessions, share links and temporary keys from before the last rotation
        end at once, and backups from before it cannot be restored afterwards.
      tags: [backup]
      x-permission: admin
      responses:
        "200": {description: Success, x-data: {$ref: "#/components/schemas/ClusterKeyState"}}

components:
  schemas:
    ClusterKeyState:
      type: object
      properties:
        key_id: {type: string, description: Identifies the key without revealing it}
        node: {type: string}
        file: {type: string}
        copy_confirmed: {type: boolean}
        pending:
          type: [object, "null"]
          description: The new key, while a rotation waits for the confirmation of a copy
          properties:
            key_id: {type: string}
            file: {type: string}
          additionalProperties: false
        old_generations: {type: integer, description: Key generations that still protect older data}
        outdated_origins:
          type: array
          description: Origins that are not known to have the current keys
          items: {type: string}
        retirement:
          type: [object, "null"]
          description: Progress, while the old generations are being retired
          properties:
            remaining_segments: {type: integer}
            total_segments: {type: integer}
            waiting_for: {type: string}
          additionalProperties: false
      required: [key_id, node, file, copy_confirmed, pending, old_generations, outdated_origins, retirement]
      additionalProperties: false

    BackupDifference:
      type: object
      description: One way in which the store differs from the backup, and what the restore does about it
      properties:
        kind: {type: string, description: "Such as `user`, `s3-key` or `bucket-quota`"}
        name: {type: string, description: Empty for a global setting}
        state: {type: string, enum: [changed, missing, only-here]}
        detail: {type: string}
        action: {type: string, enum: [restore, remove, keep]}
        widens_access: {type: boolean}
        reason: {type: [string, "null"], description: Why the result is not the saved state}
      required: [kind, name, state, detail, action, widens_access, reason]
      additionalProperties: false

    BackupTables:
      type: array
      description: The number of rows that were backed up or restored
      items:
        type: object
        properties:
          table: {type: string}
          rows: {type: integer}
        required: [table, rows]
        additionalProperties: false
