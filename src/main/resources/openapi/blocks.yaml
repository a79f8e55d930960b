tags:
  - {name: blocks, description: Content-addressed blocks}

paths:
  /api/v1/blocks:
    get:
      operationId: listBlocks
      summary: List blocks in CID order
      tags: [blocks]
      x-permission: data:read
      parameters:
        - {name: after, in: query, description: Start after this CID, schema: {type: string}}
        - name: limit
          in: query
          description: Page size, 1 to 1000
          schema: {type: integer, minimum: 1, maximum: 1000, default: 100}
      responses:
        "200":
          description: Success
          x-data:
            type: object
            properties:
              blocks: {type: array, items: {$ref: "#/components/schemas/Block"}}
              next: {type: [string, "null"]}
            required: [blocks, next]
    post:
      operationId: postBlock
      summary: Store a block and return its CID
      tags: [blocks]
      x-permission: data:write
      requestBody:
        required: true
        description: Block content, at most 4 MiB
        content:
          application/octet-stream: {schema: {type: string, format: binary}}
      responses:
        "200":
          description: The block already existed and was verified
          x-data: {$ref: "#/components/schemas/BlockPut"}
        "201": {description: Stored, x-data: {$ref: "#/components/schemas/BlockPut"}}

  /api/v1/blocks/count:
    get:
      operationId: countBlocks
      summary: Count blocks
      tags: [blocks]
      x-permission: data:read
      responses:
        "200":
          description: Success
          x-data:
            type: object
            properties:
              count: {type: integer}
            required: [count]

  /api/v1/blocks/{cid}:
    parameters:
      - name: cid
        in: path
        required: true
        description: CIDv1 (raw, SHA-256) in base32, base16 or base58btc
        schema: {type: string}
    get:
      operationId: getBlock
      summary: Download a block, verified against its CID
      tags: [blocks]
      x-permission: data:read
      responses:
        "200":
          description: The content
          headers:
            ETag: {schema: {type: string}, description: The CID}
            X-Kintsugi-Backends:
              schema: {type: string}
              description: Comma-separated origins that store the block's shards
            X-Kintsugi-Served-From:
              schema: {type: string}
              description: Set to cache if the block was served from the offline cache
            X-Kintsugi-Cached-At: {schema: {type: string}, description: When the content was cached}
          content:
            application/octet-stream: {schema: {type: string, format: binary}}
    put:
      operationId: putBlock
      summary: Store a block; the content must match the CID
      tags: [blocks]
      x-permission: data:write
      requestBody:
        required: true
        description: Block content, at most 4 MiB
        content:
          application/octet-stream: {schema: {type: string, format: binary}}
      responses:
        "200":
          description: The block already existed and was verified
          x-data: {$ref: "#/components/schemas/BlockPut"}
        "201": {description: Stored, x-data: {$ref: "#/components/schemas/BlockPut"}}
    delete:
      operationId: deleteBlock
      summary: Delete a block
      tags: [blocks]
      x-permission: data:write
      responses:
        "200":
          description: Success
          x-data:
            type: object
            properties:
              cid: {type: string}
              deleted: {type: boolean, description: Whether the block existed}
            required: [cid, deleted]

components:
  schemas:
    Block:
      type: object
      properties:
        cid: {type: string, description: "CID version 1, raw, SHA-256, in base32"}
        size: {type: integer}
        backends:
          type: array
          items: {type: string}
          description: Origins that store the block's shards
      required: [cid, size, backends]

    BlockPut:
      type: object
      properties:
        cid: {type: string, description: "CID version 1, raw, SHA-256, in base32"}
        size: {type: integer}
        backends:
          type: array
          items: {type: string}
          description: Origins that store the block's shards
        created: {type: boolean, description: False if an intact block already existed}
      required: [cid, size, backends, created]
