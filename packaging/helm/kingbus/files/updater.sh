#!/bin/sh
# Replaces the pods of a StatefulSet that have an older template, as next-step.jq decides: updater.sh STATEFULSET SELECTOR
#
# The file /tmp/done exists once all pods have been seen to work with the newest template.
set -u
trap 'exit 0' TERM

account=/var/run/secrets/kubernetes.io/serviceaccount
namespace=namespaces/$(cat $account/namespace)
case $KUBERNETES_SERVICE_HOST in
    *:*) server="[$KUBERNETES_SERVICE_HOST]" ;;
    *) server=$KUBERNETES_SERVICE_HOST ;;
esac
# A step must stay right for this long. So an election is not taken for a lost majority.
steady_seconds=10

# api PATH [OPTION OF curl…]: Kubernetes renews the token, and it must not be in the list of processes.
api() {
    path=$1
    shift
    echo "Authorization: Bearer $(cat $account/token)" |
        curl --silent --show-error --fail-with-body --max-time 10 --noproxy '*' --cacert $account/ca.crt --header @- \
            --header 'Content-Type: application/json' "$@" "https://$server:$KUBERNETES_SERVICE_PORT/$path"
}

# next_step STATEFULSET SELECTOR
next_step() {
    statefulset=$(api "apis/apps/v1/$namespace/statefulsets/$1") && pods=$(api "api/v1/$namespace/pods?labelSelector=$2") &&
        printf '%s\n' "$statefulset" "$pods" "$members" "$earlier" | jq --raw-output --slurp --from-file "${0%/*}/next-step.jq"
}

# Carries out the lines of standard input. With the UID, a late request cannot stop the pod's successor.
perform() {
    while read -r action pod uid; do
        options="{\"preconditions\": {\"uid\": \"$uid\"}}"
        eviction="{\"apiVersion\": \"policy/v1\", \"kind\": \"Eviction\", \"metadata\": {\"name\": \"$pod\"}, \"deleteOptions\": $options}"
        case $action in
            'done') touch /tmp/done ;;
            delete) answer=$(api "api/v1/$namespace/pods/$pod" --request DELETE --data "$options") ;;
            evict) answer=$(api "api/v1/$namespace/pods/$pod/eviction" --data "$eviction") ;;
        esac || printf '%s\n' "${answer:-}" | jq --raw-output .message
    done
}

last='' since=0 members='{}'
while :; do
    earlier=$members
    members=$(kingbus-ctl members list --output json 2>/tmp/errors) || members='{}'
    step=$(next_step "$@") || step='wait for the API server'
    now=$(date +%s)
    if [ "$step" != "$last" ]; then
        echo "$step" | sed "s/^/$(date -u +%FT%TZ) next step: /"
        case $step in 'wait for the cluster'*) cat /tmp/errors ;; esac
        last=$step since=$now
    elif [ $((now - since)) -ge $steady_seconds ]; then
        echo "$step" | perform
        since=$now
    fi
    if [ "$step" = 'done' ]; then sleep $steady_seconds; else sleep 2; fi &
    wait
done
