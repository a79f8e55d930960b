# Four volumes, secrets that only root can read, and a certificate in MinIO's default place.
services:
  minio:
    image: ${IMAGE}
    command: minio server /data{1...4} --console-address :9001
    environment:
      MINIO_ROOT_USER_FILE: /run/secrets/user
      MINIO_ROOT_PASSWORD_FILE: password
      MINIO_REGION_NAME: us-east-1
      MINIO_DOMAIN: s3.example.com
    secrets: [user, password]
    ports: ["9000:9000", "9001:9001"]
    volumes:
      - data1:/data1
      - data2:/data2
      - data3:/data3
      - data4:/data4
      - ./certs:/root/.minio/certs:ro
    healthcheck:
      test: ["CMD-SHELL", "mc ready local --insecure || exit 1"]
secrets:
  user: {file: ./user}
  password: {file: ./password}
volumes: {data1: {}, data2: {}, data3: {}, data4: {}}
