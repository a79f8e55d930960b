# A MinIO service with only the image changed. See docs/how-to/replace-minio.md.
name: kintsugi-minio

services:
  minio:
    image: kintsugi
    build: {context: ../.., dockerfile: deploy/Dockerfile}
    command: server /data{1...3} --console-address :9001
    environment:
      MINIO_ROOT_USER: ${MINIO_ROOT_USER:?}
      MINIO_ROOT_PASSWORD: ${MINIO_ROOT_PASSWORD:?}
      # Optional: these replace an init container. See docs/how-to/declare-buckets-and-users.md.
      MINIO_DEFAULT_BUCKETS: uploads,public:download
      KINTSUGI_USER_APP_SECRET_KEY: ${APP_SECRET_KEY:?}
      KINTSUGI_USER_APP_GRANTS: uploads=write
    ports: ["9000:9000", "9001:9001"]
    healthcheck:
      test: [CMD, mc, ready, local]
      interval: 5s
      start_period: 120s
    # Named volumes share one disk. For real protection, bind an empty directory of each disk.
    volumes: ["data1:/data1", "data2:/data2", "data3:/data3"]
    restart: unless-stopped
    logging: {driver: json-file, options: {max-size: 20m, max-file: "5"}}
    stop_grace_period: 90s

volumes:
  data1:
  data2:
  data3:
