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
# Also reaches nodes that are not ready, to found the cluster or to rebuild its catalog.
apiVersion: v1
kind: Service
metadata:
  name: {{ include "kintsugi.name" . }}-admin
  labels: {{- include "kintsugi.labels" . | nindent 4 }}
spec:
  publishNotReadyAddresses: true
  selector: {{- include "kintsugi.selector" . | nindent 4 }}
  ports:
    - {name: rest, port: 9000, targetPort: rest}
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
