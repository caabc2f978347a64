{{- $name := include "kingbus.name" . -}}
{{- $hasHook := or .Values.hook .Values.hookConfigMap -}}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ $name }}
  labels:
    {{- include "kingbus.labels" . | nindent 4 }}
spec:
  replicas: {{ int .Values.replicas }}
  serviceName: {{ $name }}-peers
  # No node is ready before a majority runs, so a pod must not wait for the one before it.
  podManagementPolicy: Parallel
  # A rolling update would stop the last pod even if another one is down, and ignores the disruption budget. See updater.yaml.
  updateStrategy:
    type: OnDelete
  selector:
    matchLabels:
      {{- include "kingbus.selector" . | nindent 6 }}
  # Nothing in this template depends on the number of nodes. So no pod restarts when the cluster grows or shrinks.
  template:
    metadata:
      labels:
        {{- $labels := include "kingbus.selector" . | fromYaml }}
        {{- merge $labels (.Values.podLabels | default dict) (.Values.commonLabels | default dict) | toYaml | nindent 8 }}
      annotations:
        checksum/options: {{ print (include "kingbus.options" .) (toYaml .Values.options) | sha256sum | quote }}
        {{- with .Values.podAnnotations }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
    spec:
      {{- include "kingbus.pod" . | nindent 6 }}
      {{- with include "kingbus.serviceAccount" . }}
      serviceAccountName: {{ quote . }}
      {{- end }}
      automountServiceAccountToken: {{ (.Values.serviceAccount).automount | default false }}
      # A stopping node transfers leadership, and gives replicas time to receive the rest.
      terminationGracePeriodSeconds: 45
      {{- with .Values.topologySpreadConstraints }}
      topologySpreadConstraints:
        {{- toYaml . | nindent 8 }}
      {{- end }}
      affinity:
        {{- with .Values.nodeAffinity }}
        nodeAffinity:
          {{- toYaml . | nindent 10 }}
        {{- end }}
        podAntiAffinity:
          {{- $selector := dict "matchLabels" (include "kingbus.selector" . | fromYaml) }}
          {{- $machine := dict "topologyKey" "kubernetes.io/hostname" "labelSelector" $selector }}
          {{- $preferred := list (dict "weight" 50 "podAffinityTerm" (dict "topologyKey" "topology.kubernetes.io/zone" "labelSelector" $selector)) }}
          {{- if eq .Values.antiAffinity "required" }}
          requiredDuringSchedulingIgnoredDuringExecution:
            {{- toYaml (list $machine) | nindent 12 }}
          {{- else }}
          {{- $preferred = append $preferred (dict "weight" 100 "podAffinityTerm" $machine) }}
          {{- end }}
          preferredDuringSchedulingIgnoredDuringExecution:
            {{- toYaml $preferred | nindent 12 }}
      {{- with .Values.initContainers }}
      initContainers:
        {{- toYaml . | nindent 8 }}
      {{- end }}
      containers:
        - name: kingbus
          {{- include "kingbus.container" . | nindent 10 }}
          {{- if .Values.maintenance }}
          command: [sh, -c, "trap 'exit 0' TERM; while sleep 1; do :; done"]
          {{- else }}
          command: [kingbus-node]
          args:
            - --config=/etc/kingbus/kingbus.yaml
            - --name=$(POD_NAME)
            - --peer-advertise=$(POD_NAME).{{ include "kingbus.podDomain" . }}:7707
            - --mysql-advertise={{ .Values.mysqlAdvertise | default (printf "$(POD_NAME).%s:3307" (include "kingbus.podDomain" .)) }}
            - --admin-advertise=$(POD_NAME).{{ include "kingbus.podDomain" . }}:8707
            {{- if $hasHook }}
            - --failover-hook=/run/kingbus/hook/hook
            {{- end }}
            {{- if .Values.hookRequired }}
            - --failover-hook-required
            {{- end }}
          # It answers from the start on, also while the node opens a large log or has no leader.
          livenessProbe:
            httpGet: {path: /healthz, port: admin, scheme: HTTPS}
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
          {{- end }}
          readinessProbe:
            httpGet: {path: /readyz, port: admin, scheme: HTTPS}
            periodSeconds: 2
            timeoutSeconds: 2
            failureThreshold: 3
          env:
            - name: POD_NAME
              valueFrom:
                fieldRef:
                  fieldPath: metadata.name
            # With this, kingbus-ctl finds /etc/kingbus/ctl.yaml.
            - {name: XDG_CONFIG_HOME, value: /etc}
            - {name: MALLOC_ARENA_MAX, value: "2"}
            {{- with .Values.extraEnv }}
            {{- toYaml . | nindent 12 }}
            {{- end }}
          {{- with .Values.extraEnvFrom }}
          envFrom:
            {{- toYaml . | nindent 12 }}
          {{- end }}
          ports:
            - {name: mysql, containerPort: 3307}
            - {name: peer, containerPort: 7707}
            - {name: admin, containerPort: 8707}
          resources:
            {{- toYaml .Values.resources | nindent 12 }}
          volumeMounts:
            - {name: data, mountPath: /var/lib/kingbus}
            - {name: options, mountPath: /etc/kingbus, readOnly: true}
            - {name: tmp, mountPath: /tmp}
            {{- if .Values.archiveClaim }}
            - {name: archive, mountPath: /mnt/archive}
            {{- end }}
            {{- include "kingbus.secretMounts" . | nindent 12 }}
            {{- if $hasHook }}
            - {name: hook, mountPath: /run/kingbus/hook, readOnly: true}
            {{- end }}
            {{- with .Values.extraVolumeMounts }}
            {{- toYaml . | nindent 12 }}
            {{- end }}
        {{- with .Values.extraContainers }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
      volumes:
        - name: options
          configMap:
            name: {{ $name }}
        - name: tmp
          emptyDir: {}
        {{- with .Values.archiveClaim }}
        - name: archive
          persistentVolumeClaim:
            claimName: {{ quote . }}
        {{- end }}
        {{- include "kingbus.secretVolumes" . | nindent 8 }}
        {{- if $hasHook }}
        - name: hook
          configMap:
            name: {{ .Values.hookConfigMap | default (print $name "-hook") | quote }}
            defaultMode: 365 # 0555
        {{- end }}
        {{- with .Values.extraVolumes }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
  # Kubernetes keeps these volumes when the cluster shrinks or is uninstalled.
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        {{- with .Values.storage.className }}
        storageClassName: {{ . | quote }}
        {{- end }}
        resources:
          requests:
            storage: {{ .Values.storage.size }}
