# Build from the repository root, after `bin/release`:
#   docker build -f deploy/Dockerfile -t kintsugi .
ARG BASE=debian:13-slim

FROM $BASE AS unpack
ADD target/release/kintsugi-*-jre.tar.gz /release/
RUN mv /release/kintsugi-* /opt/kintsugi

FROM $BASE
# openssl brings libcrypto, whose package has different names in different releases.
# smartmontools is for deploy/collect-smart, which runs in a container of its own.
# tini reaps the embedded PostgreSQL, which detaches from the node. New named volumes take their
# owner from the mount points that are created here.
# hadolint ignore=DL3008
RUN apt-get update \
    && apt-get install -y --no-install-recommends curl openssl smartmontools tini tzdata \
    && rm -rf /var/lib/apt/lists/* \
    && groupadd --gid 10001 kintsugi \
    && useradd --no-log-init --uid 10001 --gid 10001 --home-dir /var/lib/kintsugi \
        --shell /usr/sbin/nologin kintsugi \
    && install -d -o kintsugi -g kintsugi -m 0750 /var/lib/kintsugi /mnt/a /mnt/b /mnt/c /mnt/d \
    && install -d -o kintsugi -g root -m 0770 /data /bitnami/minio/data
COPY --from=unpack /opt/kintsugi /opt/kintsugi
RUN install -t /usr/local/bin /opt/kintsugi/deploy/container/kintsugi /opt/kintsugi/deploy/container/mc \
    && for name in minio docker-entrypoint.sh; do ln -s /usr/local/bin/kintsugi "/usr/bin/$name"; done
RUN /opt/kintsugi/bin/kintsugi class-cache \
    || echo "warning: the image has no class cache, so it will start more slowly"

# A class cache that a container creates would be lost with it.
ENV KINTSUGI_DATA=/var/lib/kintsugi KINTSUGI_NO_BUILD=1
# The entry point changes from root to the node's user, unless the container is given one.
WORKDIR /var/lib/kintsugi
VOLUME /var/lib/kintsugi /data
EXPOSE 9000 9001
HEALTHCHECK --interval=30s --timeout=10s --start-period=120s \
    CMD ["bash", "/opt/kintsugi/deploy/container/healthcheck"]
ENTRYPOINT ["tini", "--", "/usr/local/bin/kintsugi"]
CMD ["serve"]
