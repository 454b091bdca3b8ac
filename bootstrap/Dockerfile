# One node of Kairos (docs/operate/deploy.md):
#
#   docker build -f bootstrap/Dockerfile -t kairos-mesh .
#
# Any image with glibc, a Node 26 and npm is a base; bootstrap/base-image makes one without a registry.
ARG BASE=node:26-trixie-slim

FROM $BASE AS packages
WORKDIR /kairos
COPY package.json package-lock.json ./
# No install script has to run: the base has its own Node, and classic-level comes with its binary. What only a compiler
# or an editor reads is half of the packages.
RUN npm ci --omit=dev --omit=optional --ignore-scripts --no-audit --no-fund --no-update-notifier \
  && find node_modules -type f \( -name '*.map' -o -name '*.d.ts' -o -name '*.d.cts' -o -name '*.d.mts' \
    -o -iname 'readme*' -o -iname 'changelog*' \) -delete \
  && find node_modules/classic-level/prebuilds -mindepth 1 -maxdepth 1 ! -name 'linux*' -exec rm -rf {} +

FROM $BASE AS sources
COPY . /kairos
# A checkout may be readable by its owner only.
RUN chmod -R a+rX /kairos && chmod a+x /kairos/node/bin.js

FROM $BASE AS built
WORKDIR /kairos
COPY package.json package-lock.json ./
RUN npm ci --ignore-scripts --no-audit --no-fund --no-update-notifier
COPY . .
RUN node bootstrap/build/page.js && node -e "import('./bootstrap/build/bundle.js').then(({ bundle }) => bundle())"

FROM $BASE
ARG VERSION=0.10.0
LABEL org.opencontainers.image.title="Kairos" \
  org.opencontainers.image.description="A node of a peer-to-peer mesh" \
  org.opencontainers.image.version="$VERSION" \
  org.opencontainers.image.licenses="Apache-2.0 OR MIT"
ENV NODE_ENV=production KAIROS_PATH=/data NODE_COMPILE_CACHE=/var/cache/kairos
# With this, glibc returns freed memory to the system.
ENV GLIBC_TUNABLES=glibc.malloc.arena_max=1:glibc.malloc.mmap_threshold=131072:glibc.malloc.trim_threshold=4194304
COPY --from=packages /kairos/node_modules /kairos/node_modules
COPY --from=sources /kairos /kairos
COPY --from=built /kairos/dist/page /kairos/dist/page
COPY --from=built /kairos/dist/phone /kairos/dist/phone
# A node starts from the bundle for as long as this file is as old as it was then.
COPY --from=built /kairos/node_modules/.package-lock.json /kairos/node_modules/
COPY --from=built /kairos/node_modules/.cache /kairos/node_modules/.cache
RUN mkdir -p -m 700 /data /var/cache/kairos && chown 1000:1000 /data /var/cache/kairos \
  && ln -s /kairos/node/bin.js /usr/local/bin/kairos
WORKDIR /data
# The user `node` of the official images; as a number, so that Kubernetes sees that it is not root.
USER 1000:1000
# Compiles the sources for all later starts: the root file system may be read-only then.
RUN node /kairos/bootstrap/build/first-start.js
VOLUME /data
EXPOSE 18789
STOPSIGNAL SIGTERM
HEALTHCHECK --interval=10s --timeout=20s --start-period=2m CMD ["node", "/kairos/bootstrap/ready.js"]
ENTRYPOINT ["kairos"]
CMD ["run"]
