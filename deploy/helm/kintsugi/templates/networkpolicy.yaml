{{- if .Values.networkPolicy.enabled }}
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: {{ include "kintsugi.name" . }}
  labels: {{- include "kintsugi.labels" . | nindent 4 }}
spec:
  podSelector:
    matchLabels: {{- include "kintsugi.selector" . | nindent 6 }}
  policyTypes: [Ingress]
  ingress:
    - ports:
        - port: hazelcast
        - port: bus
      from:
        - podSelector:
            matchLabels: {{- include "kintsugi.selector" . | nindent 14 }}
    - ports:
        - port: rest
        - port: s3
      {{- with .Values.networkPolicy.clients }}
      from: {{- toYaml . | nindent 8 }}
      {{- end }}
{{- end }}
