tags:
  - {name: health, description: Probes and component health}

paths:
  /status/health:
    get:
      operationId: getSystemStatus
      summary: Get the status of the node and its subsystems
      tags: [health]
      x-permission: monitoring:read
      responses:
        "200": {description: Success, x-data: {$ref: "#/components/schemas/SystemHealth"}}

  /api/v1/health:
    get:
      operationId: getHealth
      summary: Get component health
      tags: [health]
      x-permission: public
      responses:
        "200":
          description: Success
          content:
            application/json: {schema: {$ref: "#/components/schemas/Health"}}
        "503":
          description: The node is unhealthy
          content:
            application/json: {schema: {$ref: "#/components/schemas/Health"}}

  /livez:
    get:
      operationId: getLiveness
      summary: Liveness probe
      tags: [health]
      x-permission: public
      responses:
        "200":
          description: Success
          content:
            application/json: {schema: {$ref: "#/components/schemas/ProbeStatus"}}

  /readyz:
    get:
      operationId: getReadiness
      summary: Readiness probe
      tags: [health]
      x-permission: public
      responses:
        "200":
          description: Success
          content:
            application/json: {schema: {$ref: "#/components/schemas/ProbeStatus"}}
        "503":
          description: The node is not ready
          content:
            application/json: {schema: {$ref: "#/components/schemas/ProbeStatus"}}

components:
  schemas:
    Subsystem:
      type: object
      properties:
        status:
          type: string
          enum: [Idle, Scanning, Healing, Running, Paused, Stopped, Degraded, Failed]
        last_check: {type: string, format: date-time}
        error_message: {type: [string, "null"]}
      required: [status, last_check, error_message]
      additionalProperties: false

    FailedService:
      type: object
      properties:
        service: {type: string, description: The name of the verticle in verticles.json}
        node: {type: string}
        problem: {type: string}
      required: [service, node, problem]
      additionalProperties: false

    SystemHealth:
      type: object
      properties:
        status: {type: string, enum: [Running, Stopped, Degraded]}
        version: {type: string}
        uptime_seconds: {type: [integer, "null"]}
        subsystems:
          type: object
          description: Omits metrics and trees if no node is configured to run their service
          properties:
            scanner: {$ref: "#/components/schemas/Subsystem"}
            heal: {$ref: "#/components/schemas/Subsystem"}
            gc: {$ref: "#/components/schemas/Subsystem"}
            metrics: {$ref: "#/components/schemas/Subsystem"}
            catalog: {$ref: "#/components/schemas/Subsystem"}
            origins: {$ref: "#/components/schemas/Subsystem"}
            journal: {$ref: "#/components/schemas/Subsystem"}
            trees: {$ref: "#/components/schemas/Subsystem"}
            services: {$ref: "#/components/schemas/Subsystem"}
            cluster: {$ref: "#/components/schemas/Subsystem"}
          required: [scanner, heal, gc, catalog, origins, journal, services]
          additionalProperties: false
        machine_loss: {$ref: "#/components/schemas/MachineLoss"}
        safety: {$ref: "#/components/schemas/Safety"}
      required: [status, version, uptime_seconds, subsystems]
      additionalProperties: false

    Safety:
      type: object
      description: Whether the data is safe. It does not affect the status or the HTTP status code.
      properties:
        level:
          type: string
          enum: [safe, info, warning, unknown, critical, lost]
          description: The severity of the worst finding
        summary: {type: string}
        detail: {type: string, description: The losses that every object survives; may be empty}
        findings:
          type: array
          description: The 50 worst, in that order
          items: {$ref: "#/components/schemas/SafetyFinding"}
      required: [level, summary, detail, findings]
      additionalProperties: false

    SafetyFinding:
      type: object
      properties:
        code: {type: string, description: Later versions may add codes}
        severity: {type: string, enum: [info, warning, unknown, critical, lost]}
        message: {type: string}
        remedy: {type: string}
        subjects:
          type: array
          description: Up to 100 of the buckets, origins or other things that it is about
          items: {type: string}
      required: [code, severity, message, remedy, subjects]
      additionalProperties: false

    MachineLoss:
      type: [object, "null"]
      description: Whether the cluster survives the loss of any one machine; null on a single node
      properties:
        survives: {type: string, enum: ["yes", "no", unknown]}
        findings:
          type: array
          description: The worst first. One that says yes is a warning.
          items:
            type: object
            properties:
              survives: {type: string, enum: ["yes", "no", unknown]}
              reason: {type: string}
              remedy: {type: string}
            required: [survives, reason, remedy]
      required: [survives, findings]

    Health:
      type: object
      properties:
        status: {type: string, enum: [healthy, degraded, unhealthy, unknown]}
        timestamp: {type: string, format: date-time}
        version: {type: string}
        machine_loss: {$ref: "#/components/schemas/MachineLoss"}
        safety: {$ref: "#/components/schemas/Safety"}
        absent:
          type: array
          description: Optional components that this host does not have
          items: {type: string}
        components:
          type: object
          additionalProperties:
            type: object
            properties:
              status: {type: string, enum: [healthy, degraded, unhealthy, unknown]}
              message: {type: [string, "null"]}
              last_check: {type: string, format: date-time}
            required: [status, message, last_check]
            additionalProperties: false
      required: [status, timestamp]
      additionalProperties: false

    ProbeStatus:
      type: object
      properties:
        status: {type: string, description: "alive, ready, starting, fenced, unavailable or stopping"}
        reason: {type: string, description: Why the node is not ready}
      required: [status]
      additionalProperties: false
