# One node with the embedded database. See docs/how-to/deploy.md.
name: kintsugi

services:
  kintsugi:
    image: kintsugi
    build:
      context: ..
      dockerfile: deploy/Dockerfile
    command: [serve, /mnt/a, /mnt/b, /mnt/c]
    environment:
      # The names under which clients reach this host, for the self-signed certificate.
      KINTSUGI_TLS_NAMES: ${KINTSUGI_TLS_NAMES:-}
    ports:
      - "9000:9000"
      - "9001:9001"
    volumes:
      - data:/var/lib/kintsugi
      # Named volumes share one disk. For real protection, bind an empty directory of each disk,
      # owned by uid 10001: /mnt/a/kintsugi:/mnt/a
      # To see disks that are mounted after the container has started, bind their parent instead:
      # /mnt:/mnt:rslave
      - disk-a:/mnt/a
      - disk-b:/mnt/b
      - disk-c:/mnt/c
    user: "10001:10001"
    read_only: true
    tmpfs:
      - /tmp:mode=1777
    shm_size: 256m
    cap_drop: [ALL]
    security_opt: ["no-new-privileges:true"]
    ulimits:
      nofile: 65536
    restart: unless-stopped
    logging: {driver: json-file, options: {max-size: 20m, max-file: "5"}}
    stop_grace_period: 90s

volumes:
  data:
  disk-a:
  disk-b:
  disk-c:
