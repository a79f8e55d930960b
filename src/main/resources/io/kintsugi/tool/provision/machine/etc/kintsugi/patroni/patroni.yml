# Written by `kintsugi cluster init`. The ports differ from those of Debian's own services.
scope: kintsugi
name: "{{name}}"

# Only this machine's member. A standby that was watching the member on a vanished machine would
# learn of the primary's loss about ten seconds late.
etcd3:
  protocol: https
  hosts: ["{{host}}:2479"]
  use_proxies: true
  cacert: /etc/kintsugi/patroni/ca.pem
  cert: /etc/kintsugi/patroni/patroni.pem
  key: /etc/kintsugi/patroni/patroni.key

restapi:
  listen: "{{host}}:8018"
  connect_address: "{{host}}:8018"
  cafile: /etc/kintsugi/patroni/ca.pem
  certfile: /etc/kintsugi/patroni/patroni.pem
  keyfile: /etc/kintsugi/patroni/patroni.key
  verify_client: required

ctl:
  cacert: /etc/kintsugi/patroni/ca.pem
  certfile: /etc/kintsugi/patroni/patroni.pem
  keyfile: /etc/kintsugi/patroni/patroni.key

# Used once, when etcd knows no database yet. Change `dcs` later with `patronictl edit-config`.
bootstrap:
  dcs:
    # A standby is promoted `ttl` seconds after the primary's last sign of life, or about three
    # seconds later if etcd lost its leader too. Patroni 4 accepts no less than 20.
    ttl: 20
    loop_wait: 1
    retry_timeout: 9
    primary_start_timeout: 15
    primary_stop_timeout: 15
    # Every commit is on two machines, and only a standby that has all commits is promoted.
    synchronous_mode: true
    synchronous_mode_strict: true
    postgresql:
      use_pg_rewind: true
      # After a failover, commits would wait until the new primary has created its standby's slot.
      use_slots: false
      parameters:
        max_connections: 300
        max_wal_senders: 20
        max_replication_slots: 20
        # Lets a machine catch up after an absence without a new copy of the database.
        wal_keep_size: 2GB
  initdb:
    - data-checksums
    - encoding: UTF8
    - locale: C
  pg_hba: &pg_hba
    - local all postgres peer
    - local replication replicator scram-sha-256
    - hostssl kintsugi kintsugi all scram-sha-256
    - hostssl replication replicator all scram-sha-256
    - hostssl postgres rewinder all scram-sha-256
  post_bootstrap: psql -X -q -v ON_ERROR_STOP=1 -f /etc/kintsugi/patroni/create-database.sql -d

postgresql:
  listen: "{{host}}:5442"
  connect_address: "{{host}}:5442"
  data_dir: /var/lib/kintsugi-postgres/data
  pgpass: /var/lib/kintsugi-postgres/pgpass
  use_unix_socket: true
  use_unix_socket_repl: true
  # Only the monitor has a copy discarded, one at a time and after its own checks.
  remove_data_directory_on_rewind_failure: false
  basebackup:
    - checkpoint: fast
  authentication:
    # Has no password and can connect only through the local socket.
    superuser:
      username: postgres
    replication:
      username: replicator
      password: "{{replicator.password}}"
      sslmode: verify-full
      sslrootcert: /etc/kintsugi/patroni/ca.pem
    rewind:
      username: rewinder
      password: "{{rewinder.password}}"
      sslmode: verify-full
      sslrootcert: /etc/kintsugi/patroni/ca.pem
  pg_hba: *pg_hba
  parameters:
    unix_socket_directories: /var/lib/kintsugi-postgres
    password_encryption: scram-sha-256
    ssl: "on"
    ssl_cert_file: /etc/kintsugi/patroni/postgres.pem
    ssl_key_file: /etc/kintsugi/patroni/postgres.key
    synchronous_commit: "on"
    # `install` raises this to an eighth of the memory.
    shared_buffers: 256MB
    jit: "off"
    # Commits wait this long for a synchronous standby that has vanished.
    wal_sender_timeout: 5s
    wal_receiver_timeout: 5s
    wal_retrieve_retry_interval: 1s
    # Frees the connections of a machine that has vanished.
    tcp_keepalives_idle: 10
    tcp_keepalives_interval: 5
    tcp_keepalives_count: 3

# The unit uses systemd's watchdog, which needs no device and does not reset the machine.
watchdog:
  mode: "off"
