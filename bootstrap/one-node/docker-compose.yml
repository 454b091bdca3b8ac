# One node that keeps its data, and starts again after a boot (docs/operate/deploy.md). In this directory:
#
#   KAIROS_TICKET=kairos1… docker compose up -d     # without a ticket, the node creates a mesh
#   docker compose exec kairos kairos status

services:
  kairos:
    image: ${KAIROS_IMAGE:-kairos-mesh}
    pull_policy: never
    build:
      context: ../..
      dockerfile: bootstrap/Dockerfile
      args:
        BASE: ${KAIROS_BASE:-node:26-trixie-slim}
    # A new node takes this name.
    hostname: ${KAIROS_NAME:-kairos}
    environment:
      TICKET: ${KAIROS_TICKET:-}
      # The address at which other machines reach this one, such as /dns4/HOST/tcp/18789.
      KAIROS_NETWORK_ANNOUNCE:
    entrypoint:
      - sh
      - -c
      - |
        trap exit TERM
        if [ ! -e /data/genesis ]; then
          if [ -n "$$TICKET" ]; then kairos join "$$TICKET" --profile server; else kairos init --profile server; fi &
          wait $$! || exit
        fi
        exec kairos run
    ports: ['${KAIROS_PORT:-18789}:18789']
    volumes: ['data:/data']
    restart: unless-stopped
    stop_grace_period: 30s
    read_only: true
    cap_drop: [ALL]
    security_opt: ['no-new-privileges:true']

volumes:
  data:
