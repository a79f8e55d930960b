# Analytics alone: a control and any number of workers. See docs/how-to/analytics.md.
#   export KINTSUGI_ADMIN_TOKEN=$(openssl rand -hex 24)
#   docker compose up --build --scale worker=3
name: kintsugi-analytics

x-process: &process
  build: {context: ../.., dockerfile: deploy/Dockerfile}
  restart: unless-stopped
  logging: {driver: json-file, options: {max-size: 20m, max-file: "5"}}
  environment:
    KINTSUGI_ADMIN_TOKEN: ${KINTSUGI_ADMIN_TOKEN:?generate one with openssl rand -hex 24}
    KINTSUGI_LISTEN: 0.0.0.0
    KINTSUGI_HEAP: 512m
    CONTROL_HOST: control
  healthcheck:
    test: [CMD-SHELL, "curl -fs localhost:8080/livez || curl -fs localhost:8081/livez"]
    interval: 10s
    start_period: 60s

services:
  control:
    <<: *process
    command: [control]
    ports: ["127.0.0.1:8080:8080"]
    volumes: ["control:/var/lib/kintsugi"]

  # A worker's id is its container's host name, and its data is in the image's anonymous volume.
  # A container that is recreated, as opposed to restarted, is therefore a new and empty worker.
  worker:
    <<: *process
    command: [worker]
    depends_on: [control]
    deploy: {replicas: 3}
    ports: ["127.0.0.1:8081-8089:8081"]

volumes:
  control:
