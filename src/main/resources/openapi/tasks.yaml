tags:
  - {name: tasks, description: Background work}

paths:
  /api/v1/tasks:
    get:
      operationId: listTasks
      summary: List the unfinished tasks and periodic jobs of the cluster
      description: >-
        A node or service that does not respond yields tasks in the state unknown. At most 1,000
        scans and 1,000 heal requests are listed per state.
      tags: [tasks]
      x-permission: monitoring:read
      responses:
        "200": {description: Success, x-data: {$ref: "#/components/schemas/TaskList"}}

components:
  schemas:
    TaskList:
      type: object
      properties:
        tasks: {type: array, items: {$ref: "#/components/schemas/TaskSummary"}}
      required: [tasks]
      additionalProperties: false

    TaskSummary:
      type: object
      properties:
        id: {type: string, examples: [scan-17, drain/disk-1, gc]}
        kind:
          type: string
          enum:
            [scan, heal, restripe, drain, rebalance, catalog-rebuild, node, gc, compaction,
             expiry, restore, object-move, overflow, import, journal-maintenance, journal-writer-check, key-rotation, backfill,
             tree-mirror,
             tree-verification, tree-heal, tree-write-replay, tree-upload-cleanup, alert-evaluation,
             alert-purge, outage-check, move-planning, tree-corruption-sync, origin-relocation,
             origin-recording, credential-refresh, credential-purge, ldap-check, database-check, clock-check,
             metrics-history, analytics-rollup,
             temp-file-sweep]
        subject:
          type: [string, "null"]
          description: The origin, node, tree or object that the task is limited to
        node: {type: [string, "null"], description: The node that runs a periodic job}
        state: {type: string, enum: [idle, running, waiting, paused, failing, stalled, unknown]}
        reason:
          type: [string, "null"]
          description: Why the task is in its state, or why its last run failed
        actions:
          type: array
          description: What an administrator can do now, through the endpoints of the task's kind
          items: {type: string, enum: [start, pause, resume, cancel]}
        progress:
          type: [object, "null"]
          properties:
            done: {type: [integer, "null"]}
            remaining: {type: [integer, "null"]}
            unit: {type: string, enum: [objects, segments, buckets, files, changes, bytes, versions]}
            eta_seconds: {type: [integer, "null"]}
          required: [done, remaining, unit, eta_seconds]
          additionalProperties: false
        runs:
          type: [object, "null"]
          description: The runs of a periodic job since it was started on its current node
          properties:
            last_run: {type: [string, "null"], format: date-time}
            last_success: {type: [string, "null"], format: date-time}
            last_error: {type: [string, "null"]}
            consecutive_failures: {type: integer}
          required: [last_run, last_success, last_error, consecutive_failures]
          additionalProperties: false
      required: [id, kind, subject, node, state, reason, actions, progress, runs]
      additionalProperties: false
