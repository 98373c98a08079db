{{- $name := print .Release.Name "-rollout" }}
{{- $pods := list }}
{{- range untilStep 1 (int (add1 .Values.replicas)) 1 }}{{ $pods = append $pods (printf "%s-%d" $.Release.Name .) }}{{ end }}
# Notes that the cluster has formed, and replaces outdated pods one at a time. Helm waits for it; it goes on if Helm gives up.
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ $name }}
  labels: {{- include "dengine.labels" . | nindent 4 }}
  annotations:
    helm.sh/hook: post-install,post-upgrade,post-rollback
    helm.sh/hook-delete-policy: before-hook-creation
spec:
  ttlSecondsAfterFinished: 86400
  template:
    metadata:
      # Not the nodes' label, or the Service and the budget would count this pod.
      labels: { app: {{ $name }} }
    spec:
      restartPolicy: Never
      serviceAccountName: {{ $name }}
      enableServiceLinks: false
      securityContext:
        runAsNonRoot: true
        seccompProfile: { type: RuntimeDefault }
      {{- include "dengine.fields" (list . "imagePullSecrets" "nodeSelector" "tolerations") | trim | nindent 6 }}
      containers:
        - name: rollout
          image: {{ .Values.toolsImage | default .Values.image | quote }}
          args: [rollout, {{ .Release.Name }}, --state, {{ .Release.Name }}-state, --settle, {{ int .Values.settleSeconds | quote }}]
          resources:
            requests: { cpu: 10m, memory: 64Mi }
            limits: { memory: 256Mi }
          {{- include "dengine.restrictions" . | nindent 10 }}
---
apiVersion: v1
kind: ServiceAccount
metadata:
  name: {{ $name }}
  labels: {{- include "dengine.labels" . | nindent 4 }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: {{ $name }}
  labels: {{- include "dengine.labels" . | nindent 4 }}
rules:
  - { apiGroups: [apps], resources: [statefulsets], resourceNames: [{{ .Release.Name }}], verbs: [get] }
  - { apiGroups: [""], resources: [pods], resourceNames: {{ toJson $pods }}, verbs: [get, delete] }
  - { apiGroups: [""], resources: [pods/eviction], resourceNames: {{ toJson $pods }}, verbs: [create] }
  - { apiGroups: [""], resources: [configmaps], resourceNames: [{{ .Release.Name }}-state], verbs: [create, patch] }
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: {{ $name }}
  labels: {{- include "dengine.labels" . | nindent 4 }}
roleRef: { apiGroup: rbac.authorization.k8s.io, kind: Role, name: {{ $name }} }
subjects: [{ kind: ServiceAccount, name: {{ $name }}, namespace: {{ .Release.Namespace | quote }} }]
