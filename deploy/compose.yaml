# Three nodes with their gateways, behind load balancers on one host, to try a real cluster:
#
#   echo BURSAR_ROOT_TOKEN=bt_$(openssl rand -hex 24) > deploy/.env
#   docker compose -f deploy/compose.yaml up --build
#
# Open the setup link that a node prints. The console is on localhost:7080, the gateway on localhost:7060,
# and the data plane on localhost:7000. The console is node1's, so it is away while node1 is stopped.

x-node: &node
  image: bursar
  pull_policy: never
  depends_on:
    master-key:
      condition: service_completed_successfully
  environment: &env
    BURSAR_DATA_DIR: /var/lib/bursar
    BURSAR_HTTP_ADDR: 0.0.0.0:7070
    BURSAR_ADMIN_ADDR: 0.0.0.0:7080
    BURSAR_GATEWAY_ADDR: 0.0.0.0:7060
    BURSAR_PUBLIC_URL: http://localhost:7080
    BURSAR_GATEWAY_URL: http://localhost:7060
    BURSAR_SETUP_LINK: "true"
    BURSAR_PROVIDER_ALLOW: 10.0.0.0/8,172.16.0.0/12,192.168.0.0/16
    BURSAR_STOP_DELAY: 3s
    BURSAR_MASTER_KEY_FILE: /certs/master-key
    # The volume that all nodes share is the ledger's archive. For a bucket, use s3://BUCKET/PREFIX and add AWS_* variables.
    BURSAR_ARCHIVE: file:///archive
    BURSAR_JOIN: node1:7091,node2:7091,node3:7091
    BURSAR_BOOTSTRAP_EXPECT: "3"
    BURSAR_REPLACE_AFTER: 1m
    BURSAR_TLS_CA: /certs/ca.pem
    BURSAR_ROOT_TOKEN: ${BURSAR_ROOT_TOKEN:?choose one, for example bt_ and 48 hex digits}
  stop_grace_period: 11m
  restart: unless-stopped
  read_only: true
  cap_drop: [ALL]
  security_opt: ["no-new-privileges:true"]

services:
  # Makes a CA and a certificate for each node, once. They last ten years.
  certs:
    image: bursar
    build:
      context: ..
      dockerfile: deploy/Dockerfile
    command: [certs, make, --dir, /certs, --days, "3653", --skip-existing, node1, node2, node3]
    volumes: ["certs:/certs"]

  master-key:
    image: bursar
    pull_policy: never
    depends_on:
      certs:
        condition: service_completed_successfully
    command: [certs, master-key, --skip-existing, /certs/master-key]
    volumes: ["certs:/certs"]

  node1:
    <<: *node
    environment: { <<: *env, BURSAR_NODE_ID: node1, BURSAR_PEER_ADDR: "node1:7090", BURSAR_GOSSIP_ADDR: "node1:7091", BURSAR_TLS_CERT: /certs/node1.pem, BURSAR_TLS_KEY: /certs/node1-key.pem }
    volumes: ["certs:/certs:ro", "node1:/var/lib/bursar", "archive:/archive"]
    ports: ["127.0.0.1:7080:7080"]

  node2:
    <<: *node
    environment: { <<: *env, BURSAR_NODE_ID: node2, BURSAR_PEER_ADDR: "node2:7090", BURSAR_GOSSIP_ADDR: "node2:7091", BURSAR_TLS_CERT: /certs/node2.pem, BURSAR_TLS_KEY: /certs/node2-key.pem }
    volumes: ["certs:/certs:ro", "node2:/var/lib/bursar", "archive:/archive"]

  node3:
    <<: *node
    environment: { <<: *env, BURSAR_NODE_ID: node3, BURSAR_PEER_ADDR: "node3:7090", BURSAR_GOSSIP_ADDR: "node3:7091", BURSAR_TLS_CERT: /certs/node3.pem, BURSAR_TLS_KEY: /certs/node3-key.pem }
    volumes: ["certs:/certs:ro", "node3:/var/lib/bursar", "archive:/archive"]

  # Docker's DNS has no name for a stopped node, and the node may return at another address. So both balancers follow DNS.
  lb:
    image: haproxy:2.8
    depends_on: [node1, node2, node3]
    environment: { BURSAR_FOLLOW_DNS: "true", BURSAR_LB: ":7000", BURSAR_1: "node1:7070", BURSAR_2: "node2:7070", BURSAR_3: "node3:7070" }
    volumes: ["./haproxy.cfg:/usr/local/etc/haproxy/haproxy.cfg:ro"]
    ports: ["127.0.0.1:7000:7000"]
    restart: unless-stopped

  gateway:
    image: haproxy:2.8
    depends_on: [node1, node2, node3]
    environment: { BURSAR_FOLLOW_DNS: "true", BURSAR_LB: ":7060", BURSAR_1: "node1:7060", BURSAR_2: "node2:7060", BURSAR_3: "node3:7060" }
    volumes: ["./haproxy-gateway.cfg:/usr/local/etc/haproxy/haproxy.cfg:ro"]
    ports: ["127.0.0.1:7060:7060"]
    restart: unless-stopped
    # HAProxy's image stops with SIGUSR1, which lets streams end.
    stop_grace_period: 11m

volumes: { certs: {}, archive: {}, node1: {}, node2: {}, node3: {} }
