"""Clients of the services of {{name}}: etcd, Patroni, PostgreSQL and HAProxy."""
import base64, dataclasses, glob, http.client, json, os, shutil, socket, ssl, subprocess, urllib.parse

NAME, ADDRESS = "{{name}}", "{{address}}"
CONFIG = "/etc/kintsugi"
STATE = "/var/lib/kintsugi-postgres"
DATA = f"{STATE}/data"
RUNTIME = "/run/kintsugi-monitor"
MAINTENANCE = f"{CONFIG}/maintenance"
ETCD_PORT, PATRONI_PORT, POSTGRES_PORT = 2479, 8018, 5442
MIB, GIB = 1 << 20, 1 << 30

PATRONI_KEYS, MONITOR_KEYS = "/service/kintsugi/", "/service/kintsugi-monitor/"


class Endpoint:
    """An HTTPS server. A request that gets no response raises OSError.

    `identity` names this machine's certificate, such as "patroni". Without one, any server is
    accepted, so no secret may be sent.
    """

    def __init__(self, host, port, identity=None, authority=None, timeout=5):
        if identity:
            authority = f"{CONFIG}/{identity}/ca.pem"
        tls = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
        if authority:
            tls.load_verify_locations(authority)
        else:
            tls.check_hostname, tls.verify_mode = False, ssl.CERT_NONE
        if identity:
            tls.load_cert_chain(f"{CONFIG}/{identity}/{identity}.pem", f"{CONFIG}/{identity}/{identity}.key")
        self.connection = http.client.HTTPSConnection(host, port, context=tls, timeout=timeout)
        self.certificate = None

    def request(self, path, body=None, headers=None):
        """Sends a GET, or a POST with a JSON body. Returns the status and the text."""
        try:
            payload = None if body is None else json.dumps(body).encode()
            self.connection.request("GET" if body is None else "POST", path, payload, headers or {})
            self.certificate = self.connection.sock.getpeercert(binary_form=True)
            response = self.connection.getresponse()
            return response.status, response.read().decode(errors="replace")
        except (OSError, http.client.HTTPException) as error:
            self.connection.close()
            raise error if isinstance(error, OSError) else OSError(repr(error))

    def answers(self, path):
        """Returns None after a timeout, because the server may only be busy."""
        try:
            return self.request(path, headers={"Connection": "close"})[0] == 200
        except TimeoutError:
            return None
        except OSError:
            return False


def accepts_connection(url):
    address = urllib.parse.urlsplit(url)
    try:
        socket.create_connection((address.hostname, address.port), timeout=5).close()
        return True
    except OSError:
        return False


def patroni(timeout=5):
    return Endpoint(ADDRESS, PATRONI_PORT, "patroni", timeout=timeout)


@dataclasses.dataclass
class Cluster:
    """What etcd holds at one moment. Patroni's values are decoded from JSON."""

    machines: dict  # the client URL of each member of etcd, or None if it has never run
    leader: str  # the machine that holds Patroni's lock, or None
    system_id: str  # None without a database, and empty while it is created
    settings: dict
    sync: dict
    members: dict
    reports: dict  # of the monitors
    lock_holder: str  # the machine that is rebuilding its copy or entering maintenance, or None

    @property
    def sync_standbys(self):
        if self.sync.get("leader") != self.leader:
            return []
        return [name for name in (self.sync.get("sync_standby") or "").split(",") if name]

    def has_tag(self, name, tag):
        return bool(self.members.get(name, {}).get("tags", {}).get(tag))


def encode(text):
    return base64.b64encode(text.encode()).decode()


def key_range(prefix):
    return {"key": encode(prefix), "range_end": encode(prefix[:-1] + chr(ord(prefix[-1]) + 1))}


class Etcd:
    """This machine's member. A call raises OSError unless it reaches the quorum."""

    def __init__(self):
        self.server = Endpoint(ADDRESS, ETCD_PORT, "patroni")

    def call(self, method, **body):
        status, text = self.server.request(f"/v3/{method}", body)
        if status != 200:
            raise OSError(f"etcd answers {method} with status {status}")
        return json.loads(text.splitlines()[0])

    def read(self):
        values = {
            base64.b64decode(item["key"]).decode(): base64.b64decode(item.get("value", "")).decode()
            for item in self.call("kv/range", **key_range(PATRONI_KEYS.rstrip("/"))).get("kvs", [])
        }

        def below(prefix):
            return {key[len(prefix):]: json.loads(value) for key, value in values.items() if key.startswith(prefix)}

        return Cluster(
            machines={
                member.get("name") or member["peerURLs"][0]: member.get("clientURLs", [None])[0]
                for member in self.call("cluster/member/list")["members"]
            },
            leader=values.get(PATRONI_KEYS + "leader"),
            system_id=values.get(PATRONI_KEYS + "initialize"),
            settings=json.loads(values.get(PATRONI_KEYS + "config") or "{}"),
            sync=json.loads(values.get(PATRONI_KEYS + "sync") or "{}"),
            members=below(PATRONI_KEYS + "members/"),
            reports=below(MONITOR_KEYS + "reports/"),
            lock_holder=values.get(MONITOR_KEYS + "lock"),
        )

    def grant_lease(self, seconds):
        return self.call("lease/grant", TTL=seconds)["ID"]

    def renew_lease(self, lease):
        return "TTL" in self.call("lease/keepalive", ID=lease).get("result", {})

    def put_report(self, report, lease):
        key = encode(f"{MONITOR_KEYS}reports/{NAME}")
        self.call("kv/put", key=key, value=encode(json.dumps(report)), lease=lease)

    def try_lock(self, lease):
        key = encode(MONITOR_KEYS + "lock")
        is_free = {"key": key, "target": "CREATE", "create_revision": 0}
        put = {"request_put": {"key": key, "value": encode(NAME), "lease": lease}}
        return self.call("kv/txn", compare=[is_free], success=[put]).get("succeeded", False)

    def forget_database(self, system_id):
        """Deletes Patroni's keys, unless another machine has just begun a new database."""
        is_old = {"key": encode(PATRONI_KEYS + "initialize"), "target": "VALUE", "value": encode(system_id)}
        self.call("kv/txn", compare=[is_old], success=[{"request_delete_range": key_range(PATRONI_KEYS)}])

    def unlock(self, lease):
        key = encode(MONITOR_KEYS + "lock")
        is_ours = {"key": key, "target": "LEASE", "lease": lease}
        self.call("kv/txn", compare=[is_ours], success=[{"request_delete_range": {"key": key}}])


def parse_lsn(text):
    high, low = text.split("/")
    return int(high, 16) << 32 | int(low, 16)


def read_control_file():
    """Returns the system id, timeline and WAL position of the local copy, or None if unreadable."""
    for program in glob.glob("/usr/lib/postgresql/*/bin/pg_controldata"):
        result = subprocess.run([program, DATA], capture_output=True, text=True, errors="replace", env={"LC_ALL": "C"})
        # It warns of a wrong checksum, which is also what another major version finds.
        if result.returncode == 0 and "WARNING" not in (result.stdout + result.stderr).upper():
            fields = {name: value.strip() for name, _, value in (line.partition(":") for line in result.stdout.splitlines())}
            return fields["Database system identifier"], *max(
                (int(fields["Latest checkpoint's TimeLineID"]), parse_lsn(fields["Latest checkpoint location"])),
                (int(fields["Min recovery ending loc's timeline"]), parse_lsn(fields["Minimum recovery ending location"])),
            )
    return None


def is_damaged():
    """Returns whether the control file is unreadable, although this machine has the copy's version."""
    try:
        with open(f"{DATA}/PG_VERSION", errors="replace") as file:
            version = file.read().strip()
    except OSError:
        return False
    return (not version.isdigit() or os.path.exists(f"/usr/lib/postgresql/{version}/bin/postgres")) and not read_control_file()


def discard_copy():
    """Renames first, so that Patroni never finds half a copy."""
    shutil.rmtree(f"{STATE}/discarded", ignore_errors=True)
    if os.path.exists(DATA):
        os.rename(DATA, f"{STATE}/discarded")
        shutil.rmtree(f"{STATE}/discarded")


def query_member(cluster, name, role, statement, **options):
    """Connects to another machine's database as Patroni would. Returns a row, or None on failure."""
    import yaml
    from patroni import psycopg

    with open(f"{CONFIG}/patroni/patroni.yml") as file:
        login = yaml.safe_load(file)["postgresql"]["authentication"][role]
    try:
        connection = psycopg.connect(cluster.members[name]["conn_url"], user=login.pop("username"), connect_timeout=10,
                                     tcp_user_timeout=10_000, **login, **options)
        try:
            cursor = connection.cursor()
            cursor.execute(statement)
            return cursor.fetchone()
        finally:
            connection.close()
    except psycopg.Error:
        return None


def identify_primary(cluster):
    """Connects as a standby would. Returns the same as `read_control_file`, or None on failure."""
    row = query_member(cluster, cluster.leader, "replication", "IDENTIFY_SYSTEM", replication=1)
    return row and (row[0], row[1], parse_lsn(row[2]))


class Postgres:
    """This machine's server. Only the user postgres can connect."""

    connection = None

    def query(self, statement):
        """Returns the first row, or None if there is none or the statement fails."""
        from patroni import psycopg

        try:
            self.connection = self.connection or psycopg.connect(
                host=STATE, port=POSTGRES_PORT, dbname="postgres", connect_timeout=3,
                application_name="kintsugi-monitor", options="-c statement_timeout=3s")
            cursor = self.connection.cursor()
            cursor.execute(statement)
            return cursor.fetchone() if cursor.description else None
        except psycopg.Error:
            if self.connection:
                self.connection.close()
            self.connection = None
            return None


def directory_bytes(path):
    total = 0
    for directory, _, names in os.walk(path):
        for name in names:
            try:
                total += os.lstat(f"{directory}/{name}").st_size
            except OSError:
                pass  # It has just been deleted.
    return total


@dataclasses.dataclass
class Process:
    pid: int
    command: str
    busy: bool  # waits for the processor or the disk
    moved_mib: int


def list_recovery_processes():
    """Returns the processes that copy, rewind or replay this machine's database."""
    found = []
    for directory in glob.glob("/proc/[0-9]*"):
        try:
            with open(f"{directory}/stat", errors="replace") as file:
                program, _, fields = file.read().partition("(")[2].rpartition(")")
            if program not in ("postgres", "pg_basebackup", "pg_rewind"):
                continue
            with open(f"{directory}/cmdline", errors="replace") as file:
                command = file.read().replace("\0", " ").strip()
            if command.startswith("postgres: kintsugi: startup"):
                moved = 0  # While it waits for WAL, it keeps reading the same file.
            elif DATA in command and (program != "postgres" or "--single" in command):
                with open(f"{directory}/io") as file:
                    moved = sum(int(file.readline().split()[1]) for _ in ("rchar", "wchar")) // MIB
            else:
                continue
            found.append(Process(int(directory[6:]), command, fields.split()[0] in "RD", moved))
        except OSError:
            pass  # It has just ended.
    return found
