# Runs three nodes on one machine. Create certs/ as described in README.md, and then run: docker compose up --build --wait
# No node depends on another node's health check, because the first startup needs all three nodes.
name: dengine

x-node: &node
  build:
    context: ../..
    dockerfile: examples/deployment/Dockerfile
  restart: unless-stopped
  stop_grace_period: 30s
  read_only: true
  tmpfs: [/tmp]
  cap_drop: [ALL]

# Settings for running the dengine CLI inside a container.
x-client: &client
  DENGINE_ENDPOINTS: node1:9081,node2:9081,node3:9081
  DENGINE_CACERT: /etc/dengine-tls/ca.pem
  DENGINE_CERT: /etc/dengine-tls/client.pem
  DENGINE_KEY: /etc/dengine-tls/client-key.pem

services:
  node1:
    <<: *node
    environment: { <<: *client, DENGINE__CLUSTER__NODE_ID: "1" }
    ports: ["127.0.0.1:9081:9081", "127.0.0.1:8081:8081"]
    volumes: ["node1:/var/lib/dengine", "./dengine.toml:/etc/dengine/dengine.toml:ro", "./certs:/etc/dengine-tls:ro"]
  node2:
    <<: *node
    environment: { <<: *client, DENGINE__CLUSTER__NODE_ID: "2" }
    ports: ["127.0.0.1:9082:9081", "127.0.0.1:8082:8081"]
    volumes: ["node2:/var/lib/dengine", "./dengine.toml:/etc/dengine/dengine.toml:ro", "./certs:/etc/dengine-tls:ro"]
  node3:
    <<: *node
    environment: { <<: *client, DENGINE__CLUSTER__NODE_ID: "3" }
    ports: ["127.0.0.1:9083:9081", "127.0.0.1:8083:8081"]
    volumes: ["node3:/var/lib/dengine", "./dengine.toml:/etc/dengine/dengine.toml:ro", "./certs:/etc/dengine-tls:ro"]

volumes:
  node1:
  node2:
  node3:
