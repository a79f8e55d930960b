# A directory that the engine creates for root, and an init container with MinIO's own client.
services:
  minio:
    image: ${IMAGE}
    command: server /data --console-address ":9001"
    environment:
      MINIO_ROOT_USER: ${ROOT_USER}
      MINIO_ROOT_PASSWORD: ${ROOT_PASSWORD}
    ports: ["9000:9000", "9001:9001"]
    volumes: ["./minio-data:/data"]
    healthcheck:
      test: ["CMD", "mc", "ready", "local"]
      interval: 5s
      timeout: 5s
      retries: 5
  createbuckets:
    image: ${MC_IMAGE}
    depends_on: [minio]
    entrypoint: >
      /bin/sh -ec "
      until mc alias set local http://minio:9000 ${ROOT_USER} ${ROOT_PASSWORD}; do sleep 1; done;
      mc mb --ignore-existing local/photos;
      mc anonymous set download local/photos"
