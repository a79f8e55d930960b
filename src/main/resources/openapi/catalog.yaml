tags:
  - {name: catalog, description: Journal status and catalog recovery}

paths:
  /admin/catalog:
    get:
      operationId: getCatalog
      summary: Get the state of the catalog, its journal and the latest rebuild
      tags: [catalog]
      x-permission: monitoring:read
      responses:
        "200": {description: Success, x-data: {$ref: "#/components/schemas/Catalog"}}

  /admin/catalog/rebuild:
    post:
      operationId: rebuildCatalog
      summary: Rebuild the catalog from the origins
      tags: [catalog]
      x-permission: admin
      requestBody:
        content:
          application/json: {schema: {$ref: "#/components/schemas/RebuildRequest"}}
      responses:
        "200": {description: Success, x-data: {$ref: "#/components/schemas/Catalog"}}

  /api/v1/cluster/found:
    post:
      operationId: foundCluster
      summary: Found a new store on blank origins
      description: >-
        Needed once for a new cluster. On a store that is in service, it only issues the initial
        credentials that were never issued. Fails with 409 if an origin of a joined node belongs to a
        store.
      tags: [catalog]
      x-permission: admin
      requestBody:
        content:
          application/json: {schema: {$ref: "#/components/schemas/FoundRequest"}}
      responses:
        "200": {description: Success, x-data: {$ref: "#/components/schemas/FoundedStore"}}

components:
  schemas:
    FoundRequest:
      type: object
      properties:
        force: {type: boolean, description: Found the store although some origins cannot be read}
      additionalProperties: false

    FoundedStore:
      type: object
      properties:
        cluster_id: {type: string, description: The id in the marker of every origin of the store}
        created: {type: boolean, description: False if the store already existed}
        token:
          type: [string, "null"]
          description: The administrator's first token, shown only once; null if one is configured
        access_key:
          type: [string, "null"]
          description: The administrator's first S3 key; null if one is configured
        secret_key: {type: [string, "null"], description: "Its secret, shown only once"}
      required: [cluster_id, created, token, access_key, secret_key]
      additionalProperties: false

    Catalog:
      type: object
      properties:
        state:
          type: string
          description: The fence state; ready means that the catalog is in service
          enum:
            [ready, checking, unfounded, lost, behind, forked, other-cluster, rebuilding, damaged,
             unproven]
        reason: {type: [string, "null"], description: Why the catalog is fenced; otherwise null}
        journal_seq:
          type: integer
          description: Sequence number of the last change replicated to enough origins
        copies: {type: integer, description: Target number of journal replicas}
        origins:
          type: array
          description: Origins that the journal is written to
          items: {type: string}
        warning: {type: [string, "null"], description: Problem with the journal or a pending check}
        rebuild: {anyOf: [{$ref: "#/components/schemas/Rebuild"}, {type: "null"}]}
      required: [state, reason, journal_seq, copies, origins, warning, rebuild]
      additionalProperties: false

    Rebuild:
      type: object
      properties:
        dry_run: {type: boolean, description: Only report what would be restored}
        phase:
          type: string
          enum: [reading, loading, replaying, importing, finishing, done, failed]
        phase_completed:
          type: integer
          description: Journal bytes, snapshot records, changes or origins that the phase has done
        phase_total: {type: integer, description: The same for the whole phase; 0 if unknown}
        from_seq:
          type: integer
          description: Last sequence number in the catalog before the rebuild
        to_seq: {type: integer, description: Last sequence number found on the origins}
        seq: {type: integer, description: Last sequence number replayed}
        snapshot_seq:
          type: integer
          description: Sequence number of the snapshot loaded; 0 if none
        sources: {type: array, description: Origins whose journals were read, items: {type: string}}
        gaps:
          type: array
          description: Changes not found on any reachable origin
          items: {type: string}
        refused:
          type: array
          description: Rejected journal files and records, with reasons
          items: {type: string}
        uncertain:
          type: array
          description: Complete but unjournaled object versions that were restored
          items: {type: string}
        not_imported:
          type: array
          description: Unjournaled object versions that were not restored, with reasons
          items: {type: string}
        loss_accepted:
          type: boolean
          description: Whether missing or discarded changes, such as revocations, may be left out
        caveat:
          type: [string, "null"]
          description: A loss of changes that the readable origins can neither show nor rule out
        counts:
          type: object
          description: Counts of the catalog's contents after the rebuild
          additionalProperties: {type: integer}
        started: {type: string, format: date-time}
        ended: {type: [string, "null"], format: date-time}
        error: {type: [string, "null"], description: Why the rebuild failed}
      required:
        [dry_run, phase, phase_completed, phase_total, from_seq, to_seq, seq, snapshot_seq, sources,
         gaps, refused, uncertain, not_imported, loss_accepted, caveat, counts, started, ended,
         error]
      additionalProperties: false

    RebuildRequest:
      type: object
      properties:
        dry_run: {type: boolean, description: Only report what would be restored}
        accept_gap:
          type: boolean
          description: Continue although changes are missing or may be on unreadable origins
        from_empty: {type: boolean, description: Discard the current catalog first}
        discard_journals:
          type: array
          description: Origins whose journals hold an abandoned history and are to be deleted
          items: {type: string}
      additionalProperties: false
