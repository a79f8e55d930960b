# Three nodes with four disks each, PostgreSQL and HAProxy on one host, for evaluation.
# Run ./create-secrets first, and `kintsugi cluster found` once after the first start.
# See docs/how-to/deploy-a-cluster.md.
name: kintsugi-cluster

x-node: &node
  image: kintsugi
  build:
    context: ../..
    dockerfile: deploy/Dockerfile
  command: [serve, /mnt/a, /mnt/b, /mnt/c, /mnt/d]
  secrets: [postgres.uri, cluster.key, admin.token, s3.secret, ca.pem, node.pem, node.key]
  depends_on:
    postgres:
      condition: service_healthy
  read_only: true
  tmpfs:
    - /tmp:exec,mode=1777
  cap_drop: [ALL]
  security_opt: ["no-new-privileges:true"]
  ulimits:
    nofile: 65536
  restart: unless-stopped
  stop_grace_period: 90s

x-environment: &environment
  KINTSUGI_PEERS: 172.30.57.11,172.30.57.12,172.30.57.13
  KINTSUGI_CLUSTER_CERTS: /run/secrets
  KINTSUGI_CLUSTER_KEY_FILE: /run/secrets/cluster.key
  KINTSUGI_POSTGRES_FILE: /run/secrets/postgres.uri
  KINTSUGI_ADMIN_TOKEN_FILE: /run/secrets/admin.token
  KINTSUGI_S3_ACCESS_KEY: kintsugi
  KINTSUGI_S3_SECRET_KEY_FILE: /run/secrets/s3.secret
  # HAProxy terminates TLS, and only HAProxy can reach the private network from outside.
  KINTSUGI_TLS: "off"
  KINTSUGI_ALLOW_PLAIN_HTTP: "true"
  # The range from which HAProxy gets its address.
  KINTSUGI_TRUSTED_PROXIES: 172.30.57.128/25

services:
  n1:
    <<: *node
    environment:
      <<: *environment
      KINTSUGI_NODE: n1
      KINTSUGI_CLUSTER_ADDRESS: 172.30.57.11
    networks:
      private:
        ipv4_address: 172.30.57.11
    volumes: [n1:/var/lib/kintsugi, n1-a:/mnt/a, n1-b:/mnt/b, n1-c:/mnt/c, n1-d:/mnt/d]

  n2:
    <<: *node
    environment:
      <<: *environment
      KINTSUGI_NODE: n2
      KINTSUGI_CLUSTER_ADDRESS: 172.30.57.12
    networks:
      private:
        ipv4_address: 172.30.57.12
    volumes: [n2:/var/lib/kintsugi, n2-a:/mnt/a, n2-b:/mnt/b, n2-c:/mnt/c, n2-d:/mnt/d]

  n3:
    <<: *node
    environment:
      <<: *environment
      KINTSUGI_NODE: n3
      KINTSUGI_CLUSTER_ADDRESS: 172.30.57.13
    networks:
      private:
        ipv4_address: 172.30.57.13
    volumes: [n3:/var/lib/kintsugi, n3-a:/mnt/a, n3-b:/mnt/b, n3-c:/mnt/c, n3-d:/mnt/d]

  postgres:
    image: postgres:17
    environment:
      POSTGRES_USER: kintsugi
      POSTGRES_PASSWORD_FILE: /run/secrets/postgres.password
    secrets: [postgres.password]
    networks: [private]
    volumes: [postgres:/var/lib/postgresql/data]
    shm_size: 256m
    healthcheck:
      test: [CMD, pg_isready, --host, 127.0.0.1, --username, kintsugi]
      interval: 2s
      retries: 60
    restart: unless-stopped

  haproxy:
    image: haproxy:3.2
    ports:
      - "9000:9000"
      - "9001:9001"
    secrets: [haproxy.pem]
    networks: [public, private]
    volumes: ["./haproxy.cfg:/usr/local/etc/haproxy/haproxy.cfg:ro"]
    restart: unless-stopped

networks:
  public:
  private:
    internal: true
    ipam:
      config:
        - subnet: 172.30.57.0/24
          ip_range: 172.30.57.128/25

secrets:
  postgres.password: {file: secrets/postgres.password}
  postgres.uri: {file: secrets/postgres.uri}
  cluster.key: {file: secrets/cluster.key}
  admin.token: {file: secrets/admin.token}
  s3.secret: {file: secrets/s3.secret}
  haproxy.pem: {file: secrets/haproxy.pem}
  ca.pem: {file: secrets/bus/node/ca.pem}
  node.pem: {file: secrets/bus/node/node.pem}
  node.key: {file: secrets/bus/node/node.key}

volumes:
  postgres:
  n1:
  n1-a:
  n1-b:
  n1-c:
  n1-d:
  n2:
  n2-a:
  n2-b:
  n2-c:
  n2-d:
  n3:
  n3-a:
  n3-b:
  n3-c:
  n3-d:
