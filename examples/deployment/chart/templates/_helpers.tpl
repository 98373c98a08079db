{{/* The selector is the label "app" alone, as in the template of 0.4.0, so that the chart can take its pods over. */}}
{{- define "dengine.labels" -}}
app: {{ .Release.Name }}
app.kubernetes.io/name: dengine
app.kubernetes.io/instance: {{ .Release.Name }}
{{- end }}

{{/* The address of a member: (list $ NUMBER). Clients are told these addresses, so they name the namespace. */}}
{{- define "dengine.address" -}}
{{- $root := first . -}}
{{ $root.Release.Name }}-{{ last . }}.{{ $root.Release.Name }}-peers{{ if not $root.Values.shortNames }}.{{ $root.Release.Namespace }}.svc{{ end }}:{{ $root.Values.ports.node }}
{{- end }}

{{/* The configuration file of a pod: (list $ NUMBER). What values change is in the pod's arguments, and so reaches one pod at a time. */}}
{{- define "dengine.file" -}}
{{- $root := first . -}}
{{- $voters := list 1 2 3 -}}
{{- with int $root.Values.recoveredNode }}{{ $voters = list . }}{{ end -}}
[cluster]
# IPv6 and IPv4, or IPv4 alone on a machine without IPv6.
listen_address = "[::]:{{ $root.Values.ports.node }}"
initial_cluster = [
{{- range $voters }}
    { id = {{ . }}, address = "{{ include "dengine.address" (list $root .) }}" },
{{- end }}
{{- if not (has (last .) $voters) }}
    { id = {{ last . }}, address = "{{ include "dengine.address" . }}", role = "learner", status = "promotable" },
{{- end }}
]

[monitoring]
prometheus_enabled = true
prometheus_port = {{ $root.Values.ports.monitoring }}

[tls]
enable_tls = true
certificate_authority_root_path = "/etc/dengine-tls/ca.pem"
server_certificate_path = "/etc/dengine-tls/node.pem"
server_private_key_path = "/etc/dengine-tls/node-key.pem"
{{- end }}

{{/* Nested settings as arguments of the form section.field=value: (list PREFIX SETTINGS). Without toJson a large number would get an exponent. */}}
{{- define "dengine.settings" -}}
{{- $prefix := first . -}}
{{- range $name, $value := last . }}
{{- if kindIs "map" $value }}
{{- include "dengine.settings" (list (print $prefix $name ".") $value) }}
{{- else if not (kindIs "invalid" $value) }}
- {{ print $prefix $name "=" (ternary $value (toJson $value) (kindIs "string" $value)) | quote }}
{{- end }}
{{- end }}
{{- end }}

{{- define "dengine.restrictions" -}}
securityContext:
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities: { drop: [ALL] }
{{- end }}

{{/* Those of the named values that are set, as fields of a pod: (list $ NAME ...). */}}
{{- define "dengine.fields" -}}
{{- $values := (first .).Values -}}
{{- range $name := rest . }}
{{- with get $values $name }}
{{ $name }}: {{ toJson . }}
{{- end }}
{{- end }}
{{- end }}

{{/* What the container of a node and that of its restore have in common. */}}
{{- define "dengine.container" -}}
workingDir: /var/lib/dengine
envFrom:
  # The Job makes this ConfigMap, with DENGINE__CLUSTER__BOOTSTRAP=false, when the cluster has formed. From then on empty volumes form no cluster, and are not restored.
  # It is no part of the release, so no upgrade, rollback or uninstall erases it.
  - configMapRef: { name: {{ .Release.Name }}-state, optional: true }
  {{- range .Values.envFrom }}
  - {{ toJson . }}
  {{- end }}
env:
  - name: DENGINE__CLUSTER__NODE_ID
    valueFrom:
      fieldRef: { fieldPath: "metadata.labels['apps.kubernetes.io/pod-index']" }
  - { name: CONFIG_PATH, value: "/etc/dengine/$(DENGINE__CLUSTER__NODE_ID).toml" }
  # For the command line in the pod.
  - { name: DENGINE_ENDPOINTS, value: "{{ include "dengine.address" (list . 1) }},{{ include "dengine.address" (list . 2) }},{{ include "dengine.address" (list . 3) }}" }
  - { name: DENGINE_CACERT, value: /etc/dengine-tls/ca.pem }
  - { name: DENGINE_CERT, value: /etc/dengine-tls/node.pem }
  - { name: DENGINE_KEY, value: /etc/dengine-tls/node-key.pem }
  {{- range .Values.env }}
  - {{ toJson . }}
  {{- end }}
resources: {{ toJson .Values.resources }}
{{ include "dengine.restrictions" . }}
volumeMounts:
  - { name: data, mountPath: /var/lib/dengine }
  - { name: config, mountPath: /etc/dengine }
  - { name: tls, mountPath: /etc/dengine-tls, readOnly: true }
  - { name: tmp, mountPath: /tmp }
  {{- if .Values.archive.keySecret }}
  - { name: archive-key, mountPath: /etc/dengine-archive, readOnly: true }
  {{- end }}
  {{- range .Values.volumeMounts }}
  - {{ toJson . }}
  {{- end }}
{{- end }}
