# Takes the place of a MinIO service: the same name, ports, root credentials and health check.
# Copy the data first; see docs/how-to/move-on-one-machine.md.
name: kintsugi-minio

services:
  minio:
    image: kintsugi
    build: {context: ../.., dockerfile: deploy/Dockerfile}
    command: [serve, /mnt/a, /mnt/b, /mnt/c]
    environment:
      KINTSUGI_S3_ACCESS_KEY: ${MINIO_ROOT_USER:?}
      KINTSUGI_S3_SECRET_KEY: ${MINIO_ROOT_PASSWORD:?}
      KINTSUGI_S3_PORT: "9000"
      KINTSUGI_HTTP_PORT: "9001"
      # As in MinIO without certificates. Remove both lines to use TLS.
      KINTSUGI_TLS: "off"
      KINTSUGI_ALLOW_PLAIN_HTTP: "true"
    ports: ["9000:9000", "9001:9001"]
    healthcheck:
      # The image has no mc, so replace `mc ready local` with this.
      test: [CMD, curl, -f, "http://localhost:9000/minio/health/live"]
      interval: 5s
      start_period: 120s
    volumes:
      - data:/var/lib/kintsugi
      # For real protection, bind an empty directory of each disk, owned by uid 10001.
      - disk-a:/mnt/a
      - disk-b:/mnt/b
      - disk-c:/mnt/c
    shm_size: 256m
    restart: unless-stopped
    logging: {driver: json-file, options: {max-size: 20m, max-file: "5"}}
    stop_grace_period: 90s

  # Stands for the init container that you have. It needs no change.
  init:
    image: minio/mc
    depends_on:
      minio: {condition: service_healthy}
    environment:
      MINIO_URL: http://minio:9000
      MINIO_ROOT_USER: ${MINIO_ROOT_USER:?}
      MINIO_ROOT_PASSWORD: ${MINIO_ROOT_PASSWORD:?}
      APP_SECRET_KEY: ${APP_SECRET_KEY:?}
    entrypoint: [sh, /init.sh]
    volumes: ["./init.sh:/init.sh:ro"]

volumes:
  data:
  disk-a:
  disk-b:
  disk-c:
