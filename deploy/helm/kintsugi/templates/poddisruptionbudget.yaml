apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: {{ include "kintsugi.name" . }}
  labels: {{- include "kintsugi.labels" . | nindent 4 }}
spec:
  # Placement guarantees that objects survive the loss of one node.
  maxUnavailable: 1
  # Otherwise no Kubernetes node could be drained while the cluster is unfounded or fenced.
  unhealthyPodEvictionPolicy: AlwaysAllow
  selector:
    matchLabels: {{- include "kintsugi.selector" . | nindent 6 }}
