{{- $name := include "dengine.name" . -}}
{{- $restores := or .Values.restore.from .Values.restore.file -}}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ $name }}
  labels: {{- include "dengine.labels" . | nindent 4 }}
  # A parent can have this chart several times, each under an alias.
  annotations: { dengine/chart: {{ quote .Chart.Name }} }
spec:
  serviceName: {{ $name }}-peers
  replicas: {{ .Values.replicas }}
  # A pod's ordinal is its node's number.
  ordinals: { start: 1 }
  # No pod is ready without a majority, so none may wait for another.
  podManagementPolicy: Parallel
  # A rolling update would stop a pod while another is down, whatever the disruption budget says. The Job replaces the pods.
  updateStrategy: { type: OnDelete }
  selector:
    matchLabels: { app: {{ $name }} }
  template:
    metadata:
      labels: {{- merge (dict "app" $name) (.Values.podLabels | default dict) (include "dengine.labels" . | fromYaml) | toYaml | nindent 8 }}
      annotations:
        {{- $own := dict "dengine/file" (include "dengine.file" (list . 1) | sha256sum) "prometheus.io/scrape" "true" "prometheus.io/port" (toString .Values.ports.monitoring) }}
        {{- merge (dict) .Values.podAnnotations $own | toYaml | nindent 8 }}
    spec:
      automountServiceAccountToken: false
      enableServiceLinks: false
      terminationGracePeriodSeconds: 30
      {{- include "dengine.podSecurity" (list . (dict "fsGroup" 1654 "fsGroupChangePolicy" "OnRootMismatch")) | nindent 6 }}
      {{- /* No spread constraint: it would turn the scheduler's own spreading off, and one for zones would ignore every machine without a zone. */}}
      {{- $peers := dict "labelSelector" (dict "matchLabels" (dict "app" $name)) }}
      {{- $affinity := .Values.affinity | default dict }}
      {{- $apart := ($affinity.podAntiAffinity).preferredDuringSchedulingIgnoredDuringExecution | default list }}
      {{- range list "topology.kubernetes.io/zone" "kubernetes.io/hostname" }}
        {{- $apart = append $apart (dict "weight" 100 "podAffinityTerm" (merge (dict "topologyKey" .) $peers)) }}
      {{- end }}
      affinity: {{ merge (dict "podAntiAffinity" (dict "preferredDuringSchedulingIgnoredDuringExecution" $apart)) $affinity | toJson }}
      {{- with .Values.topologySpreadConstraints }}
      topologySpreadConstraints:
        {{- range . }}
        - {{ include "dengine.overlay" (list (deepCopy $peers) .) }}
        {{- end }}
      {{- end }}
      {{- include "dengine.fields" (list . "imagePullSecrets" "serviceAccountName" "priorityClassName" "nodeSelector" "tolerations") | trim | nindent 6 }}
      {{- if $restores }}
      initContainers:
        - name: restore
          image: {{ .Values.toolsImage | default .Values.image | quote }}
          args:
            - snapshot
            - restore
            - --if-new
            - --config=$(CONFIG_PATH)
            {{- with .Values.restore }}
            - {{ .file | default (print "--from=" .from) | quote }}
            {{- range $option, $value := dict "revision" (int64 .revision) "at" .at "lineage" .history "bump-revision" (int64 .bumpRevision) }}
            {{- if $value }}
            - {{ printf "--%s=%v" $option $value | quote }}
            {{- end }}
            {{- end }}
            {{- end }}
            {{- if and .Values.restore.from .Values.archive.keySecret }}
            - --archive-key=/etc/dengine-archive/archive.key
            {{- end }}
          {{- include "dengine.container" . | nindent 10 }}
      {{- end }}
      containers:
        - name: dengine
          image: {{ .Values.image | quote }}
          args:
            - start
            - tls.enable_mtls={{ .Values.tls.mutual }}
            {{- if or $restores .Values.recoveredNode }}
            # Restored and recovered nodes form their cluster all the same.
            - cluster.bootstrap=false
            {{- end }}
            {{- with .Values.archive.to }}
            - {{ print "backup.to=" . | quote }}
            {{- if $.Values.archive.keySecret }}
            - backup.encryption_key_path=/etc/dengine-archive/archive.key
            {{- end }}
            {{- with $.Values.archive.leaveBehind }}
            - {{ print "backup.leave_behind=" . | quote }}
            {{- end }}
            {{- end }}
            {{- include "dengine.settings" (list "" .Values.settings) | trim | nindent 12 }}
          {{- include "dengine.container" . | nindent 10 }}
          ports:
            - { name: node, containerPort: {{ .Values.ports.node }} }
            - { name: monitoring, containerPort: {{ .Values.ports.monitoring }} }
          readinessProbe:
            httpGet: { path: /readyz, port: monitoring }
            periodSeconds: 2
            timeoutSeconds: 2
          # A large state takes time to read.
          startupProbe:
            httpGet: { path: /healthz, port: monitoring }
            periodSeconds: 2
            failureThreshold: 300
          # Not /readyz: a restart does not bring a lost majority back.
          livenessProbe:
            httpGet: { path: /healthz, port: monitoring }
            timeoutSeconds: 5
            failureThreshold: 6
          lifecycle:
            preStop:
              # The pause lets the Service drop this pod. On SIGTERM the node hands leadership over by itself.
              sleep: { seconds: 3 }
      volumes:
        - { name: config, configMap: { name: {{ $name }}-config } }
        - name: tls
          secret:
            secretName: {{ .Values.tls.secret | default (print $name "-node") | quote }}
            defaultMode: 0440
            {{- if and .Values.tls.secret .Values.tls.standardNames }}
            # The files keep their names, because all pods share one configuration while they are replaced one at a time.
            items: [{ key: ca.crt, path: ca.pem }, { key: tls.crt, path: node.pem }, { key: tls.key, path: node-key.pem }]
            {{- end }}
        - { name: tmp, emptyDir: {} }
        {{- with .Values.archive.keySecret }}
        - { name: archive-key, secret: { secretName: {{ quote . }}, defaultMode: 0440 } }
        {{- end }}
        {{- range .Values.volumes }}
        - {{ toJson . }}
        {{- end }}
  volumeClaimTemplates:
    - metadata: { name: data }
      spec:
        accessModes: [ReadWriteOnce]
        {{- with .Values.storage.className }}
        storageClassName: {{ quote . }}
        {{- end }}
        resources:
          requests: { storage: {{ .Values.storage.size }} }
