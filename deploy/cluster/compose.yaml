# Three containers on one host, for evaluation. Each is one machine from `kintsugi cluster init`,
# with a node, four disks, HAProxy, etcd and a copy of the database under Patroni.
# See docs/how-to/deploy-a-cluster.md for the steps.
name: kintsugi-cluster

x-machine: &machine
  build:
    context: ../..
    dockerfile: deploy/cluster/Dockerfile
  environment:
    KINTSUGI_HEAP: 1g
  init: true
  shm_size: 256m
  security_opt: ["no-new-privileges:true"]
  ulimits:
    nofile: 65536
  restart: unless-stopped
  logging: {driver: json-file, options: {max-size: 20m, max-file: "5"}}
  stop_grace_period: 150s

services:
  n1:
    <<: *machine
    ports: ["9000:9000", "9001:9001"]
    networks:
      default:
        ipv4_address: 172.30.57.11
    volumes:
      - ./generated/n1:/machine:ro
      - n1-settings:/etc/kintsugi
      - n1-data:/var/lib/kintsugi
      - n1-etcd:/var/lib/kintsugi-etcd
      - n1-postgres:/var/lib/kintsugi-postgres
      - n1-a:/mnt/a
      - n1-b:/mnt/b
      - n1-c:/mnt/c
      - n1-d:/mnt/d

  n2:
    <<: *machine
    ports: ["9200:9000", "9201:9001"]
    networks:
      default:
        ipv4_address: 172.30.57.12
    volumes:
      - ./generated/n2:/machine:ro
      - n2-settings:/etc/kintsugi
      - n2-data:/var/lib/kintsugi
      - n2-etcd:/var/lib/kintsugi-etcd
      - n2-postgres:/var/lib/kintsugi-postgres
      - n2-a:/mnt/a
      - n2-b:/mnt/b
      - n2-c:/mnt/c
      - n2-d:/mnt/d

  n3:
    <<: *machine
    ports: ["9300:9000", "9301:9001"]
    networks:
      default:
        ipv4_address: 172.30.57.13
    volumes:
      - ./generated/n3:/machine:ro
      - n3-settings:/etc/kintsugi
      - n3-data:/var/lib/kintsugi
      - n3-etcd:/var/lib/kintsugi-etcd
      - n3-postgres:/var/lib/kintsugi-postgres
      - n3-a:/mnt/a
      - n3-b:/mnt/b
      - n3-c:/mnt/c
      - n3-d:/mnt/d

networks:
  default:
    ipam:
      config:
        - subnet: 172.30.57.0/24

volumes:
  n1-settings:
  n1-data:
  n1-etcd:
  n1-postgres:
  n1-a:
  n1-b:
  n1-c:
  n1-d:
  n2-settings:
  n2-data:
  n2-etcd:
  n2-postgres:
  n2-a:
  n2-b:
  n2-c:
  n2-d:
  n3-settings:
  n3-data:
  n3-etcd:
  n3-postgres:
  n3-a:
  n3-b:
  n3-c:
  n3-d:
