# A shell creates the bucket as a directory. The variables have their former names.
services:
  minio:
    image: ${IMAGE}
    entrypoint: sh
    command: -c 'mkdir -p /data/photos && minio server --address ":9000" --console-address ":9090" /data'
    environment:
      - MINIO_ACCESS_KEY=${ROOT_USER}
      - MINIO_SECRET_KEY=${ROOT_PASSWORD}
      - MINIO_PROMETHEUS_AUTH_TYPE=public
    ports: ["9000:9000", "9001:9090"]
    volumes: ["data:/data"]
    healthcheck:
      test: ["CMD", "curl", "-f", "http://localhost:9000/minio/health/live"]
volumes:
  data:
