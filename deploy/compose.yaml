# Three nodes and a load balancer on one host, to try a real cluster:
#
#   export BURSAR_ROOT_TOKEN=bt_$(openssl rand -hex 24)
#   docker compose -f deploy/compose.yaml up --build
#   curl -H "Authorization: Bearer $BURSAR_ROOT_TOKEN" localhost:7080/v1/cluster
#
# Data plane on localhost:7000 (through HAProxy), control plane on localhost:7080.

x-node: &node
  image: bursar
  build:
    context: ..
    dockerfile: deploy/Dockerfile
  depends_on:
    certs:
      condition: service_completed_successfully
  environment: &env
    BURSAR_DATA_DIR: /var/lib/bursar
    BURSAR_HTTP_ADDR: 0.0.0.0:7070
    BURSAR_ADMIN_ADDR: 0.0.0.0:7080
    BURSAR_JOIN: node1:7091,node2:7091,node3:7091
    BURSAR_BOOTSTRAP_EXPECT: "3"
    BURSAR_TLS_CA: /certs/ca.pem
    BURSAR_ROOT_TOKEN: ${BURSAR_ROOT_TOKEN:?choose one, for example bt_ and 48 hex digits}
  stop_grace_period: 11m
  restart: unless-stopped
  read_only: true
  cap_drop: [ALL]
  security_opt: ["no-new-privileges:true"]

services:
  # Makes a CA and a certificate for each node, once.
  certs:
    image: bursar
    build:
      context: ..
      dockerfile: deploy/Dockerfile
    command: [certs, make, --dir, /certs, --skip-existing, node1, node2, node3]
    volumes: ["certs:/certs"]

  node1:
    <<: *node
    environment: { <<: *env, BURSAR_NODE_ID: node1, BURSAR_PEER_ADDR: "node1:7090", BURSAR_GOSSIP_ADDR: "node1:7091", BURSAR_TLS_CERT: /certs/node1.pem, BURSAR_TLS_KEY: /certs/node1-key.pem }
    volumes: ["certs:/certs:ro", "node1:/var/lib/bursar"]
    ports: ["127.0.0.1:7080:7080"]

  node2:
    <<: *node
    environment: { <<: *env, BURSAR_NODE_ID: node2, BURSAR_PEER_ADDR: "node2:7090", BURSAR_GOSSIP_ADDR: "node2:7091", BURSAR_TLS_CERT: /certs/node2.pem, BURSAR_TLS_KEY: /certs/node2-key.pem }
    volumes: ["certs:/certs:ro", "node2:/var/lib/bursar"]

  node3:
    <<: *node
    environment: { <<: *env, BURSAR_NODE_ID: node3, BURSAR_PEER_ADDR: "node3:7090", BURSAR_GOSSIP_ADDR: "node3:7091", BURSAR_TLS_CERT: /certs/node3.pem, BURSAR_TLS_KEY: /certs/node3-key.pem }
    volumes: ["certs:/certs:ro", "node3:/var/lib/bursar"]

  lb:
    image: haproxy:2.8
    depends_on: [node1, node2, node3]
    environment: { BURSAR_LB: ":7000", BURSAR_1: "node1:7070", BURSAR_2: "node2:7070", BURSAR_3: "node3:7070" }
    volumes: ["./haproxy.cfg:/usr/local/etc/haproxy/haproxy.cfg:ro"]
    ports: ["127.0.0.1:7000:7000"]

volumes: { certs: {}, node1: {}, node2: {}, node3: {} }
