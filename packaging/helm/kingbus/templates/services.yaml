{{- $name := include "kingbus.name" . -}}
# Gives each pod a name. Nodes must find each other before they can be ready.
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}-peers
  labels:
    {{- include "kingbus.labels" . | nindent 4 }}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector:
    {{- include "kingbus.selector" . | nindent 4 }}
  ports:
    - {name: peer, port: 7707, targetPort: peer}
    - {name: mysql, port: 3307, targetPort: mysql}
    - {name: admin, port: 8707, targetPort: admin}
---
# For replicas and change-data tools.
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}
  labels:
    {{- include "kingbus.labels" . | nindent 4 }}
  {{- with .Values.service.annotations }}
  annotations:
    {{- toYaml . | nindent 4 }}
  {{- end }}
spec:
  type: {{ .Values.service.type }}
  selector:
    {{- include "kingbus.selector" . | nindent 4 }}
  ports:
    - {name: mysql, port: 3307, targetPort: mysql}
---
# For the HTTP API and the live page.
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}-admin
  labels:
    {{- include "kingbus.labels" . | nindent 4 }}
spec:
  {{- if (.Values.adminService).publishNotReadyAddresses }}
  publishNotReadyAddresses: true
  {{- end }}
  selector:
    {{- include "kingbus.selector" . | nindent 4 }}
  ports:
    - {name: admin, port: 8707, targetPort: admin}
