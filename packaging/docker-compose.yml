# Three nodes on one machine, to try a cluster. In the project's folder:
#
#     docker build --file packaging/Dockerfile --tag kingbus .
#     export UPSTREAM=mysql://repl@db1:3306 UPSTREAM_PASSWORD=… REPLICA_PASSWORD=…
#     docker compose --file packaging/docker-compose.yml up --detach
#     docker compose --file packaging/docker-compose.yml exec n1 kingbus-ctl status --token-file /keys/token
#
# Replicas on this machine connect to 127.0.0.1, ports 3307 to 3309, as the user repl. The live page is at http://127.0.0.1:8707, without
# TLS; its token is in /keys/token. In production, run each node on a machine of its own.
name: kingbus

x-node: &node
  image: kingbus
  command: [--config, /etc/kingbus/kingbus.yaml, --insecure]
  depends_on:
    keys:
      condition: service_completed_successfully
  restart: on-failure
  # A stopping node transfers leadership, and gives replicas time to receive the rest.
  stop_grace_period: 45s

x-options: &options
  KINGBUS_INITIAL_CLUSTER: n1=n1:7707,n2=n2:7707,n3=n3:7707
  KINGBUS_SECRET_FILE: /keys/secret
  KINGBUS_PEER_LISTEN: 0.0.0.0:7707
  KINGBUS_PEER_TLS_CERT: /keys/peer.pem
  KINGBUS_PEER_TLS_KEY: /keys/peer.key
  KINGBUS_PEER_TLS_CA: /keys/peer.pem
  KINGBUS_MYSQL_LISTEN: 0.0.0.0:3307
  KINGBUS_ADMIN_LISTEN: 0.0.0.0:8707
  KINGBUS_ADMIN_TOKEN_FILE: /keys/token
  KINGBUS_REPLICA_USER: repl
  KINGBUS_REPLICA_PASSWORD_FILE: /keys/replica-password
  KINGBUS_UPSTREAM: ${UPSTREAM:?set it to the MySQL server, as mysql://repl@db1:3306}
  KINGBUS_UPSTREAM_PASSWORD: ${UPSTREAM_PASSWORD:?set it to the password of this user}

services:
  # Creates the files that all nodes need, the first time.
  keys:
    image: kingbus
    environment:
      REPLICA_PASSWORD: ${REPLICA_PASSWORD:?set it to a new password for replicas}
    entrypoint: [sh, -euc]
    command:
      - |
        umask 077
        [ -e token ] || openssl rand -hex 32 > token
        [ ! -e secret ] || exit 0
        printf '%s\n' "$$REPLICA_PASSWORD" > replica-password
        openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 3650 -subj /CN=kingbus -keyout peer.key -out peer.pem
        openssl rand -hex 32 > secret
    volumes: ["keys:/var/lib/kingbus"]

  n1:
    <<: *node
    environment:
      <<: *options
      KINGBUS_NAME: n1
      KINGBUS_MYSQL_ADVERTISE: 127.0.0.1:3307
      KINGBUS_ADMIN_ADVERTISE: n1:8707
    ports: ["127.0.0.1:3307:3307", "127.0.0.1:8707:8707"]
    volumes: ["keys:/keys:ro", "n1:/var/lib/kingbus"]

  n2:
    <<: *node
    environment:
      <<: *options
      KINGBUS_NAME: n2
      KINGBUS_MYSQL_ADVERTISE: 127.0.0.1:3308
      KINGBUS_ADMIN_ADVERTISE: n2:8707
    ports: ["127.0.0.1:3308:3307", "127.0.0.1:8708:8707"]
    volumes: ["keys:/keys:ro", "n2:/var/lib/kingbus"]

  n3:
    <<: *node
    environment:
      <<: *options
      KINGBUS_NAME: n3
      KINGBUS_MYSQL_ADVERTISE: 127.0.0.1:3309
      KINGBUS_ADMIN_ADVERTISE: n3:8707
    ports: ["127.0.0.1:3309:3307", "127.0.0.1:8709:8707"]
    volumes: ["keys:/keys:ro", "n3:/var/lib/kingbus"]

volumes:
  keys:
  n1:
  n2:
  n3:
