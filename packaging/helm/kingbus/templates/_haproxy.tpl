{{/* The configuration of kingbus-ctl export --haproxy, for names whose addresses change. */}}
{{- define "kingbus.haproxy" -}}
{{- $connections := .Values.primary.maxConnections | default 4000 | int -}}
{{- $servers := required "primary.enabled needs cluster.servers" (.Values.cluster).servers -}}
global
    # The checks need connections, too.
    maxconn {{ add $connections 200 }}

resolvers dns
    parse-resolv-conf
    # An outage of DNS must not end the clients' sessions.
    hold timeout 24h
    hold refused 24h
    hold other 24h

defaults
    mode tcp
    timeout connect 1s
    timeout client 8h
    timeout server 8h
    default-server resolvers dns init-addr none resolve-opts allow-dup-ip resolve-prefer {{ ternary "ipv6" "ipv4" (eq .Values.listenAddress "[::]") }}

frontend probe
    mode http
    bind {{ .Values.listenAddress }}:8404
    monitor-uri /readyz

# All pods that can be members, so that the proxy does not restart when the cluster grows. The backups are used while no node has a leader.
listen kingbus
    bind 127.0.0.1:8700
    option httpchk GET /readyz
    option allbackups
    option redispatch 1
    default-server inter 500ms fall 2 rise 1 ssl verify required ca-file /run/kingbus/tls/ca.crt
    {{- range until 9 }}
    {{- $address := printf "%s-%d.%s:8707" (include "kingbus.name" $) . (include "kingbus.podDomain" $) }}
    server node{{ . }} {{ $address }} check
    server node{{ . }}b {{ $address }} backup
    {{- end }}

# The checks have their own backend. Otherwise, a server would count as the primary when its name returns to DNS, until the next check.
backend is_primary
    option httpchk
    http-check send meth GET uri-lf /v1/servers/%[srv_name]/primary
    http-check expect status 200
    http-check set-var(proc.has_primary) bool(true)
    timeout check 2s
    default-server check inter 300ms fastinter 100ms fall 2 rise 1
    {{- range $name, $_ := $servers }}
    server {{ $name }} 127.0.0.1:8700
    {{- end }}

listen primary
    bind {{ .Values.listenAddress }}:3306
    maxconn {{ $connections }}
    # Before its first check, each server counts as the primary.
    acl checked nbsrv(is_primary) le 1
    tcp-request inspect-delay 500ms
    tcp-request content accept if checked { var(proc.has_primary) -m found }
    tcp-request content reject if WAIT_END
    default-server on-marked-down shutdown-sessions
    {{- range $name, $server := $servers }}
    {{- if kindIs "map" $server }}{{ $server = $server.url }}{{ end }}
    {{- $address := (urlParse $server).host }}
    {{- if not (regexMatch ":[0-9]+$" $address) }}{{ $address = print $address ":3306" }}{{ end }}
    {{- if regexMatch "^[^.\\[]+$|\\.svc:" $address }}
    {{- fail (printf "cluster.servers.%s needs an IP address or a full name, because HAProxy does not search domains" $name) }}
    {{- end }}
    server {{ $name }} {{ $address }} track is_primary/{{ $name }}
    {{- end }}
{{- end }}
