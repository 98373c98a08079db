apiVersion: v1
kind: Service
metadata:
  name: {{ .Release.Name }}
  labels: {{- include "dengine.labels" . | nindent 4 }}
spec:
  ipFamilyPolicy: PreferDualStack
  selector: { app: {{ .Release.Name }} }
  ports: [{ name: node, port: {{ .Values.ports.node }} }]
---
apiVersion: v1
kind: Service
metadata:
  name: {{ .Release.Name }}-peers
  labels: {{- include "dengine.labels" . | nindent 4 }}
spec:
  clusterIP: None
  # A node becomes ready only after its peers have reached it.
  publishNotReadyAddresses: true
  selector: { app: {{ .Release.Name }} }
  ports: [{ name: node, port: {{ .Values.ports.node }} }]
