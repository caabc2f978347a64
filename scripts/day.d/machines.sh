# Machines for scripts/day: Debian with systemd, each in namespaces of its own, on a network that leads nowhere else.
# shellcheck shell=bash

# Each machine has the folder $folder/machines/NAME with its root, and a file "pid" with the id of its systemd.
network=127.0.47 # The kernel sends packets to these addresses to no other machine, even if something here is wrong.
# shellcheck source=/dev/null
release=$(. /etc/os-release && echo "$VERSION_CODENAME")
debian=$cache/debian-$release # of the same release as this machine, for which the package was built
declare -A number=([kb1]=1 [kb2]=2 [kb3]=3 [kb4]=4 [kb5]=5 [db1]=11 [db2]=12 [db3]=13 [db5]=15 [desk]=20)

# prepare_debian: unpacks the Debian that all machines share.
prepare_debian() {
    local mirror name log=$cache/debian.log
    [ ! -d "$debian" ] || return 0
    # shellcheck disable=SC2016 # expanded by apt-get
    mirror=${KINGBUS_DEBIAN_MIRROR:-$(apt-get indextargets --format '$(REPO_URI)' "Codename: $release" 'Identifier: Packages' | head -n 1)}
    say "Unpack $release into $debian (about a minute, once)"
    rm -rf --one-file-system "$debian.tmp"
    # The package's own dependencies are here, because the machines cannot download anything.
    debootstrap --variant=minbase --include=systemd-sysv,dbus,sudo,openssl,ca-certificates,libyaml-0-2,libzstd1,zlib1g,curl \
        "$release" "$debian.tmp" "$mirror" >"$log" 2>&1 || fail "debootstrap failed; see $log. KINGBUS_DEBIAN_MIRROR names another mirror"
    {
        echo "127.0.0.1 localhost"
        for name in "${!number[@]}"; do echo "$network.${number[$name]} $name"; done
    } >"$debian.tmp/etc/hosts"
    chroot "$debian.tmp" sh -euc '
        useradd --create-home --groups adm --shell /bin/bash admin
        echo "admin ALL=(ALL) NOPASSWD: ALL" >/etc/sudoers.d/admin
        # MySQL is there.
        chmod 711 /root
        # Empty, so that each machine gets its own, and does not take this for its first boot.
        : >/etc/machine-id
        rm -f /etc/systemd/system/timers.target.wants/*'
    # The editor of sudoedit and systemctl edit, which writes what is in this file.
    # shellcheck disable=SC2016 # expanded on the machine
    printf '#!/bin/sh\ncat /home/admin/next-edit >"$1"\n' >"$debian.tmp/usr/bin/editor"
    chmod +x "$debian.tmp/usr/bin/editor"
    mv -T "$debian.tmp" "$debian"
}

# make_network: connects the machines of this namespace with a bridge.
make_network() {
    ip link set lo up
    ip link add bridge0 type bridge
    ip link set bridge0 up
    mkdir "$folder/cgroup"
    mount -t cgroup2 cgroup2 "$folder/cgroup"
}

# boot NAME ADDRESS ROOT LOWER UPPER ARCHIVE MYSQL…: becomes the systemd of a machine. It runs in new namespaces, with the old /proc.
boot() {
    local name=$1 address=$2 root=$3 lower=$4 upper=$5 archive=$6 path
    shift 6
    # A successor has the same hardware address, so that the others reach it at once.
    ip link add eth0 address "$(printf '02:00:00:00:00:%02x' "${address##*.}")" type veth peer name "$name" netns /proc/1/ns/net
    nsenter --net=/proc/1/ns/net ip link set "$name" master bridge0 up
    ip link set lo up
    # Without the whole 127.0.0.0/8, the other machines' addresses are not this machine's own.
    ip address add 127.0.0.1/32 dev lo
    ip address delete 127.0.0.1/8 dev lo
    ip address add "$address/24" dev eth0
    ip link set eth0 up
    mkdir -p "$upper/etc"
    echo "$name" >"$upper/etc/hostname"
    mount -t overlay overlay -o "volatile,lowerdir=$lower,upperdir=$upper,workdir=$upper.work" "$root"
    for path in "$@"; do
        mkdir -p "$root$path"
        mount --bind -o ro "$path" "$root$path"
    done
    mkdir -p "$root/mnt/archive"
    mount --bind "$archive" "$root/mnt/archive"
    mount -t proc proc "$root/proc"
    echo 1 >"$root/proc/sys/net/ipv4/conf/eth0/route_localnet"
    # Settings of the kernel are those of the real machine.
    for path in sys sysrq-trigger; do
        [ -e "$root/proc/$path" ] || continue
        mount --bind "$root/proc/$path" "$root/proc/$path"
        mount -o remount,bind,ro "$root/proc/$path"
    done
    mount -t sysfs -o ro sysfs "$root/sys"
    mount -t cgroup2 cgroup2 "$root/sys/fs/cgroup"
    mount -t tmpfs -o mode=755 tmpfs "$root/run"
    mount -t tmpfs -o mode=755 tmpfs "$root/dev"
    mkdir "$root/dev/pts" "$root/dev/shm"
    mount -t devpts -o newinstance,ptmxmode=0666,mode=620,gid=5 devpts "$root/dev/pts"
    mount -t tmpfs tmpfs "$root/dev/shm"
    for path in null zero full random urandom tty; do
        touch "$root/dev/$path"
        mount --bind "/dev/$path" "$root/dev/$path"
    done
    ln -s pts/ptmx "$root/dev/ptmx"
    ln -s /proc/self/fd "$root/dev/fd"
    ln -s fd/0 "$root/dev/stdin"
    ln -s fd/1 "$root/dev/stdout"
    ln -s fd/2 "$root/dev/stderr"
    mkdir "$root/run/old"
    cd "$root"
    pivot_root . run/old
    umount --lazy /run/old
    exec env -i container=kingbus /lib/systemd/systemd --show-status=no
}

# start_machine NAME
start_machine() {
    local name=$1 home=$folder/machines/$1 group=$folder/cgroup/kingbus-day/$1 starter
    mkdir -p "$home/root" "$home/upper" "$home/upper.work" "$group"
    (
        echo "$BASHPID" >"$group/cgroup.procs"
        exec unshare --net --mount --pid --uts --ipc --cgroup --fork --kill-child bash -euc "$(declare -f boot); boot \"\$@\"" boot \
            "$name" "$network.${number[$name]}" "$home/root" "$shared:$debian" "$home/upper" "$folder/archive" "${mysql_folders[@]}"
    ) </dev/null >"$home/console" 2>&1 &
    starter=$!
    # Before that, the starter has another child for a moment.
    wait_for 30 "$name to start" pgrep --parent "$starter" --exact systemd
    pgrep --parent "$starter" >"$home/pid"
    wait_for 60 "$name to be ready" has_booted "$name"
}

has_booted() { on "$1" systemctl is-system-running | grep -qE 'running|degraded'; }

# cut_power NAME: the machine goes silent without closing a connection, and its disk is gone.
cut_power() {
    local id
    id=$(<"$folder/machines/$1/pid")
    ip link delete "$1"
    kill -KILL "$id"
    wait_for 30 "$1 to end" remove_groups "$1"
    rm -rf --one-file-system "$folder/machines/$1"
}

# reboot NAME: stops all services in their order, and starts the machine again with its disk.
reboot() {
    local home=$folder/machines/$1 id
    id=$(<"$home/pid")
    on "$1" systemctl --no-block poweroff || true
    wait_for 180 "$1 to stop" is_off "$id"
    ip link delete "$1" 2>/dev/null || true
    wait_for 30 "$1 to end" remove_groups "$1"
    # It marks the disk as not synced.
    rm -rf "$home/upper.work"
    start_machine "$1"
}

# is_off PID: whether the machine with this first process has ended. At its end, systemd stops all processes for a moment. An nsenter then stops
# itself, too, and the machine waits until it has collected its child.
is_off() {
    pkill -CONT --full "^nsenter --target $1 " || true
    has_ended "$1"
}

# end_machines: ends them all at once, and removes what they leave in the real machine's control groups.
end_machines() {
    local file
    for file in "$folder"/machines/*/pid; do
        [ ! -s "$file" ] || kill -KILL "$(<"$file")" 2>/dev/null || true
    done
    wait_for 30 "the machines to end" remove_groups
    umount "$folder/cgroup"
}

# remove_groups [MACHINE]
remove_groups() { find "$folder/cgroup/kingbus-day/${1:-}" -depth -type d -exec rmdir {} +; }

# on MACHINE COMMAND…: runs a command on a machine as root.
on() {
    local id
    id=$(<"$folder/machines/$1/pid")
    shift
    nsenter --target "$id" --mount --uts --ipc --net --pid --cgroup \
        env -i HOME=/root LANG=C.UTF-8 PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin "$@"
}

# copy FROM TO FILE…: copies files between the home directories of the administrators of two machines.
copy() {
    local from=$1 to=$2
    shift 2
    on "$from" tar -C /home/admin -c "$@" | on "$to" tar -C /home/admin -x
}

# write MACHINE PATH: writes a file from standard input. The administrator owns it if it is in his home directory.
write() {
    # shellcheck disable=SC2016 # expanded on the machine
    on "$1" sh -euc 'mkdir -p "${1%/*}"; cat >"$1"; case $1 in /home/admin/*) chown -R admin: /home/admin ;; esac' - "$2"
}
