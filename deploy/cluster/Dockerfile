# One machine of the cluster in compose.yaml. Build from the repository root, after `bin/release`.
ARG BASE=debian:13-slim

FROM $BASE AS unpack
ADD target/release/kintsugi-*-jre.tar.gz /release/
RUN mv /release/kintsugi-* /opt/kintsugi

FROM $BASE
# hadolint ignore=DL3008
RUN apt-get update \
    && apt-get install -y --no-install-recommends etcd-client etcd-server haproxy iproute2 \
        openssl patroni postgresql python3-etcd \
    && rm -rf /var/lib/apt/lists/* \
    && groupadd --gid 10001 kintsugi \
    && useradd --no-log-init --uid 10001 --gid 10001 --home-dir /var/lib/kintsugi \
        --shell /usr/sbin/nologin kintsugi
COPY --from=unpack /opt/kintsugi /opt/kintsugi
RUN /opt/kintsugi/bin/kintsugi class-cache \
    || echo "warning: the image has no class cache, so it will start more slowly"
ENV KINTSUGI_NO_BUILD=1
ENTRYPOINT ["bash", "/opt/kintsugi/deploy/cluster/run-machine"]
