"""Tests the decisions of a machine's monitor. MonitorDecisionsIT runs it."""
import pathlib, sys, unittest

sys.path.insert(0, str(pathlib.Path(__file__).parents[2] / "main/resources/io/kintsugi/tool/provision/machine/etc/kintsugi/lib"))
from decisions import (
    BEHIND, COPYING, EtcdLinkWatcher, FULL, GIB, LOW, OK, PRIMARY, ProgressTracker, ReplayWatcher, STREAMING,
    find_other_rebuild, find_primary_obstacle, judge_cluster, machines_without_room, may_hold_more,
    roomier_standbys, space_level)
from services import Cluster, Process


def report(copy, space=OK, available=10 * GIB, findings=()):
    return {"copy": copy, "serving": True, "space": space, "available": available, "findings": list(findings)}


def healthy(count=3):
    names = [f"n{number}" for number in range(1, count + 1)]
    return Cluster(
        machines={name: f"https://{name}" for name in names},
        leader="n1",
        system_id="7",
        settings={"synchronous_mode": True, "synchronous_mode_strict": True},
        sync={"leader": "n1", "sync_standby": "n2"},
        members={name: {} for name in names},
        reports={name: report(PRIMARY if name == "n1" else STREAMING) for name in names},
        lock_holder=None,
    )


def verdict(cluster, etcd_answers=False):
    found = {each["survives"] for each in judge_cluster(cluster, lambda url: etcd_answers)}
    return next((each for each in ("no", "unknown") if each in found), "yes")


class VerdictTest(unittest.TestCase):
    def test_healthy_cluster_has_no_findings(self):
        self.assertEqual(judge_cluster(healthy(), None), [])

    def test_silent_machine_is_unknown_only_while_its_etcd_answers(self):
        cluster = healthy()
        del cluster.reports["n3"]
        self.assertEqual((verdict(cluster, True), verdict(cluster, False)), ("unknown", "no"))

    def test_only_five_machines_have_one_to_spare(self):
        for count, expected in [(4, "no"), (5, "yes")]:
            cluster = healthy(count)
            del cluster.reports["n3"]
            self.assertEqual(verdict(cluster), expected)
        del cluster.reports["n2"]
        cluster.reports["n3"] = report(STREAMING)
        self.assertEqual(verdict(cluster), "no", "the synchronous standby is not a spare")

    def test_anything_that_prevents_a_failover_is_no(self):
        changes = [
            lambda c: c.settings.update(pause=True),
            lambda c: c.settings.update(synchronous_mode_strict=False),
            lambda c: c.sync.update(sync_standby=None),
            lambda c: c.sync.update(leader="n3"),
            lambda c: c.members["n2"].update(tags={"nofailover": True}),
            lambda c: setattr(c, "leader", None),
            lambda c: c.machines.pop("n3"),
        ]
        for index, change in enumerate(changes):
            change(cluster := healthy())
            self.assertEqual(verdict(cluster), "no", index)


class ReplayTest(unittest.TestCase):
    def test_replay_is_stalled_only_if_it_ignores_newer_wal(self):
        watcher = ReplayWatcher()
        self.assertFalse(any([watcher.is_stalled("0/10", "0/18") for _ in range(20)]))
        self.assertTrue([watcher.is_stalled("0/10", "0/30") for _ in range(20)][-1])
        self.assertFalse(watcher.is_stalled("0/20", "0/30"))


class RebuildTest(unittest.TestCase):
    def test_copy_is_kept_unless_the_primary_has_every_commit(self):
        self.assertIsNone(find_primary_obstacle(healthy(), "n3"))
        self.assertIsNotNone(find_primary_obstacle(healthy(), "n1"))
        self.assertIsNotNone(find_primary_obstacle(healthy(), "n2"))
        changes = [
            lambda c: setattr(c, "leader", None),
            lambda c: c.reports["n1"].update(copy=BEHIND),
            lambda c: c.settings.update(synchronous_mode=False),
            lambda c: c.settings.update(pause=True),
            lambda c: c.sync.update(leader="n2"),
        ]
        for index, change in enumerate(changes):
            change(cluster := healthy())
            self.assertIsNotNone(find_primary_obstacle(cluster, "n3"), index)

    def test_copy_that_is_ahead_or_foreign_is_kept(self):
        primary = ("7", 3, 500)
        for own, expected in [(("7", 3, 501), True), (("7", 4, 1), True), (("8", 1, 1), True),
                              (("7", 3, 500), False), (("7", 2, 900), False), (None, False)]:
            self.assertEqual(may_hold_more(own, primary), expected, own)

    def test_one_rebuild_at_a_time(self):
        cluster = healthy()
        cluster.lock_holder = "n2"
        self.assertEqual([find_other_rebuild(cluster, name) for name in ("n2", "n3")], [None, "n2"])
        cluster.lock_holder = None
        cluster.reports["n3"]["copy"] = COPYING
        self.assertEqual(find_other_rebuild(cluster, "n2"), "n3")
        cluster.reports["n2"]["copy"] = COPYING
        self.assertEqual([find_other_rebuild(cluster, name) for name in ("n2", "n3")], [None, "n2"])

    def idle_checks(self, sample):
        tracker = ProgressTracker()
        for step in range(20):
            tracker.record(None, [sample(step)])
        return tracker.idle_checks

    def test_slow_work_is_progress_and_a_crash_loop_is_not(self):
        self.assertEqual(self.idle_checks(lambda step: Process(1, f"startup recovering {step}", False, 0)), 0)
        self.assertEqual(self.idle_checks(lambda step: Process(1, "pg_basebackup", False, step)), 0)
        self.assertEqual(self.idle_checks(lambda step: Process(1, "startup", True, 0)), 0)
        self.assertEqual(self.idle_checks(lambda step: Process(1, "startup", False, 0)), 19)
        self.assertEqual(self.idle_checks(lambda step: Process(step, f"startup {step % 2}", True, 0)), 18)


class SpaceTest(unittest.TestCase):
    def test_levels_have_hysteresis(self):
        for previous, available, expected in [(OK, 4.2, OK), (OK, 3.9, LOW), (LOW, 4.2, LOW), (LOW, 1.7, LOW),
                                              (LOW, 1.4, FULL), (FULL, 1.7, FULL), (FULL, 2.1, LOW), (FULL, 5, OK)]:
            self.assertEqual(space_level(previous, GIB, available * GIB, 0), expected, (previous, available))
        self.assertEqual(space_level(OK, 0, 9 * GIB, 0), FULL)
        self.assertEqual(space_level(OK, GIB, 9 * GIB, 100 * GIB), LOW)

    def test_primary_moves_only_to_clearly_more_room(self):
        cluster, own = healthy(), report(PRIMARY, LOW, 3 * GIB)
        cluster.reports["n2"].update(available=7 * GIB // 2)
        self.assertEqual(roomier_standbys(cluster, own), ["n3"])
        self.assertEqual(roomier_standbys(cluster, report(PRIMARY, OK, 5 * GIB)), [])

    def test_writes_are_refused_when_fewer_than_two_copies_have_room(self):
        cluster = healthy()
        cluster.reports["n1"]["space"] = FULL
        self.assertEqual(machines_without_room(cluster), [])
        cluster.reports["n2"]["serving"] = False
        self.assertEqual(machines_without_room(cluster), ["n1"])
        cluster.reports["n2"]["serving"] = True
        cluster.reports["n3"]["space"] = FULL
        self.assertEqual(machines_without_room(cluster), ["n1", "n3"])


class EtcdLinkTest(unittest.TestCase):
    def setUp(self):
        self.port_open, self.connections = True, 0
        self.links = EtcdLinkWatcher(self.connect)

    def connect(self, url):
        self.connections += 1
        return self.port_open

    def is_reached(self, active, losses):
        metrics = (
            'etcd_network_active_peers{Local="1",Remote="aff"} 1\n'  # A member that was removed.
            f'etcd_network_active_peers{{Local="1",Remote="ff"}} {active}\n'
            f'etcd_network_disconnected_peers_total{{Local="1",Remote="ff"}} {losses}\n'
        )
        return self.links.is_reached({"ID": "255", "peerURLs": ["https://n2:2480"]}, metrics)

    def test_inactive_link_is_down_although_the_port_is_open(self):
        self.assertEqual([self.is_reached(1, 0), self.is_reached(0, 1)], [True, False])

    def test_link_that_is_counted_twice_is_up_and_tried_once(self):
        self.assertEqual([self.is_reached(2, 0), self.is_reached(2, 0), self.connections], [True, True, 1])

    def test_link_that_is_counted_twice_is_down_until_the_port_opens(self):
        self.is_reached(2, 0)
        self.port_open = False
        self.assertEqual([self.is_reached(1, 1), self.is_reached(1, 1)], [False, False])
        self.port_open = True
        self.assertTrue(self.is_reached(2, 1))


unittest.main()
