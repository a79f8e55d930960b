# A hardened service with a user of the host, another port and no console.
services:
  minio:
    image: ${IMAGE}
    user: "1000:1000"
    command: ["server", "--address", "0.0.0.0:9900", "/export"]
    environment:
      MINIO_ROOT_USER: ${ROOT_USER}
      MINIO_ROOT_PASSWORD: ${ROOT_PASSWORD}
      MINIO_BROWSER: "off"
    ports: ["9000:9900", "9001:9901"]
    volumes: ["./owned:/export"]
    read_only: true
    cap_drop: [ALL]
    security_opt: ["no-new-privileges:true"]
    healthcheck:
      test: timeout 5s bash -c ':> /dev/tcp/127.0.0.1/9900' || exit 1
