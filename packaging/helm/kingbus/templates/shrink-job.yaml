{{- $name := include "kingbus.name" . -}}
# Removes members before Kubernetes stops their pods. If the cluster refuses, because the rest would have no majority, the upgrade fails and
# all pods stay. A pod that stops cannot do this itself: it does not know whether it will start again.
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ $name }}-shrink
  labels:
    {{- include "kingbus.labels" . | nindent 4 }}
  annotations:
    helm.sh/hook: pre-upgrade,pre-rollback
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
spec:
  backoffLimit: 2
  activeDeadlineSeconds: 240
  template:
    {{- include "kingbus.helperMetadata" (list . "shrink" "") | nindent 4 }}
    spec:
      {{- include "kingbus.pod" . | nindent 6 }}
      automountServiceAccountToken: false
      restartPolicy: Never
      containers:
        - name: shrink
          {{- include "kingbus.ctlContainer" . | nindent 10 }}
          command: [sh, -euc]
          args:
            - |
              {{- if not .Values.manualUpdates }}
              if ! { command -v curl && command -v jq; } >/dev/null; then
                echo "The updater needs an image with curl and jq. Add them to the image, or set manualUpdates=true." >&2
                exit 1
              fi
              {{- end }}
              if ! members=$(kingbus-ctl members list --output json); then
                # An upgrade that stops no pod may be the one that repairs the cluster. getent has the same exit code for a missing name
                # and for a failed lookup, so a name that always exists must be found before and afterwards.
                lookups_work() { getent hosts kubernetes.default.svc.{{ .Values.clusterDomain }} >/dev/null; }
                stops_no_pod() {
                  for number in $(seq {{ int .Values.replicas }} 9); do
                    if getent hosts "{{ $name }}-$number.{{ include "kingbus.podDomain" . }}" >/dev/null; then return 1; fi
                  done
                }
                if lookups_work && stops_no_pod && lookups_work; then exit 0; fi
                echo "No pod is stopped, because the cluster cannot be asked to remove its member." >&2
                exit 1
              fi
              for member in $(echo "$members" | grep -oE '"{{ $name }}-[0-9]+"' | tr -d '"' | sort -urV); do
                [ "${member##*-}" -lt {{ int .Values.replicas }} ] || kingbus-ctl members remove "$member" --yes
              done
          volumeMounts:
            {{- include "kingbus.secretMounts" . | nindent 12 }}
      volumes:
        {{- include "kingbus.secretVolumes" . | nindent 8 }}
