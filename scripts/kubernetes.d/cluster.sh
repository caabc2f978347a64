# The part of scripts/kubernetes that starts Kubernetes and MySQL. It runs in namespaces that have no way to other machines.
# shellcheck shell=bash

host=10.1.1.1
mysql_host=mysql.default.svc.cluster.local

# start NAME COMMAND…: it ends with the namespace of the processes.
start() { "${@:2}" >>"$work/$1.log" 2>&1 </dev/null & }

# Makes the pods' network, and covers the folders in which their volumes are mounted.
isolate() {
    local path
    ip link set lo up
    # Otherwise the bridge would change its hardware address when pods come and go.
    ip link add pods address 02:00:00:00:00:01 type bridge
    ip address add $host/24 dev pods
    ip link set pods up
    mkdir "$work"/{memory,off,exec}
    for path in "$work/memory" /run; do mount -t tmpfs -o mode=755 tmpfs "$path"; done
    for path in /etc /var/lib /mnt; do
        mkdir -p "$work/memory$path"/{upper,work}
        mount -t overlay overlay -o "lowerdir=$path,upperdir=$work/memory$path/upper,workdir=$work/memory$path/work" $path
    done
    rm -f /etc/resolv.conf
    echo "nameserver $host" >/etc/resolv.conf
    echo 'hosts: files dns' >/etc/nsswitch.conf
    unset {http,https,all}_proxy {HTTP,HTTPS,ALL}_PROXY "${!HELM_@}" "${!KUBERNETES_@}"
    export KUBECONFIG=$work/kubeconfig KUBECACHEDIR=$work/cache HELM_CACHE_HOME=$work/helm HELM_CONFIG_HOME=$work/helm
}

# The namespace default gets the strictest Pod Security, and a quota that demands limits.
start_kubernetes() {
    openssl genrsa -out "$work/accounts.key" 2048
    echo admin,admin,1,system:masters >"$work/tokens"
    start etcd etcd --data-dir "$work/memory/etcd" --listen-client-urls http://127.0.0.1:2379 --advertise-client-urls http://127.0.0.1:2379 \
        --listen-peer-urls http://127.0.0.1:2380
    start api kube-apiserver --etcd-servers http://127.0.0.1:2379 --bind-address $host --advertise-address $host --cert-dir "$work/api" \
        --authorization-mode RBAC --token-auth-file "$work/tokens" --service-cluster-ip-range 10.0.0.0/24 \
        --service-account-issuer https://$host:6443 --service-account-key-file "$work/accounts.key" \
        --service-account-signing-key-file "$work/accounts.key"
    kubectl config set-cluster test --server https://$host:6443 --certificate-authority "$work/api/apiserver.crt"
    kubectl config set-credentials test --token admin
    kubectl config set-context test --cluster test --user test
    kubectl config use-context test
    await "the API server" kubectl get --raw /readyz
    start controllers kube-controller-manager --kubeconfig "$KUBECONFIG" --secure-port 0 --leader-elect=false \
        --controllers statefulset,deployment,replicaset,job,serviceaccount,resourcequota,disruption,garbagecollector,pvc-protection,endpoint
    await "the controllers" kubectl get serviceaccount default
    kubectl label namespace default pod-security.kubernetes.io/enforce=restricted
    kubectl create quota team --hard limits.memory=64Gi,limits.cpu=64
    await "the quota" is 0 field quota/team '.status.used.limits\.cpu'
    start kubelet python3 scripts/kubernetes.d/kubelet.py "$work" $host "$programs"
}

# sql NUMBER STATEMENTS
sql() { timeout 120 "$mysql/bin/mysql" -h 127.0.0.1 -P "331$1" -u root -NBe "$2"; }

# db1 and its replica db2.
start_servers() {
    local number
    for number in 1 2; do
        start db$number "$mysql/bin/server" "$work/db$number" --port=331$number --server-id=$number --bind-address='*' \
            --innodb-buffer-pool-size=32M --sync-binlog=1 --innodb-flush-log-at-trx-commit=1
    done
    for number in 1 2; do await db$number sql $number 'SELECT 1'; done
    sql 1 "CREATE USER kingbus IDENTIFIED BY 'password'; GRANT ALL ON *.* TO kingbus;
        CREATE DATABASE shop; CREATE TABLE shop.t (id INT PRIMARY KEY AUTO_INCREMENT)"
    sql 2 "CHANGE REPLICATION SOURCE TO SOURCE_HOST = '$mysql_host', SOURCE_PORT = 3311, SOURCE_USER = 'kingbus', SOURCE_PASSWORD = 'password',
        SOURCE_AUTO_POSITION = 1, SOURCE_SSL = 1; START REPLICA; SET GLOBAL super_read_only = ON"
}

# Runs the commands of the manual.
create_secrets() {
    echo password | tee "$work/up.txt" >"$work/down.txt"
    sed -n '/^    umask/,/^    kubectl create secret generic kingbus-tls/s/^    //p' docs/guides/kubernetes.md | (cd "$work" && sh -e 2>secrets.log)
}
