tags:
  - {name: origins, description: Storage backends}

paths:
  /api/v1/origins:
    get:
      operationId: listOrigins
      summary: List origins
      tags: [origins]
      x-permission: monitoring:read
      responses:
        "200": {description: Success, x-data: {$ref: "#/components/schemas/Origins"}}
    post:
      operationId: createOrigin
      summary: Test and add an origin
      tags: [origins]
      x-permission: admin
      x-risks: [expiring-origin, no-flush, unmounted-disk, inside-minio-drive]
      requestBody:
        required: true
        content:
          application/json: {schema: {$ref: "#/components/schemas/CreateOriginRequest"}}
      responses:
        "201": {description: Success, x-data: {$ref: "#/components/schemas/OriginView"}}

  /api/v1/origins/{id}:
    parameters:
      - {name: id, in: path, required: true, description: Origin id, schema: {type: string}}
    get:
      operationId: getOrigin
      summary: Get an origin
      tags: [origins]
      x-permission: monitoring:read
      responses:
        "200": {description: Success, x-data: {$ref: "#/components/schemas/OriginView"}}
    patch:
      operationId: updateOrigin
      summary: Update an origin
      tags: [origins]
      x-permission: admin
      x-risks: [unreadable-data, writes-stop, expiring-origin, no-flush, inside-minio-drive]
      requestBody:
        required: true
        content:
          application/json: {schema: {$ref: "#/components/schemas/OriginChange"}}
      responses:
        "200": {description: Success, x-data: {$ref: "#/components/schemas/OriginView"}}
    delete:
      operationId: removeOrigin
      summary: Remove a drained origin; its id cannot be reused
      tags: [origins]
      x-permission: admin
      x-risks: [data-loss, unreadable-data, writes-stop, lower-protection]
      parameters:
        - name: force
          in: query
          description: Remove the origin even if it stores shards, which are then lost
          schema: {type: boolean, default: false}
      responses:
        "200": {description: Success, x-data: {$ref: "#/components/schemas/OriginRemoved"}}

  /api/v1/origins/{id}/check:
    parameters:
      - {name: id, in: path, required: true, description: Origin id, schema: {type: string}}
    post:
      operationId: checkOrigin
      summary: Probe an origin now
      tags: [origins]
      x-permission: admin
      responses:
        "200": {description: Success, x-data: {$ref: "#/components/schemas/Origin"}}

  /api/v1/origins/{id}/replace:
    parameters:
      - {name: id, in: path, required: true, description: Origin id, schema: {type: string}}
    post:
      operationId: replaceOrigin
      summary: Initialize a blank origin; its previous shards count as missing
      tags: [origins]
      x-permission: admin
      x-risks: [data-loss, unmounted-disk, expiring-origin, no-flush]
      responses:
        "200": {description: Success, x-data: {$ref: "#/components/schemas/Origin"}}

  /api/v1/origins/{id}/leave-safe-mode:
    parameters:
      - {name: id, in: path, required: true, description: Origin id, schema: {type: string}}
    post:
      operationId: leaveSafeMode
      summary: Force an origin out of safe mode
      tags: [origins]
      x-permission: admin
      responses:
        "200": {description: Success, x-data: {$ref: "#/components/schemas/Origin"}}

  /api/v1/origins/{id}/mark-lost:
    parameters:
      - {name: id, in: path, required: true, description: Origin id, schema: {type: string}}
    post:
      operationId: markOriginLost
      summary: Mark an unreachable origin as lost and rebuild its shards elsewhere immediately
      tags: [origins]
      x-permission: admin
      responses:
        "200": {description: Success, x-data: {$ref: "#/components/schemas/OutageReport"}}

  /api/v1/origins/{id}/unmark-lost:
    parameters:
      - {name: id, in: path, required: true, description: Origin id, schema: {type: string}}
    post:
      operationId: unmarkOriginLost
      summary: Revert mark-lost
      tags: [origins]
      x-permission: admin
      responses:
        "200": {description: Success, x-data: {$ref: "#/components/schemas/OutageReport"}}

  /api/v1/outages:
    get:
      operationId: listOutages
      summary: List origin outages and anything blocking the rebuild
      tags: [origins]
      x-permission: monitoring:read
      responses:
        "200": {description: Success, x-data: {$ref: "#/components/schemas/OutageReport"}}

  /api/v1/origins/{id}/stats:
    parameters:
      - {name: id, in: path, required: true, description: Origin id, schema: {type: string}}
    get:
      operationId: getOriginStats
      summary: Get an origin's I/O and usage statistics
      tags: [origins]
      x-permission: monitoring:read
      responses:
        "200": {description: Success, x-data: {$ref: "#/components/schemas/OriginStats"}}

  /api/v1/origins/{id}/drain:
    parameters:
      - {name: id, in: path, required: true, description: Origin id, schema: {type: string}}
    get:
      operationId: getDrain
      summary: Get drain progress
      tags: [origins]
      x-permission: monitoring:read
      responses:
        "200": {description: Success, x-data: {$ref: "#/components/schemas/Drain"}}
    post:
      operationId: drainOrigin
      summary: Start, pause, resume or cancel moving all data off an origin
      tags: [origins]
      x-permission: admin
      x-risks: [writes-stop]
      requestBody:
        content:
          application/json: {schema: {$ref: "#/components/schemas/DrainRequest"}}
      responses:
        "200": {description: Success, x-data: {$ref: "#/components/schemas/Drain"}}

  /api/v1/origins/{id}/rebalance:
    parameters:
      - {name: id, in: path, required: true, description: Origin id, schema: {type: string}}
    post:
      operationId: rebalanceOrigin
      summary: Rebalance one origin
      tags: [origins]
      x-permission: admin
      requestBody:
        content:
          application/json: {schema: {$ref: "#/components/schemas/RebalanceRequest"}}
      responses:
        "200": {description: Success, x-data: {$ref: "#/components/schemas/Rebalance"}}

  /api/v1/origins/{id}/health:
    parameters:
      - {name: id, in: path, required: true, description: Origin id, schema: {type: string}}
    get:
      operationId: getOriginHealth
      summary: Get an origin's health details
      tags: [origins]
      x-permission: monitoring:read
      responses:
        "200": {description: Success, x-data: {$ref: "#/components/schemas/OriginHealth"}}
    post:
      operationId: overrideOriginHealth
      summary: Temporarily override an origin's health
      tags: [origins]
      x-permission: admin
      x-risks: [unreadable-data, writes-stop]
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              properties:
                state:
                  type: string
                  enum: [healthy, unhealthy, measured]
                  description: The health to report, or measured to clear the override
                until: {type: string, format: date-time}
                for:
                  $ref: "#/components/schemas/Duration"
                  description: Duration such as 10m; alternative to until
              required: [state]
              additionalProperties: false
      responses:
        "200": {description: Success, x-data: {$ref: "#/components/schemas/OriginHealth"}}

components:
  schemas:
    Origin:
      type: object
      properties:
        role:
          type: string
          enum: [shards, files]
          description: Whether the origin stores shards or the plain files of trees
        id: {type: string}
        kind:
          type: [string, "null"]
          enum: [local, nfs, smb, s3, sftp, null]
          description: Null for a source of a tree that is not in the configuration.
        path: {type: string}
        domain: {type: string}
        priority: {type: integer}
        health: {type: string, enum: [healthy, degraded, unhealthy, unknown]}
        marker: {type: string, enum: [ours, new, blank, foreign, unreadable, key-mismatch, other-format]}
        incarnation: {type: [string, "null"]}
        writable: {type: boolean}
        device:
          type: [string, "null"]
          description: The disk that stores a local shard origin, if known.
        storage_class: {type: string, description: Means nothing for an origin of existing files}
        hardware:
          type: [string, "null"]
          description: >-
            The disks, server or bucket on which the origin was last seen, separated by commas.
            Origins that have one in common are one failure domain.
        node:
          type: [string, "null"]
          description: The node that hosts the origin.
        zone:
          type: [string, "null"]
          description: The zone label of that node.
        total_bytes:
          type: [integer, "null"]
          description: Null if the origin does not report its capacity.
        free_bytes:
          type: [integer, "null"]
          description: Null if the origin does not report its capacity.
        free_inodes: {type: integer}
        latency_p50_ms: {type: number}
        latency_p99_ms: {type: number}
        consecutive_failures: {type: integer}
        last_check: {type: string, format: date-time}
        reason: {type: [string, "null"]}
        encrypted: {type: boolean, description: Whether its content is unreadable without the cluster key}
        safe_mode_reason:
          type: [string, "null"]
          description: >-
            Why the origin is in safe mode, which blocks writes and deletes; otherwise null
        flags:
          type: array
          items:
            type: string
            enum: [hung, full, read-only, misconfigured, draining, disabled, device-failing, budget-exhausted, stalled,
                   keys-outdated, credential-refused, retention-conflict, cannot-flush]
          description: Conditions that restrict the origin's use, independent of its health
        traffic: {anyOf: [{$ref: "#/components/schemas/OriginTraffic"}, {type: "null"}]}
        drain: {$ref: "#/components/schemas/Drain"}
      required:
        [id, kind, path, domain, priority, health, marker, incarnation, writable, total_bytes,
         free_bytes, free_inodes, latency_p50_ms, latency_p99_ms, consecutive_failures, last_check,
         reason, safe_mode_reason, flags]
      additionalProperties: false

    OriginTraffic:
      type: object
      description: The traffic of a remote or limited origin in the current calendar month (UTC).
      required: [month, requests, downloaded_bytes, uploaded_bytes, background_requests,
        background_downloaded_bytes, budget_requests, budget_download_bytes]
      properties:
        month: {type: string}
        requests: {type: integer, description: HTTP requests for s3; otherwise reads and writes}
        downloaded_bytes: {type: integer}
        uploaded_bytes: {type: integer}
        background_requests: {type: integer, description: The estimated share of scans and repairs}
        background_downloaded_bytes: {type: integer}
        budget_requests: {type: integer, description: 0 for no limit}
        budget_download_bytes: {type: integer, description: 0 for no limit}
      additionalProperties: false

    Origins:
      type: object
      properties:
        origins: {type: array, items: {$ref: "#/components/schemas/Origin"}}
      required: [origins]
      additionalProperties: false

    OutageReport:
      type: object
      properties:
        origins:
          type: array
          items:
            type: object
            properties:
              id: {type: string}
              state: {type: string, enum: [down, out, lost, returning]}
              since: {type: string}
              rebuild_in_seconds:
                type: [integer, "null"]
                description: >-
                  How long until the origin is out and its shards are rebuilt elsewhere. Null unless
                  it is down, and if rebuild_after is never.
            required: [id, state, since, rebuild_in_seconds]
            additionalProperties: false
        blocked_by: {type: [string, "null"], enum: [NO_SPARE_DOMAIN, TOO_MANY_OUT, null]}
        segments_waiting: {type: integer}
        message: {type: [string, "null"]}
      required: [origins, blocked_by, segments_waiting, message]
      additionalProperties: false

    Drain:
      type: object
      properties:
        id: {type: string}
        state: {type: string, enum: [none, running, blocked, paused, drained]}
        summary: {type: string, description: 'The state in words, such as "Drained, safe to remove"'}
        started_at: {type: [string, "null"]}
        segments_left: {type: integer}
        bytes_left: {type: integer}
        moved: {type: integer}
        bytes_moved: {type: integer}
        eta_seconds: {type: [integer, "null"], description: The time left; only in a GET of the origin or its drain}
        blocked_reason:
          type: [string, "null"]
          description: Why the drain cannot finish, and the commands that resolve it
      required:
        [id, state, started_at, segments_left, bytes_left, moved, bytes_moved, blocked_reason]
      additionalProperties: false

    Rebalance:
      type: object
      properties:
        state: {type: string, enum: [none, running, paused, done]}
        origin: {type: [string, "null"]}
        started_at: {type: [string, "null"]}
        moved: {type: integer}
        bytes_moved: {type: integer}
        fill: {type: object, additionalProperties: {type: number}}
      required: [state, origin, started_at, moved, bytes_moved, fill]
      additionalProperties: false

    OriginView:
      type: object
      properties:
        role:
          type: string
          enum: [shards, files]
          description: Whether the origin stores shards or the plain files of trees
        id: {type: string}
        kind: {type: string, enum: [local, nfs, smb, s3, sftp]}
        path: {type: string}
        domain: {type: string}
        priority: {type: integer}
        health: {type: string, enum: [healthy, degraded, unhealthy, unknown]}
        marker: {type: string, enum: [ours, new, blank, foreign, unreadable, key-mismatch, other-format]}
        incarnation: {type: [string, "null"]}
        writable: {type: boolean}
        device:
          type: [string, "null"]
          description: The disk that stores a local shard origin, if known.
        storage_class: {type: string, description: Means nothing for an origin of existing files}
        hardware:
          type: [string, "null"]
          description: >-
            The disks, server or bucket on which the origin was last seen, separated by commas.
            Origins that have one in common are one failure domain.
        node:
          type: [string, "null"]
          description: The node that hosts the origin.
        zone:
          type: [string, "null"]
          description: The zone label of that node.
        total_bytes:
          type: [integer, "null"]
          description: Null if the origin does not report its capacity.
        free_bytes:
          type: [integer, "null"]
          description: Null if the origin does not report its capacity.
        free_inodes: {type: integer}
        latency_p50_ms: {type: number}
        latency_p99_ms: {type: number}
        consecutive_failures: {type: integer}
        last_check: {type: string, format: date-time}
        reason: {type: [string, "null"]}
        encrypted: {type: boolean, description: Whether its content is unreadable without the cluster key}
        safe_mode_reason:
          type: [string, "null"]
          description: >-
            Why the origin is in safe mode, which blocks writes and deletes; otherwise null
        flags:
          type: array
          items:
            type: string
            enum: [hung, full, read-only, misconfigured, draining, disabled, device-failing, budget-exhausted, stalled,
                   keys-outdated, credential-refused, retention-conflict, cannot-flush]
          description: Conditions that restrict the origin's use, independent of its health
        origin_type: {type: string, enum: [local, nfs, smb, s3, sftp]}
        settings: {type: object, additionalProperties: {type: string}}
        credentials:
          type: array
          items: {type: string}
          description: Names of the stored credentials; their values are never returned
        source: {type: string, enum: [file, runtime]}
        enabled: {type: boolean}
        capacity: {type: integer}
        used: {type: integer}
        cost_per_gb: {type: number}
        avg_latency_ms: {type: number}
        size_threshold: {type: [integer, "null"]}
        healthy: {type: boolean}
        read_enabled: {type: boolean}
        write_enabled: {type: boolean}
        reserve_bytes: {type: integer}
        weight: {type: number}
        remote: {type: boolean, description: Whether the origin is slow or metered; by default s3 and sftp are}
        bandwidth_limit: {type: integer, description: Bytes per second for scans and repairs; 0 for no limit}
        monthly_requests: {type: integer, description: 0 for no limit}
        monthly_download: {type: integer, description: Bytes; 0 for no limit}
        traffic: {anyOf: [{$ref: "#/components/schemas/OriginTraffic"}, {type: "null"}]}
        estimates: {anyOf: [{$ref: "#/components/schemas/Estimates"}, {type: "null"}]}
        drain: {anyOf: [{$ref: "#/components/schemas/Drain"}, {type: "null"}]}
        warning:
          type: [string, "null"]
          description: Only when the origin is added; the texts of the checks that are not `ok`
        checks:
          type: array
          description: Only when the origin is added; what a short check of its server found
          items:
            type: object
            properties:
              status: {type: string, enum: [ok, warning, unknown, problem]}
              text: {type: string}
            required: [status, text]
        note:
          type: string
          description: Only when the origin is added; what will be stored on it, and who can read that
      required:
        [id, kind, path, domain, priority, health, marker, incarnation, writable, total_bytes,
         free_bytes, free_inodes, latency_p50_ms, latency_p99_ms, consecutive_failures, last_check,
         reason, safe_mode_reason, flags, origin_type, settings, credentials, source, enabled,
         capacity, used, cost_per_gb, avg_latency_ms, size_threshold, healthy, read_enabled,
         write_enabled, reserve_bytes, weight, drain]
      additionalProperties: false

    OriginSetting:
      type: [string, integer, boolean]
      description: Text; a number or boolean, such as the bucket name 2026, is read as text

    OriginChange:
      type: object
      properties:
        host: {$ref: "#/components/schemas/OriginSetting"}
        share: {$ref: "#/components/schemas/OriginSetting"}
        user: {$ref: "#/components/schemas/OriginSetting"}
        path: {$ref: "#/components/schemas/OriginSetting"}
        bucket: {$ref: "#/components/schemas/OriginSetting"}
        region: {$ref: "#/components/schemas/OriginSetting"}
        endpoint: {type: string}
        prefix: {$ref: "#/components/schemas/OriginSetting"}
        ca_file: {type: string}
        checksums: {type: [string, boolean]}
        payloads: {type: [string, boolean]}
        known_hosts: {type: string}
        key_file: {type: string}
        mount_point: {type: string}
        encrypt_at_rest:
          type: [string, boolean]
          description: >-
            Whether everything on a shard origin is encrypted. By default, all but local disks are.
            It cannot be changed later
        watch:
          type: [string, boolean]
          description: >-
            Whether to detect external changes: true, false, or a polling interval such as 60s for
            backends without notifications
        workgroup: {$ref: "#/components/schemas/OriginSetting"}
        password_file: {type: string}
        password_env: {type: string}
        passphrase_file: {type: string}
        passphrase_env: {type: string}
        access_key_file: {type: string}
        access_key_env: {type: string}
        secret_key_file: {type: string}
        secret_key_env: {type: string}
        session_token_file: {type: string}
        session_token_env: {type: string}
        port: {type: integer, minimum: 1, maximum: 65535}
        encrypt: {type: boolean}
        acls: {type: boolean}
        path_style: {type: boolean}
        priority: {type: integer, minimum: 0}
        domain: {type: string}
        enabled: {type: boolean}
        read_enabled: {type: boolean}
        write_enabled: {type: boolean}
        reserve_bytes:
          type: [integer, string]
          description: A number of bytes, or a size such as 500GB or 64MiB.
          minimum: 0
        capacity:
          type: [integer, string]
          description: A number of bytes, or a size such as 500GB or 64MiB.
          minimum: 0
        cost_per_gb: {type: number, minimum: 0}
        size_threshold:
          type: [integer, string]
          description: A number of bytes, or a size such as 500GB or 64MiB.
          minimum: -1
        weight: {type: number, minimum: 0}
        remote: {type: boolean, description: Whether the origin is slow or metered; by default s3 and sftp are}
        bandwidth_limit:
          type: [integer, string]
          description: Bytes per second for scans and repairs, such as 5MB; 0 for no limit, -1 for the default.
          minimum: -1
        monthly_requests:
          type: integer
          description: Requests that scans and repairs may use; 0 for no limit, -1 for the default.
          minimum: -1
        monthly_download:
          type: [integer, string]
          description: Bytes that scans and repairs may read, such as 50GB; 0 for no limit, -1 for the default.
          minimum: -1
        credentials:
          type: object
          writeOnly: true
          properties:
            password: {type: string, writeOnly: true}
            passphrase: {type: string, writeOnly: true}
            access_key: {type: string, writeOnly: true}
            secret_key: {type: string, writeOnly: true}
            session_token: {type: string, writeOnly: true}
            private_key:
              type: string
              writeOnly: true
              description: In place of key_file, optionally followed by its certificate
            host_keys:
              type: string
              writeOnly: true
              description: >-
                In place of known_hosts. The error for an unknown or changed key has the details
                host_key_fingerprint and host_keys; to trust the key, send the latter here
            ca_certificates: {type: string, writeOnly: true, description: In place of ca_file}
          additionalProperties: false
          description: Write-only credentials
      additionalProperties: false

    CreateOriginRequest:
      type: object
      properties:
        role:
          type: string
          enum: [shards, files]
          description: >-
            Either shards (the default), or files to register existing files for trees;
            a file origin never stores shards
        host: {$ref: "#/components/schemas/OriginSetting"}
        share: {$ref: "#/components/schemas/OriginSetting"}
        user: {$ref: "#/components/schemas/OriginSetting"}
        path: {$ref: "#/components/schemas/OriginSetting"}
        bucket: {$ref: "#/components/schemas/OriginSetting"}
        region: {$ref: "#/components/schemas/OriginSetting"}
        endpoint: {type: string}
        prefix: {$ref: "#/components/schemas/OriginSetting"}
        ca_file: {type: string}
        checksums: {type: [string, boolean]}
        payloads: {type: [string, boolean]}
        known_hosts: {type: string}
        key_file: {type: string}
        mount_point: {type: string}
        encrypt_at_rest:
          type: [string, boolean]
          description: >-
            Whether everything on a shard origin is encrypted. By default, all but local disks are.
            It cannot be changed later
        watch:
          type: [string, boolean]
          description: >-
            Whether to detect external changes: true, false, or a polling interval such as 60s for
            backends without notifications
        workgroup: {$ref: "#/components/schemas/OriginSetting"}
        password_file: {type: string}
        password_env: {type: string}
        passphrase_file: {type: string}
        passphrase_env: {type: string}
        access_key_file: {type: string}
        access_key_env: {type: string}
        secret_key_file: {type: string}
        secret_key_env: {type: string}
        session_token_file: {type: string}
        session_token_env: {type: string}
        port: {type: integer, minimum: 1, maximum: 65535}
        encrypt: {type: boolean}
        acls: {type: boolean}
        path_style: {type: boolean}
        priority: {type: integer, minimum: 0}
        domain: {type: string}
        storage_class: {type: string, description: "The storage class that it joins, so that it takes no other data"}
        node:
          type: string
          description: The node that has the disk; by default the node that receives the request.
        enabled: {type: boolean}
        read_enabled: {type: boolean}
        write_enabled: {type: boolean}
        reserve_bytes:
          type: [integer, string]
          description: A number of bytes, or a size such as 500GB or 64MiB.
          minimum: 0
        capacity:
          type: [integer, string]
          description: A number of bytes, or a size such as 500GB or 64MiB.
          minimum: 0
        cost_per_gb: {type: number, minimum: 0}
        size_threshold:
          type: [integer, string]
          description: A number of bytes, or a size such as 500GB or 64MiB.
          minimum: -1
        weight: {type: number, minimum: 0}
        remote: {type: boolean, description: Whether the origin is slow or metered; by default s3 and sftp are}
        bandwidth_limit:
          type: [integer, string]
          description: Bytes per second for scans and repairs, such as 5MB; 0 for no limit, -1 for the default.
          minimum: -1
        monthly_requests:
          type: integer
          description: Requests that scans and repairs may use; 0 for no limit, -1 for the default.
          minimum: -1
        monthly_download:
          type: [integer, string]
          description: Bytes that scans and repairs may read, such as 50GB; 0 for no limit, -1 for the default.
          minimum: -1
        credentials:
          type: object
          writeOnly: true
          properties:
            password: {type: string, writeOnly: true}
            passphrase: {type: string, writeOnly: true}
            access_key: {type: string, writeOnly: true}
            secret_key: {type: string, writeOnly: true}
            session_token: {type: string, writeOnly: true}
            private_key:
              type: string
              writeOnly: true
              description: In place of key_file, optionally followed by its certificate
            host_keys:
              type: string
              writeOnly: true
              description: >-
                In place of known_hosts. The error for an unknown or changed key has the details
                host_key_fingerprint and host_keys; to trust the key, send the latter here
            ca_certificates: {type: string, writeOnly: true, description: In place of ca_file}
          additionalProperties: false
          description: Write-only credentials
        id: {type: string, minLength: 1}
        origin_type: {type: string, enum: [local, nfs, smb, s3, sftp]}
        kind: {type: string, enum: [local, nfs, smb, s3, sftp]}
      required: [id]
      additionalProperties: false

    OriginRemoved:
      type: object
      properties:
        id: {type: string}
        removed: {type: boolean}
        segments_lost:
          type: integer
          description: The segments that lost a shard. Their other shards may still suffice.
      required: [id, removed, segments_lost]
      additionalProperties: false

    OriginStats:
      type: object
      properties:
        id: {type: string}
        reads: {type: integer}
        writes: {type: integer}
        bytes_read: {type: integer}
        bytes_written: {type: integer}
        errors: {type: integer}
        last_health_check: {type: string, format: date-time}
        capacity: {type: integer}
        used: {type: integer}
        live_bytes: {type: integer}
        dead_bytes: {type: integer}
        segments: {type: integer}
        avg_latency_ms: {type: number}
        latency_p99_ms: {type: number}
        healthy: {type: boolean}
      required:
        [id, reads, writes, bytes_read, bytes_written, errors, last_health_check, capacity, used,
         live_bytes, dead_bytes, segments, avg_latency_ms, latency_p99_ms, healthy]
      additionalProperties: false

    DrainRequest:
      type: object
      properties:
        action: {type: string, enum: [start, pause, resume, cancel]}
      additionalProperties: false

    RebalanceRequest:
      type: object
      properties:
        action: {type: string, enum: [start, pause, resume, cancel]}
      additionalProperties: false

    OriginHealth:
      type: object
      properties:
        id: {type: string}
        health: {type: string, enum: [healthy, degraded, unhealthy, unknown]}
        measured:
          type: string
          enum: [healthy, degraded, unhealthy, unknown]
          description: Health without any override
        forced_until: {type: [string, "null"], format: date-time}
        device:
          type: object
          description: The disk behind a local origin
          properties:
            smart: {type: string, enum: [passed, failing, unknown]}
            smart_reason: {type: [string, "null"], description: "Why `smart` is unknown, and how to get the data"}
            io_errors: {type: [integer, "null"], description: "The kernel's counter, if readable"}
            problems: {type: array, items: {type: string}}
        flags:
          type: array
          items:
            type: string
            enum: [hung, full, read-only, misconfigured, draining, disabled, device-failing, budget-exhausted, stalled,
                   keys-outdated, credential-refused, retention-conflict, cannot-flush]
          description: Conditions that restrict the origin's use, independent of its health
        reason: {type: [string, "null"]}
        consecutive_failures: {type: integer}
        consecutive_successes: {type: integer}
        fall: {type: integer, description: Consecutive failures that mark the origin unhealthy}
        rise: {type: integer, description: Consecutive successful probes required for recovery}
        ejections:
          type: integer
          description: Number of recent transitions out of the healthy state
        ejected_until:
          type: [string, "null"]
          format: date-time
          description: Earliest time at which the origin can recover
        next_probe: {type: [string, "null"], format: date-time}
        probes:
          type: object
          properties:
            done: {type: integer}
            failed: {type: integer}
            last_at: {type: [string, "null"], format: date-time}
            last_ms: {type: number}
          required: [done, failed, last_at, last_ms]
          additionalProperties: false
        work:
          type: object
          properties:
            done: {type: integer}
            failed: {type: integer}
            slow: {type: integer}
            samples: {type: integer}
            p50_ms: {type: number}
            p95_ms: {type: number}
            p99_ms: {type: number}
            threads: {type: integer}
            stuck_threads: {type: integer}
          required: [done, failed, slow, samples, p50_ms, p95_ms, p99_ms, threads, stuck_threads]
          additionalProperties: false
        last_errors:
          type: array
          items:
            type: object
            properties:
              at: {type: string, format: date-time}
              operation: {type: string, enum: [read, write, list, probe]}
              code: {type: string}
              message: {type: string}
            required: [at, operation, code, message]
            additionalProperties: false
        transitions:
          type: array
          items:
            type: object
            properties:
              at: {type: string, format: date-time}
              from: {type: string, enum: [healthy, degraded, unhealthy, unknown]}
              to: {type: string, enum: [healthy, degraded, unhealthy, unknown]}
              reason: {type: string}
            required: [at, from, to, reason]
            additionalProperties: false
        breakers:
          type: array
          items:
            type: object
            properties:
              operation: {type: string, enum: [read, write, list]}
              state: {type: string, enum: [closed, open, half-open]}
              calls: {type: integer}
              failures: {type: integer}
              slow: {type: integer}
              refused: {type: integer}
              openings: {type: integer}
              open_until: {type: [string, "null"], format: date-time}
            required: [operation, state, calls, failures, slow, refused, openings, open_until]
            additionalProperties: false
      required:
        [id, health, measured, forced_until, flags, reason, consecutive_failures,
         consecutive_successes, fall, rise, ejections, ejected_until, next_probe, probes, work,
         last_errors, transitions, breakers]
      additionalProperties: false
