tags:
  - {name: trees, description: Trees and their files}

paths:
  /api/v1/trees:
    get:
      operationId: listTrees
      summary: List trees
      tags: [trees]
      x-permission: monitoring:read
      responses:
        "200": {description: Success, x-data: {$ref: "#/components/schemas/Trees"}}

  /api/v1/trees/{name}:
    parameters:
      - name: name
        in: path
        required: true
        description: Tree name
        schema: {type: string}
    get:
      operationId: getTree
      summary: Get a tree
      tags: [trees]
      x-permission: monitoring:read
      responses:
        "200":
          description: Success
          headers:
            ETag: {schema: {type: string}, description: "Resource version, for use in If-Match"}
          x-data: {$ref: "#/components/schemas/Tree"}
    put:
      operationId: putTree
      summary: Create a tree or replace its definition
      tags: [trees]
      x-permission: admin
      parameters:
        - name: If-Match
          in: header
          description: Expected ETag; a mismatch returns 412
          schema: {type: string}
      requestBody:
        required: true
        content:
          application/json: {schema: {$ref: "#/components/schemas/PutTreeRequest"}}
      responses:
        "200":
          description: Success
          headers:
            ETag: {schema: {type: string}, description: "Resource version, for use in If-Match"}
          x-data: {$ref: "#/components/schemas/Tree"}
        "201":
          description: Created
          headers:
            ETag: {schema: {type: string}, description: "Resource version, for use in If-Match"}
          x-data: {$ref: "#/components/schemas/Tree"}
    delete:
      operationId: deleteTree
      summary: Remove a tree without deleting its files
      tags: [trees]
      x-permission: admin
      responses:
        "200": {description: Success, x-data: {$ref: "#/components/schemas/TreeDeleted"}}

  /api/v1/trees/{name}/files:
    parameters:
      - name: name
        in: path
        required: true
        description: Tree name
        schema: {type: string}
    get:
      operationId: listTreeFiles
      summary: List files and their replicas in key order
      tags: [trees]
      x-permission: data:read
      parameters:
        - name: prefix
          in: query
          description: Return only keys with this prefix
          schema: {type: string}
        - name: delimiter
          in: query
          description: Group keys that contain this delimiter after the prefix
          schema: {type: string}
        - {name: after, in: query, description: Start after this key, schema: {type: string}}
        - name: limit
          in: query
          description: Page size, 1 to 1000
          schema: {type: integer, minimum: 1, maximum: 1000, default: 1000}
      responses:
        "200": {description: Success, x-data: {$ref: "#/components/schemas/TreeFiles"}}

  /api/v1/trees/{name}/file:
    parameters:
      - name: name
        in: path
        required: true
        description: Tree name
        schema: {type: string}
    get:
      operationId: getTreeFile
      summary: >-
        Get a file's metadata and replicas; 404 only if it is known to be absent from every origin
      tags: [trees]
      x-permission: data:read
      parameters:
        - {name: key, in: query, required: true, description: File key, schema: {type: string}}
      responses:
        "200": {description: Success, x-data: {$ref: "#/components/schemas/TreeFileLookup"}}

  /api/v1/trees/{name}/verify:
    parameters:
      - name: name
        in: path
        required: true
        description: Tree name
        schema: {type: string}
    get:
      operationId: getTreeMaintenanceStatus
      summary: Get verification progress, corrupt replicas and mirroring progress
      tags: [trees]
      x-permission: monitoring:read
      responses:
        "200": {description: Success, x-data: {$ref: "#/components/schemas/TreeMaintenanceStatus"}}
    post:
      operationId: verifyTree
      summary: Start verification, and mirroring if it is enabled
      tags: [trees]
      x-permission: admin
      responses:
        "200":
          description: Started or already running
          x-data: {$ref: "#/components/schemas/TreeMaintenanceStatus"}
    delete:
      operationId: cancelTreeVerification
      summary: Cancel the running verification; the next one starts from the beginning
      tags: [trees]
      x-permission: admin
      responses:
        "200": {description: Success, x-data: {$ref: "#/components/schemas/TreeMaintenanceStatus"}}

  /api/v1/trees/{name}/mark-corrupt:
    parameters:
      - name: name
        in: path
        required: true
        description: Tree name
        schema: {type: string}
    post:
      operationId: markTreeFileCorrupt
      summary: Declare a file's unexplained change to be damage, not an edit, so that it is repaired
      tags: [trees]
      x-permission: admin
      parameters:
        - {name: key, in: query, required: true, description: File key, schema: {type: string}}
      responses:
        "200": {description: Success, x-data: {$ref: "#/components/schemas/TreeMaintenanceStatus"}}

  /api/v1/durability/trees:
    get:
      operationId: getTreeDurability
      summary: Get what is known about the safety of each tree's files
      tags: [trees]
      x-permission: monitoring:read
      responses:
        "200":
          description: Success
          x-data:
            type: object
            properties:
              trees: {type: array, items: {$ref: "#/components/schemas/TreeDurability"}}
            required: [trees]
            additionalProperties: false

  /api/v1/trees/{name}/content:
    parameters:
      - name: name
        in: path
        required: true
        description: Tree name
        schema: {type: string}
    get:
      operationId: readTreeFile
      summary: Download a file, failing over between replicas
      tags: [trees]
      x-permission: data:read
      parameters:
        - {name: key, in: query, required: true, description: File key, schema: {type: string}}
        - $ref: "#/components/parameters/PreviewType"
        - $ref: "#/components/parameters/LinkKey"
        - name: Range
          in: header
          description: "A single range: bytes=first-last, bytes=first- or bytes=-suffix"
          schema: {type: string}
      responses:
        "200":
          description: The content
          headers:
            ETag:
              schema: {type: string}
              description: Changes with the content, and once more when the content is first hashed
            X-Kintsugi-Served-From:
              schema: {type: string}
              description: The origin that supplied the first bytes, or cache for the offline cache
            X-Kintsugi-Complete:
              schema: {type: string}
              description: Whether every origin responded
            X-Kintsugi-Unreachable-Origins:
              schema: {type: string}
              description: Comma-separated origins that did not respond
            X-Kintsugi-Cached-At: {schema: {type: string}, description: When the content was cached}
          content:
            application/octet-stream: {schema: {type: string, format: binary}}
        "206":
          description: The requested range
          headers:
            ETag:
              schema: {type: string}
              description: Changes with the content, and once more when the content is first hashed
            X-Kintsugi-Served-From:
              schema: {type: string}
              description: The origin that supplied the first bytes, or cache for the offline cache
            X-Kintsugi-Complete:
              schema: {type: string}
              description: Whether every origin responded
            X-Kintsugi-Unreachable-Origins:
              schema: {type: string}
              description: Comma-separated origins that did not respond
            X-Kintsugi-Cached-At: {schema: {type: string}, description: When the content was cached}
          content:
            application/octet-stream: {schema: {type: string, format: binary}}
    put:
      operationId: writeTreeFile
      summary: Upload a file and overwrite its replicas; 503 if the replication factor cannot be met
      tags: [trees]
      x-permission: data:write
      parameters:
        - {name: key, in: query, required: true, description: File key, schema: {type: string}}
        - name: If-Match
          in: header
          description: Required ETag, or * if the file must exist
          schema: {type: string}
        - name: If-None-Match
          in: header
          description: "* if the file must not exist"
          schema: {type: string}
      requestBody:
        required: true
        description: File content; Content-Length is required
        content:
          application/octet-stream: {schema: {type: string, format: binary}}
      responses:
        "200": {description: Overwritten, x-data: {$ref: "#/components/schemas/TreeFileStored"}}
        "201": {description: Created, x-data: {$ref: "#/components/schemas/TreeFileStored"}}
    delete:
      operationId: deleteTreeFile
      summary: Delete a file; unreachable origins are updated when they recover
      tags: [trees]
      x-permission: data:write
      parameters:
        - {name: key, in: query, required: true, description: File key, schema: {type: string}}
        - name: If-Match
          in: header
          description: Required ETag, or * if the file must exist
          schema: {type: string}
      responses:
        "200": {description: Success, x-data: {$ref: "#/components/schemas/TreeFileDeleted"}}

  /api/v1/trees/{name}/pending:
    parameters:
      - name: name
        in: path
        required: true
        description: Tree name
        schema: {type: string}
    get:
      operationId: listTreePending
      summary: List writes and deletes that have not reached every origin
      tags: [trees]
      x-permission: admin
      parameters:
        - {name: after, in: query, description: Start after this key, schema: {type: string}}
        - name: limit
          in: query
          description: Page size, 1 to 1000
          schema: {type: integer, minimum: 1, maximum: 1000, default: 1000}
      responses:
        "200": {description: Success, x-data: {$ref: "#/components/schemas/TreePending"}}

components:
  schemas:
    Tree:
      type: object
      properties:
        name: {type: string}
        sources:
          type: array
          items:
            type: object
            properties:
              origin: {type: string}
              path:
                type: string
                description: Directory relative to the origin's root; empty for the root
              priority: {type: integer, description: Lower values are preferred}
              problem:
                type: string
                description: Set when a single tree is read and the origin is not in the configuration
            required: [origin, path, priority]
            additionalProperties: false
        conflicts:
          type: string
          enum: [priority, newest, keep_both]
          description: Which replica is served when replicas differ
        writes: {type: boolean, description: Whether clients may write and delete files}
        partial_listings:
          type: boolean
          description: Whether S3 listings omit unreadable sources instead of failing with 503
        exclude:
          type: array
          items: {type: string}
          description: Patterns of what the tree leaves out, besides system folders
        replication_factor:
          type: integer
          description: Replicas that must be durable before a write is acknowledged
        mirror:
          type: string
          enum: ["off", heal, equal]
          description: >-
            Repair mode: off reports corruption, heal also repairs it, equal also synchronizes
            missing and differing replicas. Default: heal for writable trees, otherwise off.
        verify: {type: string, description: "Interval between verifications, such as 30d, or off"}
        verify_seconds: {type: number}
        bandwidth_limit_mbps:
          type: integer
          description: Per-origin limit for verification and mirroring in MB/s; 0 means unlimited
        created_at: {type: string, format: date-time}
        version: {type: integer}
      required:
        [name, sources, conflicts, writes, partial_listings, exclude, replication_factor, mirror,
         verify, verify_seconds, bandwidth_limit_mbps, created_at, version]
      additionalProperties: false

    PutTreeRequest:
      type: object
      properties:
        sources:
          type: array
          items:
            type: object
            properties:
              origin: {type: string, minLength: 1}
              path:
                type: string
                description: Directory relative to the origin's root; empty for the root
              priority:
                type: integer
                description: Lower values are preferred
                minimum: 0
                maximum: 1000000
            required: [origin]
            additionalProperties: false
        conflicts:
          type: string
          enum: [priority, newest, keep_both]
          description: Which replica is served when replicas differ
        writes:
          type: boolean
          description: Whether clients may write and delete files; default false
        partial_listings:
          type: boolean
          description: >-
            Whether S3 listings omit unreadable sources instead of failing with 503; default false
        exclude:
          type: array
          maxItems: 100
          items: {type: string, maxLength: 1024}
          description: >-
            What to leave out, besides system folders: a name at any depth or a /path, with * for any
            part of a name. A leading ! includes again.
        replication_factor:
          type: integer
          minimum: 1
          maximum: 16
          description: >-
            Replicas required per write, at most the number of origins; default 2, or 1 for a single
            origin
        mirror:
          type: string
          enum: ["off", heal, equal]
          description: >-
            Repair mode: off reports corruption, heal also repairs it, equal also synchronizes
            missing and differing replicas. Default: heal for writable trees, otherwise off.
        verify: {type: string, description: "Interval between verifications, such as 30d, or off"}
        bandwidth_limit_mbps:
          type: integer
          description: Per-origin limit for verification and mirroring in MB/s; 0 means unlimited
          minimum: 0
          maximum: 1000000
      required: [sources]
      additionalProperties: false

    Trees:
      type: object
      properties:
        trees: {type: array, items: {$ref: "#/components/schemas/Tree"}}
      required: [trees]
      additionalProperties: false

    TreeDeleted:
      type: object
      properties:
        name: {type: string}
        deleted: {type: boolean}
      required: [name, deleted]
      additionalProperties: false

    TreeDurability:
      type: object
      properties:
        name: {type: string}
        origins: {type: array, items: {type: string}}
        unreachable_origins: {type: array, items: {type: string}}
        missing_mounts:
          type: array
          items: {type: string}
          description: Where a disk with files of the tree is no longer mounted, as origin:path
        corrupt: {type: integer, description: Corrupt replicas}
        unrecoverable: {type: integer, description: Those of them that no other replica can heal}
        unreadable: {type: integer, description: Paths that the latest verification had to skip}
        finding:
          description: The most serious problem of the tree
          anyOf: [{$ref: "#/components/schemas/SafetyFinding"}, {type: "null"}]
        verifying: {type: boolean}
        verified_at:
          type: [string, "null"]
          format: date-time
          description: When a verification of the present sources last completed
        replicas:
          type: [object, "null"]
          description: As of the latest finished mirror pass or else verification; null before that
          properties:
            files: {type: integer}
            fewest_copies:
              type: [integer, "null"]
              description: Copies on one disk or server count as one. Null without files.
            missing:
              type: integer
              description: >-
                Files of a writable tree with fewer copies than its replication_factor, or copies
                that mirroring failed to make
            conflicts: {type: integer, description: Files whose content differs between sources}
          required: [files, fewest_copies, missing, conflicts]
          additionalProperties: false
      required:
        [name, origins, unreachable_origins, corrupt, unrecoverable, unreadable, verifying,
         verified_at, replicas]
      additionalProperties: false

    TreeMaintenanceStatus:
      type: object
      properties:
        name: {type: string}
        verification:
          type: [object, "null"]
          properties:
            status: {type: string, enum: [running, completed, cancelled]}
            started_at: {type: string, format: date-time}
            completed_at: {type: [string, "null"], format: date-time}
            files: {type: integer}
            bytes: {type: integer}
            bytes_read:
              type: integer
              description: Bytes read, excluding files already hashed since the run started
            unreadable:
              type: integer
              description: Files and directories that were unreadable or changed while being read
            corrupt: {type: integer}
            sources:
              type: array
              items:
                type: object
                properties:
                  origin: {type: string}
                  path: {type: string}
                  at: {type: string, description: The last file processed}
                  done: {type: boolean}
                  error:
                    type: [string, "null"]
                    description: Why verification of this source is stalled
                  unreadable_paths:
                    type: array
                    description: The first ten unreadable paths
                    items:
                      type: object
                      properties:
                        path:
                          type: string
                          description: Path relative to the source; directories end in /
                        reason: {type: string}
                      required: [path, reason]
                      additionalProperties: false
                  files: {type: integer}
                  bytes: {type: integer}
                  bytes_read:
                    type: integer
                    description: Bytes read, excluding files already hashed since the run started
                  unreadable:
                    type: integer
                    description: >-
                      Files and directories that were unreadable or changed while being read
                  corrupt: {type: integer}
                required:
                  [origin, path, at, done, error, unreadable_paths, files, bytes, bytes_read,
                   unreadable, corrupt]
                additionalProperties: false
          required:
            [status, started_at, completed_at, files, bytes, bytes_read, unreadable, corrupt,
             sources]
          additionalProperties: false
        next: {type: [string, "null"], format: date-time}
        missing_mounts:
          type: array
          items: {type: string}
          description: Where a disk with files of the tree is no longer mounted, as origin:path
        corrupt:
          type: array
          items:
            type: object
            properties:
              origin: {type: string}
              path: {type: string}
              size: {type: integer}
              sha256: {type: string, description: Expected content hash}
              found_sha256: {type: string}
              status:
                type: string
                enum: [found, healing, waiting, undecided, unrecoverable, failed]
              reason: {type: [string, "null"]}
            required: [origin, path, size, sha256, found_sha256, status, reason]
            additionalProperties: false
        mirroring:
          type: [object, "null"]
          properties:
            status: {type: string, enum: [running, completed]}
            started_at: {type: string, format: date-time}
            completed_at: {type: [string, "null"], format: date-time}
            keys: {type: integer}
            copies_made: {type: integer}
            bytes: {type: integer}
            bytes_sent: {type: integer, description: Bytes written to target origins}
            bytes_moved: {type: integer, description: All bytes transferred to and from origins}
            failed: {type: integer, description: Replicas that could not be synchronized}
            reason: {type: [string, "null"]}
          required:
            [status, started_at, completed_at, keys, copies_made, bytes, bytes_sent, bytes_moved,
             failed, reason]
          additionalProperties: false
      required: [name, verification, next, corrupt, mirroring]
      additionalProperties: false

    TreeFile:
      type: object
      properties:
        key: {type: string}
        size: {type: integer}
        modified: {type: string, format: date-time}
        etag: {type: string}
        origin: {type: string, description: Origin of the primary replica}
        conflict_of:
          type: [string, "null"]
          description: The original key if this entry is a conflict alias
        copies:
          type: array
          items:
            type: object
            properties:
              origin: {type: string}
              path: {type: string}
              size: {type: integer}
              modified: {type: string, format: date-time}
              relation:
                type: string
                enum: [chosen, same, unverified, differs, corrupt]
                description: >-
                  Comparison with the primary (chosen) replica; unverified means equal size but a
                  missing hash
              sha256: {type: [string, "null"]}
              verified: {type: [string, "null"]}
            required: [origin, path, size, modified, relation, sha256, verified]
            additionalProperties: false
      required: [key, size, modified, etag, origin, conflict_of, copies]
      additionalProperties: false

    TreeFileLookup:
      type: object
      properties:
        key: {type: string}
        size: {type: integer}
        modified: {type: string, format: date-time}
        etag: {type: string}
        origin: {type: string, description: Origin of the primary replica}
        conflict_of:
          type: [string, "null"]
          description: The original key if this entry is a conflict alias
        copies:
          type: array
          items:
            type: object
            properties:
              origin: {type: string}
              path: {type: string}
              size: {type: integer}
              modified: {type: string, format: date-time}
              relation:
                type: string
                enum: [chosen, same, unverified, differs, corrupt]
                description: >-
                  Comparison with the primary (chosen) replica; unverified means equal size but a
                  missing hash
              sha256: {type: [string, "null"]}
              verified: {type: [string, "null"]}
            required: [origin, path, size, modified, relation, sha256, verified]
            additionalProperties: false
        complete: {type: boolean, description: Whether every origin responded}
        unreachable_origins:
          type: array
          items:
            type: object
            properties:
              origin: {type: string}
              reason: {type: string}
            required: [origin, reason]
            additionalProperties: false
        as_of:
          type: [string, "null"]
          format: date-time
          description: For metadata served from the cache, when it was observed; otherwise null
      required:
        [key, size, modified, etag, origin, conflict_of, copies, complete, unreachable_origins,
         as_of]
      additionalProperties: false

    TreeFiles:
      type: object
      properties:
        files: {type: array, items: {$ref: "#/components/schemas/TreeFile"}}
        common_prefixes: {type: array, items: {type: string}}
        next:
          type: [string, "null"]
          description: The after value for the next page; null on the last page
        skipped:
          type: array
          items: {type: string}
          description: Special files, symbolic links and unusable names that are not served
        complete: {type: boolean, description: Whether every origin and directory could be read}
        unreachable_origins:
          type: array
          items:
            type: object
            properties:
              origin: {type: string}
              reason: {type: string}
            required: [origin, reason]
            additionalProperties: false
        as_of:
          type: [string, "null"]
          format: date-time
          description: >-
            For a page served from the cache, when its oldest entry was observed; otherwise null
      required: [files, common_prefixes, next, skipped, complete, unreachable_origins, as_of]
      additionalProperties: false

    TreeFileStored:
      type: object
      properties:
        key: {type: string}
        size: {type: integer}
        modified: {type: string, format: date-time}
        etag: {type: string}
        origin: {type: string, description: Origin of the primary replica}
        conflict_of:
          type: [string, "null"]
          description: The original key if this entry is a conflict alias
        copies:
          type: array
          items:
            type: object
            properties:
              origin: {type: string}
              path: {type: string}
              size: {type: integer}
              modified: {type: string, format: date-time}
              relation:
                type: string
                enum: [chosen, same, unverified, differs, corrupt]
                description: >-
                  Comparison with the primary (chosen) replica; unverified means equal size but a
                  missing hash
              sha256: {type: [string, "null"]}
              verified: {type: [string, "null"]}
            required: [origin, path, size, modified, relation, sha256, verified]
            additionalProperties: false
        copies_written: {type: integer, description: Number of replicas written}
        pending_origins:
          type: array
          items:
            type: object
            properties:
              origin: {type: string}
              reason: {type: string}
            required: [origin, reason]
            additionalProperties: false
          description: Origins that do not store the file yet, with reasons
      required:
        [key, size, modified, etag, origin, conflict_of, copies, copies_written, pending_origins]
      additionalProperties: false

    TreeFileDeleted:
      type: object
      properties:
        key: {type: string}
        deleted: {type: boolean, description: Whether the file existed}
      required: [key, deleted]
      additionalProperties: false

    TreePending:
      type: object
      properties:
        pending:
          type: array
          items:
            type: object
            properties:
              key: {type: string}
              change: {type: string, enum: [written, deleted]}
              created_at: {type: string, format: date-time}
              committed:
                type: boolean
                description: False while the outcome of the write is unknown
              origins:
                type: array
                items: {type: string}
                description: Origins that the change has not reached
            required: [key, change, created_at, committed, origins]
            additionalProperties: false
        next:
          type: [string, "null"]
          description: The after value for the next page; null on the last page
      required: [pending, next]
      additionalProperties: false
