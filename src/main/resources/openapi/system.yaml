tags:
  - {name: system, description: Starting and stopping background work}

paths:
  /admin/system/start:
    post:
      operationId: startSystem
      summary: Start scanning and healing, or update their settings
      tags: [system]
      x-permission: admin
      requestBody:
        content:
          application/json: {schema: {$ref: "#/components/schemas/SystemStart"}}
      responses:
        "200": {description: Success, x-data: {$ref: "#/components/schemas/SystemState"}}

  /admin/system/stop:
    post:
      operationId: stopSystem
      summary: Stop scanning and healing; reads and writes continue
      tags: [system]
      x-permission: admin
      responses:
        "200": {description: Success, x-data: {$ref: "#/components/schemas/SystemState"}}

components:
  schemas:
    SystemStart:
      type: object
      properties:
        coordinator:
          type: object
          properties:
            event_buffer_size: {type: integer, minimum: 1}
            max_concurrent_operations: {type: integer, minimum: 1}
          additionalProperties: false
        scanner:
          type: object
          properties:
            default_scan_mode: {type: string, enum: [Quick, Normal, Deep]}
            scan_interval: {$ref: "#/components/schemas/Duration"}
          additionalProperties: false
        heal:
          type: object
          properties:
            max_workers: {type: integer, minimum: 1, maximum: 256}
            queue_capacity: {type: integer, minimum: 1}
          additionalProperties: false
      additionalProperties: false

    SystemState:
      type: object
      properties:
        system_id: {type: string}
        status: {type: string, enum: [Running, Stopped]}
        started_at: {type: string, format: date-time}
      required: [system_id, status, started_at]
      additionalProperties: false
