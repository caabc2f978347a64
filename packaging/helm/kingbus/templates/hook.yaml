{{- $hooks := compact (list .Values.hook .Values.hookConfigMap (get (.Values.options | default dict) "failover-hook")) }}
{{- if gt (len $hooks) 1 }}{{ fail "set only one of hook, hookConfigMap and options.failover-hook" }}{{ end }}
{{- if and .Values.hookRequired (not $hooks) }}{{ fail "hookRequired needs a hook" }}{{ end }}
{{- /* An old pod without the hook reads the new options when its container restarts, and would refuse this one. */}}
{{- if hasKey (.Values.options | default dict) "failover-hook-required" }}{{ fail "set hookRequired instead of options.failover-hook-required" }}{{ end }}
{{- with .Values.hook -}}
apiVersion: v1
kind: ConfigMap
{{ include "kingbus.metadata" (list $ (print (include "kingbus.name" $) "-hook")) }}
data:
  hook: {{ toJson . }}
{{- end }}
