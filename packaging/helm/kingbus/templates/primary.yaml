{{- if (.Values.primary).enabled }}
{{- $name := print (include "kingbus.name" .) "-primary" }}
{{- $selector := include "kingbus.component" (list . "primary") -}}
# Leads to the MySQL primary. A Service alone could not end the sessions at a former one, and could not select servers outside Kubernetes.
apiVersion: v1
kind: Service
{{ include "kingbus.metadata" (list . $name) }}
  {{- with (.Values.primary.service).annotations }}
  annotations:
    {{- toYaml . | nindent 4 }}
  {{- end }}
spec:
  type: {{ (.Values.primary.service).type | default "ClusterIP" }}
  selector:
    {{- $selector | nindent 4 }}
  ports:
    - {name: mysql, port: 3306, targetPort: mysql}
---
apiVersion: v1
kind: ConfigMap
{{ include "kingbus.metadata" (list . $name) }}
data:
  haproxy.cfg: |
    {{- include "kingbus.haproxy" . | nindent 4 }}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
{{ include "kingbus.metadata" (list . $name) }}
spec:
  maxUnavailable: 1
  selector:
    matchLabels:
      {{- $selector | nindent 6 }}
---
apiVersion: apps/v1
kind: Deployment
{{ include "kingbus.metadata" (list . $name) }}
spec:
  replicas: {{ .Values.primary.replicas | default 2 | int }}
  selector:
    matchLabels:
      {{- $selector | nindent 6 }}
  template:
    {{- include "kingbus.helperMetadata" (list . "primary" (include "kingbus.haproxy" .)) | nindent 4 }}
    spec:
      {{- include "kingbus.pod" . | nindent 6 }}
      automountServiceAccountToken: false
      topologySpreadConstraints:
        - maxSkew: 1
          topologyKey: kubernetes.io/hostname
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels:
              {{- $selector | nindent 14 }}
      containers:
        - name: haproxy
          image: {{ .Values.primary.image | default "haproxy:3.0" | quote }}
          {{- include "kingbus.containerSecurity" . | nindent 10 }}
          command: [haproxy, -W, -db, -f, /run/kingbus/proxy/haproxy.cfg]
          ports:
            - {name: mysql, containerPort: 3306}
            - {name: probe, containerPort: 8404}
          readinessProbe:
            httpGet: {path: /readyz, port: probe}
            # Until its first checks, HAProxy takes every server for the primary.
            initialDelaySeconds: 5
            periodSeconds: 2
          {{- include "kingbus.helperResources" .Values.primary.resources | nindent 10 }}
          volumeMounts:
            - {name: proxy, mountPath: /run/kingbus/proxy, readOnly: true}
            - {name: tls, mountPath: /run/kingbus/tls, readOnly: true}
      volumes:
        - {name: proxy, configMap: {name: {{ $name }}}}
        - name: tls
          secret:
            secretName: {{ include "kingbus.tlsSecret" . }}
            items: [{key: ca.crt, path: ca.crt}]
{{- end }}
