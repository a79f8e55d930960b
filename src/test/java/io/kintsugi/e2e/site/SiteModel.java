package io.kintsugi.e2e.site;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import com.fasterxml.jackson.databind.JsonNode;
import io.kintsugi.core.diagnostics.CrashPoint;
import io.kintsugi.e2e.support.NodeDatabase;
import io.kintsugi.e2e.support.RunningSite;
import io.kintsugi.metadata.catalog.BucketUsageAudit;
import io.kintsugi.storage.driver.FaultyTcpProxy.FaultMode;
import java.time.Duration;
import java.time.Instant;
import java.util.Collections;
import java.util.List;
import java.util.Random;
import java.util.concurrent.Executors;
import java.util.concurrent.atomic.AtomicBoolean;

/// Applies faults and switches to two sites, and checks them against a [SiteWorkload].
final class SiteModel {
  private static final int BURST_REQUESTS = 30;
  private static final Duration REQUEST_PAUSE = Duration.ofMillis(200);

  enum Step {
    RECREATE_BUCKET,
    CUT_LINE,
    OUTLAST_LOG,
    FILL_REPLICA,
    KILL_PRIMARY,
    REBUILD_PRIMARY,
    REBUILD_REPLICA,
    PLANNED_SWITCH,
    FORCED_SWITCH,
    CRASH_WHILE_FOLLOWING,
    CRASH_WHILE_SWITCHING
  }

  private interface Fault {
    void inject() throws Exception;
  }

  private final Random random;
  private final SiteWorkload workload;
  private RunningSite primary;
  private RunningSite replica;

  SiteModel(RunningSite primary, RunningSite replica, Random random) {
    this.primary = primary;
    this.replica = replica;
    this.random = random;
    workload = new SiteWorkload(random.nextLong());
  }

  void populate() throws Exception {
    workload.createBuckets(primary);
    sendBurst();
    injectUnderLoad(() -> replica.join(primary, false));
    assertSitesAgree();
  }

  void apply(Step step) throws Exception {
    sendBurst();
    switch (step) {
      case RECREATE_BUCKET -> workload.recreateBucket(primary);
      case CUT_LINE -> cutLine();
      case OUTLAST_LOG -> outlastLog();
      case FILL_REPLICA -> injectUnderLoad(this::fillReplica);
      case KILL_PRIMARY -> injectUnderLoad(this::killPrimary);
      case REBUILD_PRIMARY -> rebuild(primary);
      case REBUILD_REPLICA -> rebuild(replica);
      case PLANNED_SWITCH -> injectUnderLoad(this::switchAsPlanned);
      case FORCED_SWITCH -> switchByForceAndRejoin();
      case CRASH_WHILE_FOLLOWING -> injectUnderLoad(this::crashWhileFollowing);
      case CRASH_WHILE_SWITCHING -> injectUnderLoad(this::crashWhileSwitching);
    }
    workload.toggleVersioning(primary);
    sendBurst();
    assertSitesAgree();
  }

  private void sendBurst() {
    workload.send(primary, BURST_REQUESTS);
  }

  /// The client tries both sites, so a write that the wrong one accepts shows up as lost.
  private void injectUnderLoad(Fault fault) throws Exception {
    var sites = List.of(primary, replica);
    var ended = new AtomicBoolean();
    try (var executor = Executors.newSingleThreadExecutor()) {
      var client =
          executor.submit(() -> {
            while (!ended.get()) {
              sites.forEach(workload::trySend);
              Thread.sleep(REQUEST_PAUSE);
            }
            return true;
          });
      try {
        fault.inject();
      } finally {
        ended.set(true);
      }
      client.get();
    }
  }

  private void cutLine() {
    primary.line().setMode(random.nextBoolean() ? FaultMode.RESET : FaultMode.BLACK_HOLE);
    var cutAt = Instant.now();
    sendBurst();
    workload.recreateBucket(primary);
    sendBurst();
    for (var site : List.of(primary, replica)) {
      assertThat(readCompleteUpTo(site.status())).isBefore(cutAt);
    }
    assertThat(primary.status().path("backlog").asText()).isNotEqualTo("0");
    await("an unknown backlog")
        .atMost(RunningSite.TIMEOUT)
        .until(replica::status, status -> status.path("backlog").isNull());
    primary.line().setMode(FaultMode.NONE);
  }

  /// Trims the primary's log beyond the cursor, and confirms the deletions that are then held.
  private void outlastLog() throws Exception {
    primary.line().setMode(FaultMode.RESET);
    sendBurst();
    var database = new NodeDatabase(primary.node().data());
    var seq = database.query("SELECT seq FROM change_sequence").getFirst();
    // This also waits until the journal has the earlier changes.
    workload.recreateBucket(primary);
    database.execute("DELETE FROM change WHERE seq <= " + seq);
    var repairedAt = Instant.now();
    primary.line().setMode(FaultMode.NONE);
    await("the end of the comparison")
        .atMost(RunningSite.TIMEOUT)
        .pollInterval(Duration.ofSeconds(1))
        .untilAsserted(() -> {
          var status = replica.status();
          status
              .path("held_buckets")
              .forEachEntry((bucket, count) ->
                  replica.runCommand(
                      "replication resume --confirm-deletions " + bucket + ":" + count));
          assertThat(readCompleteUpTo(status)).as("%s", status).isAfter(repairedAt);
        });
  }

  private static Instant readCompleteUpTo(JsonNode status) {
    return Instant.parse(status.path("complete_up_to").asText(Instant.EPOCH.toString()));
  }

  /// The replica is behind, so the comparison after the rebuild meets deletions too.
  private void rebuild(RunningSite site) throws Exception {
    primary.line().setMode(FaultMode.RESET);
    if (random.nextBoolean()) {
      workload.recreateBucket(primary);
    }
    sendBurst();
    injectUnderLoad(site::loseAndRebuildCatalog);
    primary.line().setMode(FaultMode.NONE);
  }

  private void fillReplica() throws Exception {
    setReplicaReserve(1L << 50);
    awaitProblem("replica-full");
    setReplicaReserve(64 << 20);
  }

  private void setReplicaReserve(long bytes) throws Exception {
    for (var origin : replica.rest().get("/api/v1/origins").path("origins")) {
      replica.runCommand(
          "origins set "
              + origin.path("id").asText()
              + " --accept-risk writes-stop reserve_bytes="
              + bytes);
    }
  }

  private void awaitProblem(String code) {
    await("the problem " + code)
        .atMost(RunningSite.TIMEOUT)
        .pollInterval(Duration.ofSeconds(1))
        .until(replica::status, status -> status.at("/problem/code").asText().equals(code));
  }

  private void killPrimary() throws Exception {
    kill(primary);
    primary.node().restart();
  }

  private void kill(RunningSite site) throws Exception {
    if (random.nextBoolean()) {
      site.node().killJvmAndPostgres();
    } else {
      site.node().killJvm();
    }
  }

  /// The replica's own bucket is empty, so that both sites still list the same versions.
  private void switchAsPlanned() {
    var own = "own-" + random.nextInt(1_000_000);
    replica.s3().createBucket(r -> r.bucket(own));
    primary.runCommand("replication demote");
    replica.runCommand("replication promote --endpoint " + replica.endpoint());
    exchangeRoles();
    replica.runCommand("replication status --timeout " + RunningSite.TIMEOUT.toSeconds() + "s");
    assertThat(replica.s3().listBuckets().buckets()).noneMatch(bucket -> bucket.name().equals(own));
    primary.s3().deleteBucket(r -> r.bucket(own));
  }

  private void switchByForceAndRejoin() throws Exception {
    primary.line().setMode(FaultMode.RESET);
    sendBurst();
    kill(primary);
    // The promotion names no time if a planned switch has excluded a bucket.
    var claimed = readCompleteUpTo(replica.status());
    var promoted = replica.runCommand("replication promote --force --json").json();
    exchangeRoles();
    workload.acceptForcedSwitch(
        primary, Collections.max(List.of(claimed, readCompleteUpTo(promoted))));
    sendBurst();
    if (random.nextBoolean()) {
      workload.recreateBucket(primary);
    }
    replica.line().setMode(FaultMode.NONE);
    replica.node().restart();
    assertThat(replica.role()).isEqualTo("primary");
    replica.join(primary, true);
  }

  private void crashWhileFollowing() throws Exception {
    kill(replica);
    for (var point : List.of(CrashPoint.SITE_FEED_STORED, CrashPoint.SITE_KEY_COPIED)) {
      replica.node().restartWithCrashPoint(point.externalName() + ":" + random.nextInt(1, 6));
      awaitCrash(replica);
    }
    replica.node().restart();
  }

  /// One switch is interrupted after each of its steps, and must finish without an operator.
  private void crashWhileSwitching() throws Exception {
    primary.runCommand("replication demote");
    kill(primary);
    kill(replica);
    primary.node().restartWithCrashPoint(CrashPoint.SITE_ACCEPTED.externalName());
    replica.node().restartWithCrashPoint(CrashPoint.SITE_PROMOTING.externalName());
    assertThat(List.of(primary.role(), replica.role())).containsExactly("demoted", "replica");
    var promotion = replica.tryCommand("replication promote --endpoint " + replica.endpoint());
    assertThat(replica.node().awaitExit(Duration.ofSeconds(10))).as("%s", promotion).isTrue();
    replica.node().restartWithCrashPoint(CrashPoint.SITE_HANDED_OVER.externalName());
    for (var site : List.of(primary, replica)) {
      awaitCrash(site);
      site.node().restart();
    }
    exchangeRoles();
    await("the end of the switch")
        .atMost(RunningSite.TIMEOUT)
        .until(primary::role, "primary"::equals);
  }

  private static void awaitCrash(RunningSite site) throws InterruptedException {
    assertThat(site.node().awaitExit(RunningSite.TIMEOUT)).as("reached the crash point").isTrue();
    assertThat(site.node().exitCode()).as("the exit code of SIGKILL").isEqualTo(128 + 9);
  }

  private void exchangeRoles() {
    var former = primary;
    primary = replica;
    replica = former;
  }

  private void assertSitesAgree() throws Exception {
    replica.assertCatchesUpWith(primary);
    workload.assertAccountedFor(primary, replica);
    assertThat(
            new NodeDatabase(replica.node().data())
                .query("SELECT name FROM site_bucket WHERE closed"))
        .as("closed buckets")
        .isEmpty();
  }

  /// The scan also covers the retained versions, which no client can read.
  void assertDataIntact() throws Exception {
    for (var site : List.of(primary, replica)) {
      workload.assertContent(site);
      assertThat(site.rest().deepScanIssues()).isEmpty();
      assertThat(new NodeDatabase(site.node().data()).query(BucketUsageAudit.MISMATCHES)).isEmpty();
    }
  }

  /// Destroys the primary's data, so this comes last.
  void assertReplicaSurvivesReinstalledPrimary() throws Exception {
    var before = replica.listVersions();
    primary.reinstall();
    assertThat(primary.role()).isEqualTo("none");
    awaitProblem("refused");
    assertThatThrownBy(() -> replica.join(primary, false)).hasMessageContaining("reinstalled");
    assertThat(replica.listVersions()).isEqualTo(before);
  }

  String summarize() {
    return "primary=" + primary.node().name() + " writes=" + workload.summarize();
  }
}
