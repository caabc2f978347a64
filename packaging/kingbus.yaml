# Options of kingbus-node, without their dashes. "man kingbus-node" lists all, and /usr/share/doc/kingbus/docs/operating.md explains how to set
# up a cluster. The service does not start before this file is edited. After a change: systemctl restart kingbus
#
# The user kingbus must be able to read the files that are named here: install -o kingbus -g kingbus -m 600 FILE /etc/kingbus/

data-dir: /var/lib/kingbus

# The MySQL server to read from.
#upstream: mysql://repl@db1:3306
#upstream-password-file: /etc/kingbus/up.txt

# Where replicas connect, and the first user for them. By default, only this machine can connect.
#mysql-listen: 0.0.0.0:3307
#replica-user: repl
#replica-password-file: /etc/kingbus/down.txt

# A cluster of three nodes. This is the first; the others have another name, other certificates and other addresses after "advertise".
#name: n1
#initial-cluster: n1=kb1:7707,n2=kb2:7707,n3=kb3:7707
#secret-file: /etc/kingbus/secret
#mysql-advertise: kb1:3307
#peer-listen: 0.0.0.0:7707
#peer-tls-cert: /etc/kingbus/n1.pem
#peer-tls-key: /etc/kingbus/n1.key
#peer-tls-ca: /etc/kingbus/ca.pem

# kingbus-ctl and monitoring on other machines.
#admin-listen: 0.0.0.0:8707
#admin-advertise: kb1:8707
#admin-tls-cert: /etc/kingbus/n1.pem
#admin-tls-key: /etc/kingbus/n1.key
#admin-token-file: /etc/kingbus/token

# A program that the leader runs before and after each change of the MySQL primary. Set it on all nodes.
#failover-hook: /usr/local/bin/kingbus-hook

# One JSON object for each log line.
#log-format: json
