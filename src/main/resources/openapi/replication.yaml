tags:
  - {name: replication, description: Replication to a second site}

paths:
  /api/v1/replication:
    get:
      operationId: getReplication
      summary: Get the role of this site, and how far the replica has come
      tags: [replication]
      x-permission: admin
      responses:
        "200": {description: Success, x-data: {$ref: "#/components/schemas/Replication"}}

  /api/v1/replication/invite:
    post:
      operationId: inviteReplica
      summary: Make this site a primary and issue an invitation, which revokes the previous one
      tags: [replication]
      x-permission: admin
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              required: [endpoint]
              properties:
                endpoint:
                  type: string
                  maxLength: 512
                  description: The https URL at which the other site reaches this site's S3 port
                ca_certificates:
                  type: string
                  maxLength: 32768
                  description: To trust for it, in PEM format; by default a single node's own, if self-signed
                buckets:
                  type: array
                  maxItems: 1000
                  description: Existing buckets; all, also future ones, if omitted
                  items: {type: string, pattern: "^[A-Za-z0-9][A-Za-z0-9._-]{0,254}$"}
                identities: {type: boolean, description: "Offers users, groups, keys and policies"}
              additionalProperties: false
      responses:
        "200":
          description: Success
          x-data:
            type: object
            properties:
              invitation: {type: string, description: A secret that is returned only once}
              excluded_buckets: {type: array, items: {type: string}, description: As in the status}
              replication_change: {type: string, description: The options as the audit log records them}

  /api/v1/replication/join:
    post:
      operationId: joinPrimary
      summary: Make this site a replica, or replace the invitation and options of a replica
      tags: [replication]
      x-permission: admin
      x-risks: [purge]
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              required: [invitation]
              properties:
                invitation: {type: string, minLength: 1, maxLength: 262144}
                soft_delete:
                  type: string
                  description: >-
                    How long this site retains what the primary deletes, or off. It applies to
                    existing buckets too. Unchanged if omitted, and 7d at first
                bytes_per_second:
                  type: [integer, string]
                  description: The limit on downloads, such as 50MB; 0 for none. Unchanged if omitted
                identities: {type: boolean, description: "Accepts users, groups, keys and policies"}
                rejoin:
                  type: boolean
                  description: Existing buckets become replicas. Versions that the primary lacks are kept
              additionalProperties: false
      responses:
        "200": {description: Success, x-data: {$ref: "#/components/schemas/Replication"}}

  /api/v1/replication/restore:
    get:
      operationId: getReplicaRestore
      summary: Get the latest restore of a bucket from the replica
      tags: [replication]
      x-permission: admin
      responses:
        "200": {description: Success, x-data: {$ref: "#/components/schemas/LatestReplicaRestore"}}
    post:
      operationId: restoreFromReplica
      summary: Return a bucket of the primary to an earlier time, from the replica's history
      description: >-
        Responds when the replica has begun or refused, or after a minute. The restore continues
        on the server, also after a restart.
      tags: [replication]
      x-permission: admin
      x-risks: [data-loss, incomplete-copy, wider-access]
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              required: [bucket, endpoint]
              properties:
                bucket: {type: string, pattern: "^[A-Za-z0-9][A-Za-z0-9._-]{0,254}$"}
                to: {type: string, description: "A time, or an age such as 2h. Optional for a deleted bucket"}
                remove_newer: {type: boolean, description: Also removes the objects that were created later}
                endpoint:
                  type: string
                  maxLength: 512
                  description: The https URL at which this site reaches the replica's S3 port
                ca_certificates:
                  type: string
                  maxLength: 32768
                  description: To trust for it, in PEM format; by default a single node's own, if self-signed
              additionalProperties: false
      responses:
        "200": {description: Success, x-data: {$ref: "#/components/schemas/LatestReplicaRestore"}}

  /api/v1/replication/restore/cancel:
    post:
      operationId: cancelReplicaRestore
      summary: Cancel the restore from the replica. What it has restored stays
      tags: [replication]
      x-permission: admin
      responses:
        "200": {description: Success, x-data: {$ref: "#/components/schemas/LatestReplicaRestore"}}

  /api/v1/replication/demote:
    post:
      operationId: demoteSite
      summary: Stop writes to the replicated buckets of the primary, for a planned switch
      tags: [replication]
      x-permission: admin
      responses:
        "200": {description: Success, x-data: {$ref: "#/components/schemas/Replication"}}

  /api/v1/replication/promote:
    post:
      operationId: promoteSite
      summary: Make the replica the primary, or undo a demotion
      tags: [replication]
      x-permission: admin
      x-risks: [incomplete-copy]
      requestBody:
        content:
          application/json:
            schema:
              type: object
              properties:
                endpoint:
                  type: string
                  maxLength: 512
                  description: The https URL at which the other site reaches this site's S3 port
                ca_certificates:
                  type: string
                  maxLength: 32768
                  description: To trust for it, in PEM format; by default a single node's own, if self-signed
                force:
                  type: boolean
                  description: >-
                    Does not ask the primary, and takes no endpoint. Writes after complete_up_to may
                    be missing. The same as accepting incomplete-copy
              additionalProperties: false
      responses:
        "200": {description: Success, x-data: {$ref: "#/components/schemas/Replication"}}

  /api/v1/replication/pause:
    post:
      operationId: pauseReplication
      summary: Pause the replica, or one of its buckets
      tags: [replication]
      x-permission: admin
      requestBody:
        content:
          application/json:
            schema:
              type: object
              properties:
                bucket: {type: string, pattern: "^[A-Za-z0-9][A-Za-z0-9._-]{0,254}$"}
              additionalProperties: false
      responses:
        "200": {description: Success, x-data: {$ref: "#/components/schemas/Replication"}}

  /api/v1/replication/resume:
    post:
      operationId: resumeReplication
      summary: Resume the replica or one of its buckets, or decide on held deletions
      tags: [replication]
      x-permission: admin
      requestBody:
        content:
          application/json:
            schema:
              type: object
              properties:
                bucket: {type: string, pattern: "^[A-Za-z0-9][A-Za-z0-9._-]{0,254}$"}
                confirm_deletions:
                  type: string
                  pattern: "^[A-Za-z0-9][A-Za-z0-9._-]{0,254}(:[0-9]{1,15})?$"
                  description: Carries out held deletions. It is BUCKET:VERSIONS, as in held_buckets
                keep_copies:
                  type: string
                  pattern: "^[A-Za-z0-9][A-Za-z0-9._-]{0,254}$"
                  description: The bucket whose held versions are kept
              additionalProperties: false
      responses:
        "200": {description: Success, x-data: {$ref: "#/components/schemas/Replication"}}

  /api/v1/replication/stop:
    post:
      operationId: stopReplication
      summary: End replication on the primary and revoke the invitation; nothing is deleted
      tags: [replication]
      x-permission: admin
      responses:
        "200": {description: Success, x-data: {$ref: "#/components/schemas/Replication"}}

  /api/v1/replication/kept:
    get:
      operationId: listKeptVersions
      summary: List the versions that only this site had, and the changes that a rejoin has overwritten
      tags: [replication]
      x-permission: admin
      parameters:
        - name: bucket
          in: query
          description: All buckets if omitted
          schema: {type: string, pattern: "^[A-Za-z0-9][A-Za-z0-9._-]{0,254}(~[0-9]{1,19})?$"}
        - name: after
          in: query
          description: The value of next in the previous page
          schema: {type: integer, minimum: 0, default: 0}
        - name: after_change
          in: query
          description: The value of next_change in the previous page
          schema: {type: integer, minimum: 0, default: 0}
        - name: limit
          in: query
          description: The size of the page of versions
          schema: {type: integer, minimum: 1, maximum: 1000, default: 1000}
      responses:
        "200":
          description: Success
          x-data:
            type: object
            properties:
              versions: {type: array, items: {$ref: "#/components/schemas/KeptVersion"}}
              total: {type: integer, description: "In all buckets, counted up to 10,000"}
              next: {type: [integer, "null"], description: Null on the last page}
              changes: {type: array, items: {$ref: "#/components/schemas/OverwrittenChange"}}
              next_change: {type: [integer, "null"], description: Null on the last page of changes}

  /api/v1/replication/kept/discard:
    post:
      operationId: discardKeptVersions
      summary: Leave a page of kept versions to soft delete, whose period began when they were kept
      tags: [replication]
      x-permission: admin
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              required: [bucket]
              properties:
                bucket: {type: string, pattern: "^[A-Za-z0-9][A-Za-z0-9._-]{0,254}(~[0-9]{1,19})?$"}
                version_id:
                  type: string
                  pattern: "^[A-Za-z0-9._-]{1,128}$"
                  description: All of the bucket if omitted
                changes:
                  type: boolean
                  description: Discards the overwritten changes instead, which ends their restrictions
                after: {type: integer, minimum: 0, default: 0, description: The previous value of next}
              additionalProperties: false
      responses:
        "200":
          description: Success
          x-data:
            type: object
            properties:
              discarded: {type: integer}
              locked: {type: integer, description: Versions that remain because of Object Lock}
              next: {type: [integer, "null"], description: Null on the last page}
              replication_change: {type: string, description: The options as the audit log records them}

components:
  schemas:
    Replication:
      type: object
      properties:
        role: {type: string, enum: [none, primary, demoted, replica, promoting]}
        site_id: {type: string, description: Empty if this site has never replicated}
        peer_id: {type: [string, "null"], description: Null until a replica has called}
        peer_endpoint: {type: [string, "null"], description: Only on the replica}
        buckets: {type: array, items: {type: string}, description: Empty for all buckets}
        excluded_buckets:
          type: array
          items: {type: string}
          description: >-
            The primary's own buckets from before a planned switch, which are not replicated. The
            replica knows the first 100
        identities: {type: boolean, description: False unless both sites have chosen it}
        soft_delete: {type: string, description: The least period of every replica bucket}
        bytes_per_second: {type: integer}
        paused: {type: boolean}
        paused_buckets: {type: array, items: {type: string}}
        now: {type: string, format: date-time}
        complete_up_to:
          type: [string, "null"]
          format: date-time
          description: >-
            Every earlier write to a replicated bucket is on the replica, by this site's clock. Null
            until the first copy is complete, if that clock has gone back behind it, and
            after a forced promotion that has left excluded buckets behind
        lag_seconds: {type: integer, description: "The age of complete_up_to, or else of the link"}
        backlog:
          type: [integer, "null"]
          description: The changes that are not copied yet. Null if this site cannot count them
        comparing: {type: boolean}
        last_contact: {type: [string, "null"], format: date-time}
        problem:
          type: [object, "null"]
          properties:
            code:
              type: string
              enum:
                [unreachable, refused, wrong-peer, peer-not-primary, invalid-response, replica-full,
                 deletions-held, incomplete, paused, switch-refused, switch-unfinished, failed]
            message: {type: string}
        held_buckets:
          type: object
          description: The number of versions that wait for a decision, by bucket
          additionalProperties: {type: integer}
        issues:
          type: array
          description: The first of the things that are not copied; on the primary, only differing rights
          items: {$ref: "#/components/schemas/ImportIssue"}
        replication_change: {type: string, description: The options as the audit log records them}
    LatestReplicaRestore:
      type: object
      properties:
        restore:
          type: [object, "null"]
          description: Null if there has been none
          properties:
            id: {type: string}
            bucket: {type: string}
            to: {type: [string, "null"], format: date-time, description: "If none was given, the one that the replica has chosen"}
            remove_newer: {type: boolean}
            endpoint: {type: string}
            was_deleted: {type: boolean, description: Whether the restore creates the bucket again}
            started_at: {type: string, format: date-time}
            state: {type: string, enum: [running, done, failed, cancelled]}
            reason: {type: [string, "null"], description: Why it has failed or is waiting}
            history_complete:
              type: [boolean, "null"]
              description: Whether the replica's soft delete covers the time. Null until the copying begins
            counts:
              type: object
              description: Objects that are restored, removed, unchanged, newer, skipped and failed. acl_reduced counts those without their public or withdrawn ACL entries, hidden those behind a delete marker, unreadable the versions with too few intact shards on the replica, and left_objects and left_versions what stays deleted of a deleted bucket
              additionalProperties: {type: integer}
            issues:
              type: array
              description: The first objects that have failed
              items: {$ref: "#/components/schemas/ImportIssue"}
        replication_change: {type: string, description: The options as the audit log records them}
    OverwrittenChange:
      type: object
      properties:
        bucket: {type: string}
        key: {type: [string, "null"], description: Null for a setting of the bucket}
        version_id: {type: [string, "null"]}
        setting: {type: string, description: "Such as policy, acl or tags"}
        former: {type: string, description: The value that this site had. Empty if it had none}
    KeptVersion:
      type: object
      properties:
        bucket: {type: string, description: Ends with ~ and a number if the bucket is deleted}
        key: {type: string}
        version_id: {type: string, description: S3 reads and copies the version by this id}
        size: {type: integer}
        etag: {type: [string, "null"], description: Null for a delete marker}
        modified_at: {type: string, format: date-time}
        kept_at: {type: string, format: date-time}
        locked: {type: boolean}
