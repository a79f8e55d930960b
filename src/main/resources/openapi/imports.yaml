tags:
  - {name: imports, description: Imports from other S3 servers}

paths:
  /api/v1/imports:
    get:
      operationId: listImports
      summary: List the imports, without their issues
      tags: [imports]
      x-permission: admin
      responses:
        "200":
          description: Success
          x-data:
            type: object
            properties:
              imports: {type: array, items: {$ref: "#/components/schemas/Import"}}
    post:
      operationId: startImport
      summary: Check a source and start importing its buckets
      tags: [imports]
      x-permission: admin
      requestBody:
        required: true
        content:
          application/json: {schema: {$ref: "#/components/schemas/NewImport"}}
      responses:
        "201": {description: Success, x-data: {$ref: "#/components/schemas/Import"}}

  /api/v1/import-sources/buckets:
    post:
      operationId: listSourceBuckets
      summary: List the buckets of another S3 server, without importing anything
      tags: [imports]
      x-permission: admin
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              description: The fields have the same meaning as in a new import.
              required: [endpoint, access_key, secret_key]
              properties:
                endpoint: {type: string, maxLength: 512}
                region: {type: string, maxLength: 64}
                path_style: {type: boolean}
                ca_certificates: {type: string, maxLength: 65536}
                access_key: {type: string, minLength: 1, maxLength: 256}
                secret_key: {type: string, minLength: 1, maxLength: 1024}
                session_token: {type: string, minLength: 1, maxLength: 8192}
              additionalProperties: false
      responses:
        "200":
          description: Success
          x-data:
            type: object
            properties:
              buckets: {type: array, items: {type: string}}
            required: [buckets]

  /api/v1/imports/{id}:
    parameters:
      - {name: id, in: path, required: true, description: Import id, schema: {type: string}}
    get:
      operationId: getImport
      summary: Get an import with its current or latest pass
      tags: [imports]
      x-permission: admin
      responses:
        "200": {description: Success, x-data: {$ref: "#/components/schemas/Import"}}
    patch:
      operationId: changeImport
      summary: Change the bandwidth limit, the interval or the credentials
      tags: [imports]
      x-permission: admin
      requestBody:
        required: true
        content:
          application/json: {schema: {$ref: "#/components/schemas/ImportChange"}}
      responses:
        "200": {description: Success, x-data: {$ref: "#/components/schemas/Import"}}
    delete:
      operationId: removeImport
      summary: Forget an import that has ended; its buckets remain, and their lifecycle rules apply
      tags: [imports]
      x-risks: [incomplete-copy]
      x-permission: admin
      responses:
        "200": {description: Success, x-data: {$ref: "#/components/schemas/Import"}}

  /api/v1/imports/{id}/actions:
    parameters:
      - {name: id, in: path, required: true, description: Import id, schema: {type: string}}
    post:
      operationId: controlImport
      summary: Pause, resume, cancel, catch up, verify or finish an import
      tags: [imports]
      x-risks: [hidden-objects, running-uploads, incomplete-copy, wider-access, writes-stop]
      x-permission: admin
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              required: [action]
              properties:
                action:
                  type: string
                  enum: [pause, resume, cancel, sync, verify, finish, quick-finish, force-finish]
                  description: >-
                    finish catches up and verifies first; quick-finish does so without reading the
                    copies back; force-finish only catches up, and ends at once if the source is
                    unreachable
                confirm_deletions:
                  type: string
                  pattern: "^[A-Za-z0-9][A-Za-z0-9._-]{0,254}(:[0-9]{1,15})?$"
                  description: >-
                    With sync, carries out held deletions. It is BUCKET:VERSIONS, as in held_buckets.
                    If over a tenth more are gone by then, all stay held
                keep_copies:
                  type: string
                  pattern: "^[A-Za-z0-9][A-Za-z0-9._-]{0,254}$"
                  description: With sync, the bucket whose held versions are kept for good
      responses:
        "200": {description: Success, x-data: {$ref: "#/components/schemas/Import"}}

components:
  schemas:
    NewImport:
      type: object
      required: [endpoint, access_key, secret_key]
      properties:
        endpoint: {type: string, maxLength: 512, description: "Scheme, host and port of the source"}
        region: {type: string, maxLength: 64, description: The first signing region to try}
        path_style: {type: boolean, description: False to put the bucket in the host name}
        ca_certificates: {type: string, maxLength: 65536, description: In PEM format}
        buckets:
          type: array
          maxItems: 1000
          description: All buckets if omitted
          items: {type: string, pattern: "^[A-Za-z0-9][A-Za-z0-9._-]{0,254}$"}
        merge: {type: boolean, description: Allows importing into buckets that exist here}
        users: {type: boolean, description: "Also imports MinIO's users, groups, keys and policies"}
        prefix: {type: string, maxLength: 1024, description: Only the keys that start with this}
        move:
          type: boolean
          description: >-
            Deletes each version at the source once it is safe here: old versions at once, and current
            ones during the finish. Needs a confirmed copy of the cluster key
        dry_run: {type: boolean, description: Only counts and reports}
        access_key: {type: string, minLength: 1, maxLength: 256}
        secret_key: {type: string, minLength: 1, maxLength: 1024, description: Stored encrypted and never returned}
        session_token: {type: string, minLength: 1, maxLength: 8192}
        bytes_per_second:
          description: The limit on downloads from the source, such as 50MB; 0 for none
          type: [integer, string]
        interval:
          type: string
          description: The pause before each automatic catch-up pass, such as 10m, or off
    ImportChange:
      type: object
      properties:
        hidden_keys:
          type: array
          maxItems: 2000
          description: >-
            BUCKET/KEY of objects that MinIO serves but does not list. The next pass copies them, and
            later ones follow them even if this list is replaced.
          items: {type: string, maxLength: 1100, pattern: "^[^/\\x00]+/[^\\x00]+$"}
        hidden_search:
          type: object
          description: How hidden_keys were found. Without it, they are the whole result of a search just now
          properties:
            drives:
              type: array
              maxItems: 1000
              description: The directories that were searched
              items: {type: string, maxLength: 4096, pattern: "^[^\\x00]+$"}
            age_millis: {type: integer, minimum: 0, maximum: 31536000000, description: How long ago the search began}
            partial: {type: boolean, description: "More names follow, or some drives were not searched"}
            versions:
              type: array
              maxItems: 2000
              description: The version ids of some of the names, oldest first
              items:
                type: object
                required: [name, ids]
                properties:
                  name: {type: string, maxLength: 1100, pattern: "^[^/\\x00]+/[^\\x00]+$"}
                  ids: {type: array, maxItems: 5000, items: {type: string, pattern: "^[A-Za-z0-9-]{1,64}$"}}
        access_key: {type: string, minLength: 1, maxLength: 256}
        secret_key: {type: string, minLength: 1, maxLength: 1024, description: Stored encrypted and never returned}
        session_token: {type: string, minLength: 1, maxLength: 8192}
        bytes_per_second:
          description: The limit on downloads from the source, such as 50MB; 0 for none
          type: [integer, string]
        interval:
          type: string
          description: The pause before each automatic catch-up pass, such as 10m, or off
    Import:
      type: object
      properties:
        id: {type: string}
        endpoint: {type: string}
        region: {type: string}
        path_style: {type: boolean}
        ca_certificates: {type: [string, "null"]}
        buckets: {type: array, items: {type: string}, description: Empty for all buckets}
        merge: {type: boolean}
        users: {type: boolean}
        prefix: {type: string}
        move: {type: boolean}
        bytes_per_second: {type: integer}
        interval: {type: string}
        searched_drives: {type: array, items: {type: string}, description: Where hidden objects were last looked for}
        state: {type: string, enum: [running, paused, idle, failed, finished, cancelled]}
        steps:
          type: array
          description: The current step and those that follow
          items: {type: string, enum: [dry-run, copy, compare, verify, finish]}
        reason: {type: [string, "null"], description: Why it has failed or is waiting}
        failed_attempts: {type: integer, description: Interruptions in a row without progress}
        created_at: {type: string, format: date-time}
        lag_seconds:
          type: [integer, "null"]
          description: The time since the start of the last copy pass without errors
        progress:
          type: [object, "null"]
          description: Of the running pass, once the source's total is known
          properties:
            fraction: {type: number, description: "From 0 to 1, by bytes and versions"}
            bytes_per_second: {type: integer}
            eta_seconds: {type: [integer, "null"]}
        pass:
          type: [object, "null"]
          description: The current or latest pass
          properties:
            number: {type: integer}
            kind: {type: string, enum: [dry-run, copy, compare, verify]}
            started_at: {type: string, format: date-time}
            ended_at: {type: [string, "null"], format: date-time}
            buckets_done: {type: integer}
            buckets_total: {type: integer}
            bucket: {type: [string, "null"], description: The bucket in progress}
            versions: {type: integer, description: Versions and delete markers examined}
            bytes: {type: integer}
            total_versions: {type: [integer, "null"], description: "At the source, as last counted"}
            total_bytes: {type: [integer, "null"]}
            space:
              type: [object, "null"]
              description: What the copies of a dry run would take on the origins, with parity
              properties:
                layout: {type: string}
                free_bytes: {type: [integer, "null"], description: Null if there is no known limit}
                buckets:
                  type: array
                  items:
                    type: object
                    properties:
                      bucket: {type: string}
                      bytes: {type: integer}
                      disk_bytes: {type: integer}
            copied: {type: integer}
            copied_bytes: {type: integer}
            freed: {type: integer, description: Versions that all passes of a move have deleted at the source}
            freed_bytes: {type: integer}
            plan:
              type: [object, "null"]
              description: The result of a move's dry run. Space is counted on the disks, with parity
              properties:
                fits: {type: boolean}
                peak_bytes: {type: integer, description: The room that the move needs}
                room_bytes: {type: [integer, "null"], description: "Free now, without the reserve. Null if there is no known limit"}
                reserve_bytes: {type: integer, description: What stays free for a MinIO on the same disks}
                bytes_per_second: {type: integer, description: The rate that the times assume}
                seconds: {type: integer}
                buckets:
                  type: array
                  items:
                    type: object
                    properties:
                      bucket: {type: string}
                      old_bytes: {type: integer}
                      current_bytes: {type: integer}
                      locked_bytes: {type: integer, description: What stays at the source too}
                      unavailable_seconds: {type: integer, description: The time that the finish takes for it}
            updated: {type: integer, description: Versions whose tags or lock were changed}
            deleted: {type: integer}
            left_out_users:
              type: [object, "null"]
              description: The users and keys that are not here as at the source. Null unless they were to be imported and were read
              properties:
                count: {type: integer}
                names: {type: array, items: {type: string}, description: The first of them}
            deletions:
              type: array
              description: >-
                What this pass and earlier ones have deleted because the source no longer had it. A
                bucket is listed for seven days after its last deletion
              items:
                type: object
                properties:
                  bucket: {type: string}
                  versions: {type: integer}
                  since: {type: string, format: date-time, description: The time to restore to}
                required: [bucket, versions, since]
                additionalProperties: false
            held_buckets:
              type: object
              description: The number of versions that wait for a decision, by bucket
              additionalProperties: {type: integer}
            errors: {type: integer}
            notes: {type: integer}
            issues:
              type: array
              description: The first 500 errors and notes; the node's log has all of them
              items: {$ref: "#/components/schemas/ImportIssue"}
    ImportIssue:
      type: object
      properties:
        code:
          type: string
          enum:
            [customer-key, unreadable, corrupt, refused, conflict, different, changed, new-etag,
             setting, rights, hidden, locked, no-space]
        error: {type: boolean, description: False for a note}
        bucket: {type: string, description: Empty if the issue concerns no bucket}
        key: {type: [string, "null"]}
        version_id: {type: [string, "null"]}
        message: {type: string}
