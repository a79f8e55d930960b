"""Watches one machine, and asks Patroni to rebuild its standby or to hand over its primary.

It publishes a report in etcd, and writes the findings for all machines to a file that the node reads.
"""
import contextlib, json, os, signal, ssl, subprocess, threading, time, urllib.parse

from decisions import (
    BEHIND, COPYING, EtcdLinkWatcher, FULL, GROW_DISK, OK, PRIMARY, ProgressTracker, REBUILD, ReplayWatcher,
    STREAMING, find_other_rebuild, find_primary_obstacle, finding, has_room_for_copy, judge_cluster,
    machines_without_room, may_hold_more, roomier_standbys, space_level)
from services import (
    ADDRESS, DATA, Endpoint, Etcd, GIB, MAINTENANCE, MIB, NAME, POSTGRES_PORT, Postgres, RUNTIME, STATE,
    accepts_connection, directory_bytes, discard_copy, identify_primary, is_damaged, list_recovery_processes,
    patroni, query_member, read_control_file)

INTERVAL_SECONDS = 2
REPORT_TTL_SECONDS = 10
# PostgreSQL and Patroni need some room to hand over, also if another program fills the disk at once.
RESERVE, RESERVE_BYTES = f"{STATE}/reserve", 512 * MIB
# On a disk that is low, a returning standby is rebuilt rather than waited for.
SMALL_WAL = {"wal_keep_size": "128MB", "max_wal_size": "128MB"}
MAX_REBUILDS = 3
# Keeps Patroni from copying the database over and over.
NO_COPIES = {"postgresql": {"create_replica_methods": ["none"], "none": {"command": "sh -c 'sleep 10; exit 1'", "no_params": True}}}
STUCK_CHECKS = 10
# A copy from the primary first waits for a checkpoint there.
STUCK_CHECKS_WHILE_COPYING = 90
RECOVERED_CHECKS = 60

DESCRIBE_SERVER = """
    SELECT pg_is_in_recovery(), pg_last_wal_replay_lsn()::text, pg_last_wal_receive_lsn()::text, current_setting('wal_keep_size'),
           (SELECT pid FROM pg_stat_wal_receiver
             WHERE status = 'streaming' AND latest_end_lsn - pg_last_wal_replay_lsn() < 64 << 20)"""


def log(text):
    print(text, flush=True)


def write_atomically(path, value):
    with open(path + ".new", "w") as file:
        json.dump(value, file)
    os.replace(path + ".new", path)


class DiskWatcher:
    """Measures the database's disk, and frees the reserve and the WAL when it runs low."""

    def __init__(self):
        self.level, self.available, self.database_bytes, self.checks = OK, 0, 0, 0

    def check(self, postgres, wal_keep_size):
        if self.checks % 30 == 0:
            self.database_bytes = directory_bytes(f"{DATA}/base")
        self.checks += 1
        stats = os.statvfs(STATE)
        free = stats.f_bavail * stats.f_frsize if stats.f_favail > 100 or not stats.f_files else 0
        reserve = os.path.getsize(RESERVE) if os.path.exists(RESERVE) else 0
        self.available = free + reserve + directory_bytes(f"{DATA}/pg_wal")
        level = space_level(self.level, free, self.available, self.database_bytes)
        if level != self.level:
            log(f"Space of the database changed level={level} freeMiB={free // MIB}")
        self.level = level
        with contextlib.suppress(OSError):
            if level == FULL and reserve:
                os.remove(RESERVE)
            elif level != FULL and reserve < RESERVE_BYTES and free > 2 * RESERVE_BYTES:
                with open(RESERVE, "wb") as file:
                    os.posix_fallocate(file.fileno(), 0, RESERVE_BYTES)
        if wal_keep_size and (wal_keep_size == SMALL_WAL["wal_keep_size"]) != (level != OK):
            for name, value in SMALL_WAL.items():
                postgres.query(f"ALTER SYSTEM RESET {name}" if level == OK else f"ALTER SYSTEM SET {name} = '{value}'")
            postgres.query("SELECT pg_reload_conf(), pg_sleep(0.2)")
            postgres.query("CHECKPOINT")

    def findings(self):
        if self.level == OK:
            return []
        if self.level == FULL:
            return [finding("no", f"The database's disk on {NAME} is full.", GROW_DISK.format(NAME))]
        reason = f"The database's disk on {NAME} is low on space, with room for {self.available / GIB:.1f} GiB."
        return [finding("yes", reason, GROW_DISK.format(NAME))]


class StandbyRebuilder:
    """Has Patroni copy the database again if the local standby neither streams nor makes progress."""

    def __init__(self, etcd):
        self.etcd = etcd
        self.progress, self.leader = ProgressTracker(), None
        self.attempts, self.good_checks, self.gave_up = 0, 0, False
        self.copy_runs, self.copy_pids = 0, set()

    def on_healthy(self, cluster, lease):
        self.progress, self.gave_up = ProgressTracker(), False
        self.good_checks += 1
        if self.good_checks >= RECOVERED_CHECKS:
            self.attempts = self.copy_runs = 0
        self.release(cluster, lease)

    def release(self, cluster, lease):
        if cluster.lock_holder == NAME:
            self.etcd.unlock(lease)

    def on_behind(self, cluster, lease, replayed, processes, disk):
        """Returns the finding for this copy."""
        self.good_checks = 0
        obstacle = find_primary_obstacle(cluster, NAME)
        # Patroni gets the full time to follow a new primary by itself.
        if obstacle or cluster.leader != self.leader:
            self.progress, self.leader = ProgressTracker(), cluster.leader
        self.progress.record(replayed, processes)
        pids = {process.pid for process in processes if "pg_basebackup" in process.command}
        self.copy_runs += bool(pids and not pids & self.copy_pids)
        self.copy_pids = pids
        # Patroni repeats a failed copy by itself, twice per attempt.
        if not pids and self.copy_runs >= 2 * MAX_REBUILDS and self.progress.idle_checks:
            self.attempts, self.gave_up = MAX_REBUILDS, True
        if obstacle or not self.gave_up and self.progress.idle_checks < self.max_idle_checks(cluster, processes):
            activity = "is being rebuilt" if cluster.lock_holder == NAME or cluster.reports.get(NAME, {}).get("copy") == COPYING else "has not caught up"
            return finding("no", f"The database's standby on {NAME} {activity}.", "It catches up or is rebuilt by itself.")
        problem = self.rebuild(cluster, lease, disk)
        if problem:
            self.release(cluster, lease)
            return finding("no", f"The database's standby on {NAME} cannot catch up, and {problem[0]}.", problem[1])
        return finding("no", f"The database's standby on {NAME} is being rebuilt.", "Wait until it has copied the database.")

    def max_idle_checks(self, cluster, processes):
        primary = urllib.parse.urlsplit(cluster.members[cluster.leader]["conn_url"]).hostname
        copying = any(f"host={primary} " in process.command for process in processes)
        return STUCK_CHECKS_WHILE_COPYING if copying else STUCK_CHECKS

    def rebuild(self, cluster, lease, disk):
        """Starts a rebuild, or returns why it does not and the remedy."""
        if self.attempts >= MAX_REBUILDS:
            self.gave_up = True
            return f"rebuilding it has failed {MAX_REBUILDS} times", REBUILD.format(NAME)
        self.gave_up = False
        primary = identify_primary(cluster)
        if primary is None:
            return "it cannot connect to the primary", f"Check the network and the firewall between {NAME} and port {POSTGRES_PORT} of {cluster.leader}."
        if may_hold_more(read_position(cluster), primary):
            self.gave_up = True
            return "it may hold commits that the primary lacks", f"Run `kintsugi system catalog`. If that is ready, run `sudo kintsugi cluster rebuild-standby` on {NAME}."
        if not has_room_for_copy(cluster, disk.available + directory_bytes(f"{DATA}/base")):
            return "its disk has no room for a new copy", GROW_DISK.format(NAME)
        if other := find_other_rebuild(cluster, NAME):
            return f"it waits for {other}", "Standbys are rebuilt one at a time."
        if cluster.lock_holder != NAME and not self.etcd.try_lock(lease):
            return "it waits for another machine", "Standbys are rebuilt one at a time."
        # The checks above have taken time.
        current = self.etcd.read()
        if current.leader != cluster.leader or find_primary_obstacle(current, NAME):
            return "the primary has changed", "It is rebuilt by itself."
        try:
            status, text = patroni(timeout=20).request("/reinitialize", {"force": True})
        except OSError as error:
            status, text = None, str(error)
            if is_damaged():  # Patroni exits at once, and copies the database when it finds none.
                discard_copy()
                status = 200
        log(f"Rebuilding the standby primary={cluster.leader} attempt={self.attempts + 1} response=\"{text.strip()}\"")
        self.attempts += 1
        self.progress = ProgressTracker()
        return None if status == 200 else ("Patroni has not started to rebuild it", REBUILD.format(NAME))


def read_position(cluster):
    """The control file of a running standby lags behind what Patroni has published."""
    stored, member = read_control_file(), cluster.members.get(NAME, {})
    if stored and member.get("timeline") and member.get("xlog_location"):
        return max(stored, (stored[0], member["timeline"], member["xlog_location"]))
    return stored


class ServiceProber:
    """Sends requests to Patroni and through HAProxy in a thread of its own, because they may hang."""

    def __init__(self):
        self.findings = [finding("unknown", f"The services of {NAME} have not been checked yet.", "Wait a moment.")]
        self.patroni, self.patroni_runs = patroni(), False
        self.proxies = {"/livez": Endpoint(ADDRESS, 9000, timeout=10), "/minio/health/live": Endpoint(ADDRESS, 9001, timeout=10)}
        self.expiries = {}

    def run(self):
        while True:
            self.findings = self.probe()
            time.sleep(2 * INTERVAL_SECONDS)

    def probe(self):
        findings = []
        self.patroni_runs = self.patroni.answers("/liveness")
        if not self.patroni_runs:
            remedy = f"Run `sudo systemctl start kintsugi-patroni` on {NAME}. If it keeps failing: " + REBUILD.format(NAME)
            findings.append(finding("unknown" if self.patroni_runs is None else "no", f"Patroni does not respond on {NAME}.", remedy))
        proxied = [proxy.answers(path) for path, proxy in self.proxies.items()]
        if not all(proxied):
            remedy = f"Run `sudo systemctl start kintsugi-haproxy kintsugi` on {NAME}, and read their logs."
            findings.append(finding("no" if False in proxied else "unknown", f"The proxy of {NAME} does not serve clients.", remedy))
        if certificate := self.proxies["/livez"].certificate:
            days = (self.read_expiry(certificate) - time.time()) / 86400
            remedy = "Renew it as run-a-cluster.md describes: run `kintsugi cluster init` again, and `install` on each machine."
            if days < 30:
                state = "has expired" if days < 0 else f"expires in {days:.0f} days"
                findings.append(finding("no" if days < 0 else "yes", f"The certificate of the proxy on {NAME} {state}.", remedy))
        return findings

    def read_expiry(self, certificate):
        if certificate not in self.expiries:
            command = ["openssl", "x509", "-inform", "DER", "-noout", "-enddate"]
            line = subprocess.run(command, input=certificate, capture_output=True, check=True).stdout.decode()
            self.expiries = {certificate: ssl.cert_time_to_seconds(line.strip().partition("=")[2])}
        return self.expiries[certificate]


class PeerProber:
    """Checks the links that only a failover would use, such as that between two standbys."""

    def __init__(self):
        self.findings = [finding("unknown", f"The links of {NAME} have not been checked yet.", "Wait a moment.")]
        self.cluster = None
        self.etcd, self.links = Etcd(), EtcdLinkWatcher(accepts_connection)

    def run(self):
        while True:
            if self.cluster:
                self.findings = self.probe(self.cluster)
            time.sleep(INTERVAL_SECONDS if self.findings else 5 * INTERVAL_SECONDS)

    def probe(self, cluster):
        peers = {name: report for name, report in cluster.reports.items() if name != NAME and name in cluster.members}
        findings = [
            finding("no", f"{NAME} cannot connect to the database on {name}.", f"Check the network, the firewall for port {POSTGRES_PORT}, and the certificate on {name}.")
            for name, report in peers.items()
            if report["copy"] in (PRIMARY, STREAMING) and not query_member(cluster, name, "rewind", "SELECT 1")
        ]
        with contextlib.suppress(OSError):
            metrics = self.etcd.server.request("/metrics")[1]
            findings += [
                finding("no", f"The etcd member of {NAME} does not reach that of {member['name']}.", "Check the network, and the firewall for port 2480.")
                for member in self.etcd.call("cluster/member/list")["members"]
                if member.get("name") in peers and not self.links.is_reached(member, metrics)
            ]
        return findings


class Monitor:
    def __init__(self):
        self.etcd, self.postgres = Etcd(), Postgres()
        self.disk, self.prober, self.rebuilder = DiskWatcher(), ServiceProber(), StandbyRebuilder(self.etcd)
        self.peer_prober, self.replay = PeerProber(), ReplayWatcher()
        self.lease = self.receiver = self.switchover = None
        self.peers, self.logged, self.behind_checks = {}, None, 0

    def run(self):
        threads = [threading.Thread(target=prober.run, daemon=True) for prober in (self.prober, self.peer_prober)]
        for thread in threads:
            thread.start()
        while all(thread.is_alive() for thread in threads):
            signal.alarm(120)  # Ends the process if PostgreSQL or the disk hangs, so that it is started again.
            status = self.check()
            write_atomically(f"{RUNTIME}/status.json", status)
            reasons = [each["reason"] for each in status["findings"]]
            if reasons != self.logged:
                log(" ".join(reasons) or "All machines are in order.")
            self.logged = reasons
            time.sleep(INTERVAL_SECONDS)
        raise SystemExit(1)

    def check(self):
        server = self.postgres.query(DESCRIBE_SERVER)
        in_recovery, replayed, received, wal_keep_size, receiver = server or (True, None, None, None, None)
        stalled = self.replay.is_stalled(replayed, received)
        # A receiver that is refused exists only for a moment.
        copy = PRIMARY if not in_recovery else STREAMING if receiver and receiver == self.receiver and not stalled else BEHIND
        self.receiver = receiver
        self.behind_checks = self.behind_checks + 1 if copy == BEHIND else 0
        processes = list_recovery_processes() if copy == BEHIND else []
        if any("pg_basebackup" in process.command for process in processes):
            copy = COPYING
        self.disk.check(self.postgres, wal_keep_size)
        report = {
            "copy": copy,
            "space": self.disk.level,
            "maintenance": os.path.exists(MAINTENANCE),
            # A switchover interrupts every copy for a moment.
            "serving": copy != COPYING and self.behind_checks <= STUCK_CHECKS,
            # Rounded, so that an unchanged report need not be written.
            "available": self.disk.available >> 28 << 28,
            "database_bytes": self.disk.database_bytes >> 28 << 28,
            "findings": self.disk.findings(),
        }
        try:
            if not self.lease or not self.etcd.renew_lease(self.lease):
                self.lease = self.etcd.grant_lease(REPORT_TTL_SECONDS)
                self.etcd.put_report(dict(report, findings=[finding("unknown", f"The monitor of {NAME} is starting.", "Wait a moment.")]), self.lease)
            cluster = self.peer_prober.cluster = self.etcd.read()
            report["findings"] += self.check_services(cluster, copy, replayed, processes)
            if cluster.reports.get(NAME) != report:
                self.etcd.put_report(report, self.lease)
            cluster.reports[NAME] = report
        except OSError:
            remedy = f"Start the other machines, check the network, and read `journalctl -u kintsugi-etcd` on {NAME}."
            failure = finding("no", f"The etcd member of {NAME} does not run or reaches too few machines.", remedy)
            return {"copy": BEHIND, "findings": [failure] + self.disk.findings(), "full_machines": []}
        self.give_up_roles(cluster, report)
        return {
            "copy": copy,
            "progressing": bool(processes) and not self.rebuilder.progress.idle_checks and not find_primary_obstacle(cluster, NAME),
            "gave_up": self.rebuilder.gave_up,
            "findings": judge_cluster(cluster, self.etcd_answers),
            "full_machines": machines_without_room(cluster),
        }

    def check_services(self, cluster, copy, replayed, processes):
        if os.path.exists(MAINTENANCE):
            self.rebuilder.release(cluster, self.lease)
            return [finding("no", f"{NAME} is in maintenance.", f"Run `sudo kintsugi cluster maintenance end` on {NAME}.")]
        findings = self.prober.findings + self.peer_prober.findings
        if copy in (PRIMARY, STREAMING):
            self.rebuilder.on_healthy(cluster, self.lease)
        elif NAME in cluster.members and self.prober.patroni_runs is not False or is_damaged():
            findings.append(self.rebuilder.on_behind(cluster, self.lease, replayed, processes, self.disk))
        else:
            self.rebuilder.progress = ProgressTracker()
            self.rebuilder.release(cluster, self.lease)
            findings.append(finding("no", f"The copy of the database on {NAME} does not run.", "It starts with Patroni."))
        return findings

    def etcd_answers(self, url):
        address = urllib.parse.urlsplit(url)
        if url not in self.peers:
            self.peers[url] = Endpoint(address.hostname, address.port, "patroni", timeout=1)
        return self.peers[url].answers("/health")

    def give_up_roles(self, cluster, report):
        """Leaves the roles of primary and synchronous standby to machines that are better off."""
        roomier = roomier_standbys(cluster, report)
        # A standby that receives the WAL but cannot replay it would otherwise stay the synchronous one.
        stuck = self.behind_checks > STUCK_CHECKS and (NAME in cluster.sync_standbys or cluster.has_tag(NAME, "nosync"))
        nosync = bool(roomier) or stuck and any(other["copy"] == STREAMING for other in cluster.reports.values())
        tags = {"nosync": nosync, "rebuild_stopped": self.rebuilder.gave_up}
        if NAME in cluster.members and any(value != cluster.has_tag(NAME, tag) for tag, value in tags.items()):
            # Patroni merges this file into its settings.
            write_atomically(f"{RUNTIME}/tags.yml", {"tags": tags, **(NO_COPIES if self.rebuilder.gave_up else {})})
            with contextlib.suppress(OSError):
                patroni().request("/reload", {})
        if cluster.leader == NAME and any(name in roomier for name in cluster.sync_standbys):
            if not self.switchover or not self.switchover.is_alive():
                self.switchover = threading.Thread(target=self.hand_over, daemon=True)
                self.switchover.start()

    def hand_over(self):
        log("Handing over the primary, because its disk is low on space")
        with contextlib.suppress(OSError):
            log(patroni(timeout=60).request("/switchover", {"leader": NAME})[1])
        time.sleep(10)
