"""The monitor's decisions, without I/O. docs/design/cluster.md explains them."""
import collections, re

MIB, GIB = 1 << 20, 1 << 30
PRIMARY, STREAMING, COPYING, BEHIND = "primary", "streaming", "copying", "behind"
OK, LOW, FULL = "ok", "low", "full"

GROW_DISK = "Free space on the file system of /var/lib/kintsugi-postgres on {}, or enlarge it."
REBUILD = "Read `journalctl -u kintsugi-patroni` on {}, fix the cause, and run `sudo kintsugi cluster rebuild-standby` there."


def finding(survives, reason, remedy):
    """`survives` is "no", "unknown", or "yes" for a warning."""
    return {"survives": survives, "reason": reason, "remedy": remedy}


def space_level(previous, free, available, database):
    """Judges the database's disk. All sizes are in bytes.

    `available` adds the WAL and the reserve to the free space, so that releasing them does not
    improve the level. Normal operation keeps up to 3 GiB of WAL.
    """
    margin = 0 if previous == OK else GIB // 2
    if free < 128 * MIB or available < 3 * GIB // 2 + (margin if previous == FULL else 0):
        return FULL
    return LOW if available < 4 * GIB + database // 10 + margin else OK


def has_more_room(other, own):
    """The margin keeps equal disks, which fill up together, from passing the primary around."""
    if own["space"] == OK or other["space"] == FULL:
        return False
    return own["space"] == FULL or other["available"] >= own["available"] + GIB


def roomier_standbys(cluster, own):
    return [name for name, other in cluster.reports.items() if other["copy"] == STREAMING and has_more_room(other, own)]


def machines_without_room(cluster):
    """Returns the full machines if they leave fewer than two copies, which every commit needs."""
    full = sorted(name for name, report in cluster.reports.items() if report["space"] == FULL)
    usable = [name for name, report in cluster.reports.items() if report["serving"] and name not in full]
    return full if len(usable) < 2 else []


class ProgressTracker:
    """Counts the checks in which a copy has made no progress.

    A marker counts only the first time, so that a crash loop is no progress. A check in which a
    process waits for the processor or the disk does not count at all: that machine is only busy.
    """

    def __init__(self):
        self.seen, self.pids, self.idle_checks = collections.deque(maxlen=1000), set(), 0

    def record(self, replayed, processes):
        markers = [replayed] + [(process.command, process.moved_mib) for process in processes]
        new = [marker for marker in markers if marker not in self.seen]
        self.seen.extend(new)
        if new:
            self.idle_checks = 0
        elif not any(process.busy and process.pid in self.pids for process in processes):
            self.idle_checks += 1
        self.pids = {process.pid for process in processes}


class EtcdLinkWatcher:
    """Finds the members that the local member of etcd does not reach.

    etcd's gauge of a link stays one too high if it has met the other member while replaying its log.
    So whenever a link's metrics change, the port is tried too. Not more often, because etcd logs that.
    """

    def __init__(self, accepts_connection):
        self.accepts_connection, self.confirmed = accepts_connection, {}

    def is_reached(self, member, metrics):
        """Takes an entry of etcd's member list, and the text of the local member's /metrics."""
        def read(name):
            found = re.search(r'^etcd_network_%s\{.*Remote="%x"} (.+)$' % (name, int(member["ID"])), metrics, re.MULTILINE)
            return float(found[1]) if found else 0

        active, losses = read("active_peers"), read("disconnected_peers_total")
        unchanged = self.confirmed.pop(member["ID"], None) == (active, losses)
        if active > 0 and (unchanged or self.accepts_connection(member["peerURLs"][0])):
            self.confirmed[member["ID"]] = (active, losses)
        return member["ID"] in self.confirmed


class ReplayWatcher:
    """Notices a standby that receives WAL but no longer replays it, and so could not be promoted."""

    MAX_STALLED_CHECKS = 5

    def __init__(self):
        self.replayed, self.received, self.stalled_checks = None, None, 0

    def is_stalled(self, replayed, received):
        # An incomplete last record also keeps replay behind, so only WAL that came later counts.
        if replayed != self.replayed:
            self.replayed, self.received, self.stalled_checks = replayed, received, 0
        elif received != self.received:
            self.stalled_checks += 1
        return self.stalled_checks > self.MAX_STALLED_CHECKS


def find_primary_obstacle(cluster, name):
    """Returns why the primary may lack an acknowledged commit or needs this copy, or None.

    In strict synchronous mode, Patroni gives its lock only to a copy with all such commits.
    """
    if cluster.leader == name:
        return "it is the primary"
    if cluster.reports.get(cluster.leader, {}).get("copy") != PRIMARY or cluster.leader not in cluster.members:
        return "no primary runs"
    if not is_strictly_synchronous(cluster) or cluster.sync.get("leader") != cluster.leader:
        return "Patroni does not vouch for the primary's commits"
    if name in cluster.sync_standbys:
        return "Patroni still counts on it for a failover"
    return None


def is_strictly_synchronous(cluster):
    settings = cluster.settings
    return settings.get("synchronous_mode") and settings.get("synchronous_mode_strict") and not settings.get("pause")


def may_hold_more(own, primary):
    """Returns whether a copy is of another database or ahead of the primary.

    Both are (system id, timeline, WAL position); `own` is None if it is unreadable. A former primary
    is on an earlier timeline, and what only it has was never acknowledged.
    """
    return own is not None and (own[0] != primary[0] or own[1:] > primary[1:])


def has_room_for_copy(cluster, available):
    """`available` includes the copy that is discarded."""
    return available >= cluster.reports[cluster.leader]["database_bytes"] + 3 * GIB // 2


def find_other_rebuild(cluster, name):
    copying = [other for other, report in cluster.reports.items() if report["copy"] == COPYING]
    # Of two machines that copy at the same time, one must be able to start again.
    if name in copying:
        copying = [other for other in copying if other < name]
    return next((other for other in [cluster.lock_holder] + copying if other not in (None, name)), None)


def judge_cluster(cluster, etcd_answers):
    """Returns the findings for all machines. `etcd_answers` probes a client URL."""
    by_machine = {}
    for name, url in sorted(cluster.machines.items()):
        if name in cluster.reports:
            by_machine[name] = cluster.reports[name]["findings"]
        elif url and etcd_answers(url):
            remedy = f"Run `sudo systemctl restart kintsugi-monitor` on {name}, and read its log."
            by_machine[name] = [finding("unknown", f"The monitor of {name} does not report.", remedy)]
        elif url is None:
            remedy = "Finish the `install` of that machine. If it is gone, run `cluster init` without it, and `install` on another."
            by_machine[name] = [finding("no", f"The new etcd member {name} has not started.", remedy)]
        else:
            remedy = (f"Start {name}, or read `journalctl -u kintsugi-etcd` there. If it is gone, run `install --replace` on its successor."
                      " If it is retired, run `cluster init` without it, and `install` on the others.")
            by_machine[name] = [finding("no", f"The etcd member of {name} does not respond.", remedy)]
    fit = [name for name, own in by_machine.items() if all(each["survives"] == "yes" for each in own)]
    has_spare = len(fit) - 1 > len(cluster.machines) // 2
    findings = [
        dict(each, survives="yes") if has_spare and name not in cluster.sync_standbys else each
        for name, own in by_machine.items() for each in own
    ]
    if len(cluster.machines) < 3:
        findings.append(finding("no", "etcd has fewer than three members.", "Add a machine with `install --join`."))
    return findings + judge_failover(cluster)


def judge_failover(cluster):
    if cluster.leader is None:
        remedy = "Start the other machines. If their copies are lost, see \"All copies of the database are lost\" in disaster-recovery.md."
        return [finding("no", "The database has no primary.", remedy)]
    if not is_strictly_synchronous(cluster):
        remedy = "Undo that with `/etc/kintsugi/bin/patronictl resume` or `edit-config`."
        return [finding("no", "Patroni is paused or not in strict synchronous mode, so it cannot fail over safely.", remedy)]
    findings = [
        finding("no" if name in cluster.sync_standbys else "yes", f"{name} cannot become the database's primary yet.",
                f"Run `install` on every machine, one at a time, and on {name} last.")
        for name in cluster.members if cluster.has_tag(name, "nofailover")
    ]
    if not any(name in cluster.machines for name in cluster.sync_standbys):
        findings.append(finding("no", "No standby is known to have every commit.", "Patroni chooses one as soon as a standby streams."))
    return findings
