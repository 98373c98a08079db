# The Job writes DENGINE__CLUSTER__BOOTSTRAP=false here when the cluster has formed. From then on empty volumes form no cluster, and are not restored.
# It stays after an uninstall, as the volumes do.
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ .Release.Name }}-state
  labels: {{- include "dengine.labels" . | nindent 4 }}
  annotations: { helm.sh/resource-policy: keep }
