# The mesh of `npm start`, with each node in a container of its own (docs/operate/deploy.md).
# This is a demonstration. bootstrap/one-node has the file for a real node.
#
#   docker compose up -d                            # or docker-compose; KAIROS_BASE=kairos-base without a registry
#   docker compose logs -f story                    # what happens in the mesh, with commands to try
#   docker compose exec alpha-1 kairos status
#   docker compose --profile monitoring up -d       # with Prometheus and Grafana
#   docker compose down                             # the data stay; --volumes removes them

x-image: &image
  image: ${KAIROS_IMAGE:-kairos-mesh}
  pull_policy: never

x-node: &node
  <<: *image
  restart: unless-stopped
  read_only: true
  cap_drop: [ALL]
  security_opt: ['no-new-privileges:true']
  mem_limit: 512m
  pids_limit: 100
  stop_grace_period: 30s
  environment:
    KAIROS_MONITORING_HOST: 0.0.0.0
    KAIROS_MONITORING_PORT: 9464
  networks: [validators]

# Founders start when there is a genesis, their guests when they have been invited.
x-founder: &founder
  <<: *node
  depends_on:
    founders:
      condition: service_completed_successfully

x-guest: &guest
  <<: *node
  depends_on:
    guests:
      condition: service_completed_successfully

x-volumes: &volumes
  - alpha-1:/mesh/alpha-1
  - alpha-2:/mesh/alpha-2
  - alpha-3:/mesh/alpha-3
  - beta-1:/mesh/beta-1
  - gamma-1:/mesh/gamma-1
  - delta-1:/mesh/delta-1
  - light:/mesh/light
  - witness:/mesh/witness
  - relay:/mesh/relay

services:
  # Four operators make their keys and one genesis.
  founders:
    <<: *image
    # Only this service builds the image, because Docker refuses to write one tag from several builds at once.
    build:
      context: .
      dockerfile: bootstrap/Dockerfile
      args:
        BASE: ${KAIROS_BASE:-node:26-trixie-slim}
    entrypoint: [node, /kairos/bootstrap/local-mesh/volumes.ts, founders]
    user: root
    network_mode: none
    volumes: *volumes
    tmpfs: [/data]

  # alpha-1 invites the other five. Its API answers on its own loopback only.
  guests:
    <<: *image
    entrypoint: [node, /kairos/bootstrap/local-mesh/volumes.ts, guests]
    user: root
    network_mode: service:alpha-1
    volumes: *volumes
    tmpfs: [/data]
    depends_on:
      alpha-1:
        condition: service_started

  # The sensors of the seven sites, which it reaches through the sockets in their volumes.
  story:
    <<: *image
    entrypoint: [node, /kairos/bootstrap/local-mesh/volumes.ts, story]
    user: root
    restart: unless-stopped
    healthcheck:
      disable: true
    network_mode: service:alpha-1
    volumes:
      - alpha-1:/mesh/alpha-1
      - alpha-2:/mesh/alpha-2
      - alpha-3:/mesh/alpha-3
      - beta-1:/mesh/beta-1
      - gamma-1:/mesh/gamma-1
      - delta-1:/mesh/delta-1
      - light:/mesh/light
    tmpfs: [/data]
    depends_on:
      guests:
        condition: service_completed_successfully

  alpha-1:
    <<: *founder
    volumes: ['alpha-1:/data']
  beta-1:
    <<: *founder
    volumes: ['beta-1:/data']
  gamma-1:
    <<: *founder
    volumes: ['gamma-1:/data']
  delta-1:
    <<: *founder
    volumes: ['delta-1:/data']

  alpha-2:
    <<: *guest
    volumes: ['alpha-2:/data']
  alpha-3:
    <<: *guest
    volumes: ['alpha-3:/data']
  witness:
    <<: *guest
    volumes: ['witness:/data']
  relay:
    <<: *guest
    volumes: ['relay:/data']
    networks: [validators, outside]

  # Nobody can dial it, and it sees the relay alone.
  light:
    <<: *node
    volumes: ['light:/data']
    networks: [outside]
    depends_on:
      relay:
        condition: service_healthy

  prometheus:
    image: prom/prometheus:v3.17.1
    profiles: [monitoring]
    networks: [validators, outside]
    ports: ['127.0.0.1:9090:9090']
    volumes:
      - ./bootstrap/monitoring:/etc/prometheus:ro
      - prometheus:/prometheus
  grafana:
    image: grafana/grafana:13.2.3
    profiles: [monitoring]
    networks: [validators]
    ports: ['127.0.0.1:3000:3000']
    environment:
      GF_AUTH_ANONYMOUS_ENABLED: 'true'
    volumes:
      - ./bootstrap/monitoring/grafana/datasources.yml:/etc/grafana/provisioning/datasources/kairos.yml:ro
      - ./bootstrap/monitoring/grafana/dashboards.yml:/etc/grafana/provisioning/dashboards/kairos.yml:ro
      - ./bootstrap/monitoring/grafana/kairos.json:/etc/grafana/provisioning/dashboards/kairos.json:ro

networks:
  validators:
  outside:

volumes:
  alpha-1:
  alpha-2:
  alpha-3:
  beta-1:
  gamma-1:
  delta-1:
  light:
  witness:
  relay:
  prometheus:
