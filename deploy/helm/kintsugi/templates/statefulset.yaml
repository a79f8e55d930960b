{{- $disks := until (int .Values.disks.count) }}
{{- $database := include "kintsugi.database" . }}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ include "kintsugi.name" . }}
  labels: {{- include "kintsugi.labels" . | nindent 4 }}
spec:
  replicas: {{ .Values.replicas }}
  serviceName: {{ include "kintsugi.name" . }}-peers
  # After a full stop, no node may wait for another to be ready. Updates still go one by one.
  podManagementPolicy: Parallel
  # Lets the other nodes see the restarted node's disks before the next one stops.
  minReadySeconds: 30
  selector:
    matchLabels: {{- include "kintsugi.selector" . | nindent 6 }}
  template:
    metadata:
      labels: {{- include "kintsugi.labels" . | nindent 8 }}
    spec:
      automountServiceAccountToken: false
      # Service links would define KINTSUGI_* variables.
      enableServiceLinks: false
      terminationGracePeriodSeconds: 90
      securityContext:
        runAsNonRoot: true
        runAsUser: 10001
        runAsGroup: 10001
        fsGroup: 10001
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile:
          type: RuntimeDefault
      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: {{ .Values.antiAffinityTopologyKey }}
              labelSelector:
                matchLabels: {{- include "kintsugi.selector" . | nindent 18 }}
      {{- with .Values.nodeSelector }}
      nodeSelector: {{- toYaml . | nindent 8 }}
      {{- end }}
      {{- with .Values.tolerations }}
      tolerations: {{- toYaml . | nindent 8 }}
      {{- end }}
      containers:
        - name: kintsugi
          image: {{ .Values.image.repository }}:{{ .Values.image.tag | default .Chart.AppVersion }}
          imagePullPolicy: {{ .Values.image.pullPolicy }}
          args:
            - serve
            # Loads a renewed certificate.
            - --watch
            {{- range $disks }}
            - disk-{{ . }}=/mnt/disk-{{ . }}
            {{- end }}
          env:
            - name: KINTSUGI_NODE
              valueFrom: {fieldRef: {fieldPath: metadata.name}}
            - name: KINTSUGI_CLUSTER_ADDRESS
              valueFrom: {fieldRef: {fieldPath: status.podIP}}
            - name: KINTSUGI_PEERS
              value: dns:{{ include "kintsugi.name" . }}-peers.{{ .Release.Namespace }}.svc
            - {name: KINTSUGI_CLUSTER_CERTS, value: /etc/kintsugi/bus}
            - {name: KINTSUGI_CLUSTER_KEY_FILE, value: /etc/kintsugi/settings/cluster.key}
            {{- if .Values.cloudnativepg.enabled }}
            - name: DATABASE_PASSWORD
              valueFrom: {secretKeyRef: {name: {{ $database }}-app, key: password}}
            - name: KINTSUGI_POSTGRES
              value: postgres://kintsugi:$(DATABASE_PASSWORD)@{{ $database }}-rw.{{ .Release.Namespace }}.svc/kintsugi?sslmode=verify-full&sslrootcert=/etc/kintsugi/database/ca.crt
            {{- else }}
            - {name: KINTSUGI_POSTGRES_FILE, value: /etc/kintsugi/settings/postgres.uri}
            {{- end }}
            - {name: KINTSUGI_ADMIN_TOKEN_FILE, value: /etc/kintsugi/settings/admin.token}
            - {name: KINTSUGI_S3_ACCESS_KEY_FILE, value: /etc/kintsugi/settings/s3.access}
            - {name: KINTSUGI_S3_SECRET_KEY_FILE, value: /etc/kintsugi/settings/s3.secret}
            - {name: KINTSUGI_TLS_CERT, value: /etc/kintsugi/tls/tls.crt}
            - {name: KINTSUGI_TLS_KEY, value: /etc/kintsugi/tls/tls.key}
            {{- /* The delay gives the Service time to remove the pod before its ports close. */}}
            {{- $defaults := dict "KINTSUGI_SHUTDOWN_DELAY" "10s" "KINTSUGI_HEAP" .Values.heap
                  "KINTSUGI_TRUSTED_PROXIES" (join "," .Values.trustedProxies) }}
            {{- range $name, $value := mergeOverwrite $defaults .Values.env }}
            - {name: {{ $name }}, value: {{ $value | quote }}}
            {{- end }}
          ports:
            - {name: rest, containerPort: 9000}
            - {name: s3, containerPort: 9001}
            - {name: hazelcast, containerPort: 5701}
            - {name: bus, containerPort: 5702}
          # A migration of a large catalog can take long, and starts over after a restart.
          startupProbe:
            httpGet: {path: /livez, port: rest, scheme: HTTPS}
            periodSeconds: 5
            failureThreshold: 720
          livenessProbe:
            httpGet: {path: /livez, port: rest, scheme: HTTPS}
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
          readinessProbe:
            httpGet: {path: /readyz, port: rest, scheme: HTTPS}
            periodSeconds: 3
            timeoutSeconds: 3
            failureThreshold: 2
          resources: {{- toYaml .Values.resources | nindent 12 }}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities:
              drop: [ALL]
          volumeMounts:
            - {name: data, mountPath: /var/lib/kintsugi}
            - {name: tmp, mountPath: /tmp}
            {{- range $name, $_ := .Values.secrets }}
            - {name: {{ $name }}, mountPath: /etc/kintsugi/{{ $name }}, readOnly: true}
            {{- end }}
            {{- if .Values.cloudnativepg.enabled }}
            - {name: database, mountPath: /etc/kintsugi/database, readOnly: true}
            {{- end }}
            {{- range $disks }}
            - {name: disk-{{ . }}, mountPath: /mnt/disk-{{ . }}}
            {{- end }}
            {{- if .Values.smart.enabled }}
            - {name: smart, mountPath: /run/kintsugi-smart, readOnly: true}
            {{- end }}
        {{- if .Values.smart.enabled }}
        - name: smart
          image: {{ .Values.image.repository }}:{{ .Values.image.tag | default .Chart.AppVersion }}
          imagePullPolicy: {{ .Values.image.pullPolicy }}
          command: [tini, --, sh, /opt/kintsugi/deploy/collect-smart]
          resources:
            requests: {cpu: 10m, memory: 16Mi}
            limits: {memory: 64Mi}
          # Kubernetes lets only a privileged container open the host's disks.
          securityContext:
            privileged: true
            runAsNonRoot: false
            runAsUser: 0
            readOnlyRootFilesystem: true
          volumeMounts:
            - {name: smart, mountPath: /run/kintsugi-smart}
        {{- end }}
      volumes:
        - {name: tmp, emptyDir: {}}
        {{- if .Values.smart.enabled }}
        - {name: smart, emptyDir: {medium: Memory, sizeLimit: 16Mi}}
        {{- end }}
        {{- range $name, $secret := .Values.secrets }}
        - name: {{ $name }}
          secret: {secretName: {{ $secret }}, defaultMode: 0440}
        {{- end }}
        {{- if .Values.cloudnativepg.enabled }}
        - name: database
          secret:
            secretName: {{ $database }}-ca
            # The Secret also holds the authority's key.
            items: [{key: ca.crt, path: ca.crt}]
        {{- end }}
  volumeClaimTemplates:
    - metadata:
        name: data
      spec: {{- include "kintsugi.claim" .Values.data | nindent 8 }}
    {{- range $disks }}
    - metadata:
        name: disk-{{ . }}
      spec: {{- include "kintsugi.claim" $.Values.disks | nindent 8 }}
    {{- end }}
