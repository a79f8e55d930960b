# Adds SMART data to compose.yaml. Only the collector can open the disks. See docs/how-to/deploy.md.
services:
  kintsugi:
    volumes:
      - smart:/run/kintsugi-smart:ro

  smart:
    image: kintsugi
    pull_policy: never
    entrypoint: [tini, --, sh, /opt/kintsugi/deploy/collect-smart]
    user: "0:0"
    working_dir: /
    volumes:
      - smart:/run/kintsugi-smart
      - /dev:/dev:ro
    # The first 48 SATA and SAS disks, and NVMe disks.
    device_cgroup_rules: ["b 8:* r", "b 65:* r", "b 66:* r", "b 259:* r"]
    cap_drop: [ALL]
    # SATA and SAS commands need SYS_RAWIO. Remove SYS_ADMIN if there is no NVMe disk.
    cap_add: [SYS_RAWIO, SYS_ADMIN]
    security_opt: ["no-new-privileges:true"]
    network_mode: none
    read_only: true
    healthcheck:
      disable: true
    restart: unless-stopped
    logging: {driver: json-file, options: {max-size: 20m, max-file: "5"}}

volumes:
  # In memory, because disks can have other names after a reboot.
  smart:
    driver_opts: {type: tmpfs, device: tmpfs, o: "mode=0755,size=16m"}
