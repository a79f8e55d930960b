tags:
  - {name: backup, description: Backup of the state that the origins cannot rebuild}

paths:
  /admin/backup:
    post:
      operationId: createBackup
      summary: Back up users, credentials, the audit log, alerts, origin credentials and history
      tags: [backup]
      x-permission: admin
      responses:
        "200":
          description: Success
          x-data:
            type: object
            properties:
              created_at: {type: string, format: date-time}
              tables: {$ref: "#/components/schemas/BackupTables"}
              content: {type: string, description: "The backup file, encrypted with the cluster key"}
              skipped_schemas:
                type: array
                description: Has `analytics` if the metrics history is unavailable or does not fit
                items: {type: string}
            required: [created_at, tables, content, skipped_schemas]
            additionalProperties: false

  /admin/restore:
    post:
      operationId: restoreBackup
      summary: Restore a backup in one transaction
      tags: [backup]
      x-permission: admin
      parameters:
        - name: dry_run
          in: query
          description: Verify the backup and roll the restore back
          schema: {type: boolean, default: false}
      requestBody:
        required: true
        description: The backup file, at most 16 MiB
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
            required: [created_at, tables, dry_run, skipped_schemas]
            additionalProperties: false

components:
  schemas:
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
