apiVersion: v1
kind: Service
metadata:
  name: {{ include "kintsugi.name" . }}
  labels: {{- include "kintsugi.labels" . | nindent 4 }}
spec:
  type: {{ .Values.service.type }}
  selector: {{- include "kintsugi.selector" . | nindent 4 }}
  ports:
    - {name: rest, port: 9000, targetPort: rest}
    - {name: s3, port: 9001, targetPort: s3}
---
# Nodes find each other through this name, before they are ready.
apiVersion: v1
kind: Service
metadata:
  name: {{ include "kintsugi.name" . }}-peers
  labels: {{- include "kintsugi.labels" . | nindent 4 }}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {{- include "kintsugi.selector" . | nindent 4 }}
  ports:
    - {name: hazelcast, port: 5701, targetPort: hazelcast}
