# The first release, which had no image of its own. The context is a checkout of its commit.
ARG BASE
FROM $BASE
WORKDIR /kairos
COPY . .
# Its lock file lacks the tools of other platforms, so `npm ci` refuses it. `npm install` keeps the locked versions.
RUN npm install --omit=dev --ignore-scripts --no-audit --no-fund --no-update-notifier \
  && chmod -R a+rX /kairos && chmod a+x node/bin.js && ln -s /kairos/node/bin.js /usr/local/bin/kairos \
  && mkdir -p -m 700 /data && chown 1000:1000 /data
ENV NODE_ENV=production KAIROS_PATH=/data
WORKDIR /data
USER 1000:1000
ENTRYPOINT ["kairos"]
