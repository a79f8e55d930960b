# Bitnami's image: no command, its own data directory, and the image's health check.
services:
  minio:
    image: ${IMAGE}
    environment:
      - MINIO_ROOT_USER=${ROOT_USER}
      - MINIO_ROOT_PASSWORD=${ROOT_PASSWORD}
      - MINIO_DEFAULT_BUCKETS=photos:public,other
    ports: ["9000:9000", "9001:9001"]
    volumes: ["data:/bitnami/minio/data"]
volumes:
  data:
