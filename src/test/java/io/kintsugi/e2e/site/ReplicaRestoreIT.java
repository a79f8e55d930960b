package io.kintsugi.e2e.site;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;
import static org.junit.jupiter.api.Assertions.assertAll;

import com.fasterxml.jackson.databind.JsonNode;
import io.kintsugi.common.checksum.Digests;
import io.kintsugi.e2e.support.CommandRunner;
import io.kintsugi.e2e.support.NodeDatabase;
import io.kintsugi.e2e.support.NodeLogs;
import io.kintsugi.e2e.support.NodeS3Client;
import io.kintsugi.e2e.support.RunningSite;
import io.kintsugi.e2e.support.RunningSite.ListedVersion;
import io.kintsugi.e2e.support.SoftDeleteAdmin;
import io.kintsugi.metadata.catalog.BucketUsageAudit;
import io.kintsugi.storage.driver.FaultyTcpProxy.FaultMode;
import io.vertx.core.json.JsonObject;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Instant;
import java.util.Base64;
import java.util.List;
import java.util.concurrent.Executors;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;
import software.amazon.awssdk.core.sync.RequestBody;
import software.amazon.awssdk.services.s3.model.ObjectIdentifier;

/// Restores buckets of a primary from its replica, in the cases that the guide does not show.
@Tag("long")
@ExtendWith(NodeLogs.class)
class ReplicaRestoreIT {
  private static final String API = RunningSite.API + "/restore";
  private static final int PAGE_KEYS = 1_000;
  private static final byte[] OLD = NodeS3Client.randomBytes(1, 100);
  private static final byte[] GOOD = NodeS3Client.randomBytes(2, 200);
  private static final byte[] JUNK = NodeS3Client.randomBytes(3, 300);
  private static final byte[] LARGE = NodeS3Client.randomBytes(4, 12_000_000);

  @TempDir private static Path directory;
  @AutoClose private RunningSite a;
  @AutoClose private RunningSite b;

  @BeforeEach
  void startSites() throws Exception {
    a = new RunningSite(directory.resolve("a"));
    b = new RunningSite(directory.resolve("b"));
    b.join(a, false);
  }

  @Test
  void bucketsReturnAsTheyWere() {
    assertAll(
        this::restoreLockedBucket,
        this::cancelAndThenKillThePrimaryAfterTheFirstPage,
        this::restoreDeletedBucketWithoutATime,
        this::restoreBucketThatItsApplicationHasCreatedAgain,
        this::restoreBucketThatWasRestoredHereBefore,
        this::restoreWhatIsStillHere,
        this::restoreAfterTheNameOfAUserWasReused,
        this::restoreFromAPausedReplica,
        this::restoreToATimeWhenAnObjectCouldNotBeCopied,
        this::changeAccessBeforeTheReplicaFollowsAgain,
        this::restoreStorageClassesThatTheReplicaLacks,
        this::demoteDuringARestore);
  }

  private void restoreLockedBucket() throws Exception {
    a.s3().createBucket(r -> r.bucket("vault").objectLockEnabledForBucket(true));
    a.runCommand("users add ann");
    var until = Instant.now().plusSeconds(3_600);
    a.s3()
        .putObject(
            r ->
                r.bucket("vault")
                    .key("deed")
                    .tagging("shelf=3")
                    .grantRead("id=ann")
                    .objectLockMode("GOVERNANCE")
                    .objectLockRetainUntilDate(until),
            RequestBody.fromBytes(GOOD));
    List.of("hidden", "overwritten", "gone").forEach(key -> a.store().put("vault", key, GOOD));
    a.s3().deleteObject(r -> r.bucket("vault").key("gone"));
    var to = awaitReplica();
    destroy("vault", "deed");
    a.s3().deleteObject(r -> r.bucket("vault").key("hidden"));
    List.of("overwritten", "gone", "junk").forEach(key -> a.store().put("vault", key, JUNK));
    var before = versionsOf("vault").stream().map(ListedVersion::id).toList();

    assertThat(restore("vault --remove-newer --to " + to)).contains("done: 3 restored, 2 removed");

    assertThat(keysOf("vault")).containsExactly("deed", "hidden", "overwritten");
    keysOf("vault").forEach(key -> assertThat(a.store().get("vault", key)).isEqualTo(GOOD));
    assertThat(versionsOf("vault")).map(ListedVersion::id).containsAll(before);
    assertThat(a.s3().getObjectTagging(r -> r.bucket("vault").key("deed")).tagSet()).hasSize(1);
    assertThat(a.s3().getObjectAcl(r -> r.bucket("vault").key("deed")).grants().toString())
        .contains("ann");
    var lock = a.s3().getObjectRetention(r -> r.bucket("vault").key("deed")).retention();
    assertThat(lock.retainUntilDate()).isAfter(until.minusSeconds(1));
    assertReplicaFollowsAgain();
  }

  private void restoreDeletedBucketWithoutATime() throws Exception {
    createVersionedBucket("notes");
    var denial =
        """
        {"Version": "2012-10-17", "Statement": [{"Effect": "Deny", "Principal": "*",
          "Action": "s3:GetObject", "Resource": "arn:aws:s3:::notes/secret"}]}
        """;
    a.s3().putBucketPolicy(r -> r.bucket("notes").policy(denial));
    a.store().put("notes", "memo", OLD);
    a.store().put("notes", "memo", GOOD);
    a.store().put("notes", "gone", OLD);
    a.s3().deleteObject(r -> r.bucket("notes").key("gone"));
    awaitReplica();
    var before = versionsOf("notes");
    destroy("notes", "gone");
    destroy("notes", "memo");
    awaitReplica();
    a.s3().deleteBucketPolicy(r -> r.bucket("notes"));
    awaitReplica();
    a.s3().deleteBucket(r -> r.bucket("notes"));

    assertThat(restore("notes")).contains("done: 1 restored");

    assertThat(a.runCommand("buckets show notes").toString()).contains("Closed");
    assertReplicaFollowsAgain();
    a.runCommand("buckets open notes");
    assertThat(a.runCommand("buckets show notes").toString()).doesNotContain("Closed");
    assertThat(keysOf("notes")).containsExactly("memo");
    assertThat(a.store().get("notes", "memo")).isEqualTo(GOOD);
    assertThat(versionsOf("notes"))
        .map(ListedVersion::etag)
        .containsExactlyElementsOf(before.stream().map(ListedVersion::etag).toList());
  }

  /// The replica takes the bucket for the one that it had, whatever is set on it afterwards.
  private void restoreBucketThatItsApplicationHasCreatedAgain() throws Exception {
    a.store().createBucket("repo");
    a.store().put("repo", "config", GOOD);
    var to = awaitReplica();
    a.store().put("repo", "later", JUNK);
    awaitReplica();
    a.s3().deleteObject(r -> r.bucket("repo").key("later"));
    a.s3().deleteObject(r -> r.bucket("repo").key("config"));
    a.s3().deleteBucket(r -> r.bucket("repo"));
    a.store().createBucket("repo");
    a.store().put("repo", "config", JUNK);

    assertThatThrownBy(() -> restore("repo --to " + to))
        .hasMessageContaining("earlier bucket named repo")
        .hasMessageContaining("kintsugi buckets remove repo");
    a.s3().deleteObject(r -> r.bucket("repo").key("config"));
    a.runCommand("buckets remove repo");
    assertThat(restore("repo --to " + to)).contains("done: 1 restored");

    assertThat(latest().at("/counts/left_objects").asInt()).isOne();
    a.runCommand("buckets open repo");
    assertThat(a.store().get("repo", "config")).isEqualTo(GOOD);
    assertReplicaFollowsAgain();
    await()
        .atMost(RunningSite.TIMEOUT)
        .untilAsserted(() -> assertThat(a.status().path("problem").toString()).isEqualTo("null"));
    assertThatThrownBy(() -> restore("repo --to " + SoftDeleteAdmin.now()))
        .hasMessageContaining("has 1 object and keeps no versions")
        .hasMessageContaining("data-loss");
  }

  private void restoreBucketThatWasRestoredHereBefore() throws Exception {
    a.store().createBucket("twice");
    a.runCommand("buckets set twice --soft-delete 7d");
    a.store().put("twice", "report", GOOD);
    var beforeDamage = awaitReplica();
    a.store().put("twice", "report", JUNK);
    awaitReplica();
    a.runCommand("buckets restore twice --to " + beforeDamage);
    var repaired = awaitReplica();
    a.s3().deleteObject(r -> r.bucket("twice").key("report"));
    a.s3().deleteBucket(r -> r.bucket("twice"));

    assertThatThrownBy(() -> restore("twice")).hasMessageContaining("was restored here");
    assertThat(restore("twice --to " + repaired)).contains("done: 1 restored");

    assertThat(a.store().get("twice", "report")).isEqualTo(GOOD);
    assertReplicaFollowsAgain();
  }

  private void restoreAfterTheNameOfAUserWasReused() throws Exception {
    a.store().createBucket("letters");
    a.runCommand("users add eve");
    administerUsers("add s dan first-secret");
    a.s3()
        .putObject(
            r -> r.bucket("letters").key("for-dan").grantRead("id=dan,id=eve"),
            RequestBody.fromBytes(GOOD));
    var to = awaitReplica();
    a.s3().deleteObject(r -> r.bucket("letters").key("for-dan"));
    administerUsers("remove s dan");
    administerUsers("add s dan second-secret");

    assertThat(restore("letters --to " + to)).contains("done: 1 restored");

    assertReplicaFollowsAgain();
    for (var site : List.of(a, b)) {
      assertThat(site.s3().getObjectAcl(r -> r.bucket("letters").key("for-dan")).grants())
          .map(grant -> grant.grantee().id())
          .contains("eve")
          .doesNotContain("dan");
    }
  }

  private void administerUsers(String arguments) throws Exception {
    var login = "//%s:%s@".formatted(NodeS3Client.ACCESS_KEY, NodeS3Client.SECRET_KEY);
    var result =
        new CommandRunner(directory)
            .withEnv("HOME", Files.createTempDirectory(directory, "mc").toString())
            .withEnv("MC_HOST_s", a.node().s3Url().replace("//", login))
            .run(("mc --insecure admin user " + arguments).split(" ", -1));
    assertThat(result.exitCode()).as(result.output()).isZero();
  }

  private void restoreWhatIsStillHere() throws Exception {
    createVersionedBucket("stacked");
    a.store().createBucket("retaining");
    a.runCommand("buckets set retaining --soft-delete 7d");
    a.store().put("stacked", "overwritten", GOOD);
    a.s3()
        .putObject(
            r ->
                r.bucket("stacked")
                    .key("hidden")
                    .contentType("a/b")
                    .tagging("shelf=3")
                    .serverSideEncryption("AES256"),
            RequestBody.fromBytes(GOOD));
    a.store().put("retaining", "deleted", GOOD);
    var to = awaitReplica();
    a.store().put("stacked", "overwritten", JUNK);
    a.s3().deleteObject(r -> r.bucket("stacked").key("hidden"));
    a.s3().deleteObject(r -> r.bucket("retaining").key("deleted"));

    assertThat(restore("stacked --to " + to)).contains("done: 2 restored");
    assertThat(restore("retaining --to " + to)).contains("done: 1 restored");

    assertThat(a.store().get("stacked", "hidden")).isEqualTo(GOOD);
    assertThat(a.store().get("stacked", "overwritten")).isEqualTo(GOOD);
    assertThat(a.store().get("retaining", "deleted")).isEqualTo(GOOD);
    assertThat(a.s3().headObject(r -> r.bucket("stacked").key("hidden")).contentType())
        .isEqualTo("a/b");
    assertThat(a.s3().getObjectTagging(r -> r.bucket("stacked").key("hidden")).tagSet()).hasSize(1);
    assertReplicaFollowsAgain();
    for (var site : List.of(a, b)) {
      assertThat(countedBytes(site, "stacked")).isEqualTo(2 * GOOD.length + JUNK.length);
      assertThat(countedBytes(site, "retaining")).isEqualTo(GOOD.length);
    }
    for (var name : List.of("a", "b")) {
      var database = new NodeDatabase(directory.resolve(name));
      assertThat(database.query(BucketUsageAudit.MISMATCHES)).isEmpty();
      assertThat(database.query(BucketUsageAudit.RETAINED_MISMATCHES)).isEmpty();
    }
  }

  private static int countedBytes(RunningSite site, String bucket) throws Exception {
    var usage = site.rest().get("/api/v1/buckets/" + bucket).path("usage");
    return usage.path("bytes").asInt()
        + usage.path("retained_bytes").asInt()
        - usage.path("covered_bytes").asInt();
  }

  /// The primary still has versions that the replica has never seen.
  private void restoreToATimeWhenAnObjectCouldNotBeCopied() throws Exception {
    createVersionedBucket("sealed");
    a.store().put("sealed", "plain", GOOD);
    awaitReplica();
    var key = new byte[32];
    var base64 = Base64.getEncoder();
    a.s3()
        .putObject(
            r ->
                r.bucket("sealed")
                    .key("secret")
                    .sseCustomerAlgorithm("AES256")
                    .sseCustomerKey(base64.encodeToString(key))
                    .sseCustomerKeyMD5(base64.encodeToString(Digests.newDigest("MD5").digest(key))),
            RequestBody.fromBytes(GOOD));
    await().atMost(RunningSite.TIMEOUT).until(() -> b.status().toString().contains("SSE-C"));
    var arguments = "sealed --to " + SoftDeleteAdmin.now();
    List.of("plain", "secret").forEach(each -> destroy("sealed", each));
    awaitReplica();

    assertThatThrownBy(() -> restore(arguments))
        .hasMessageContainingAll("SSE-C", "incomplete-copy");
    assertThat(restore(arguments + " --accept-risk incomplete-copy")).contains("done: 1 restored");
    assertReplicaFollowsAgain();
  }

  private void restoreFromAPausedReplica() throws Exception {
    createVersionedBucket("drafts");
    a.store().put("drafts", "lost", GOOD);
    a.store().put("drafts", "edited", OLD);
    awaitReplica();
    b.runCommand("replication pause");
    List.of("edited", "added").forEach(key -> a.store().put("drafts", key, GOOD));
    var arguments = "drafts --remove-newer --to " + SoftDeleteAdmin.now();
    destroy("drafts", "lost");
    List.of("edited", "added").forEach(key -> a.store().put("drafts", key, JUNK));

    try {
      assertThatThrownBy(() -> restore(arguments)).hasMessageContaining("incomplete-copy");
      assertThat(restore(arguments + " --accept-risk incomplete-copy,wider-access"))
          .contains("done: 3 restored");
      await().atMost(RunningSite.TIMEOUT).until(() -> b.status().path("paused_buckets").isEmpty());
      assertThat(b.status().path("paused").asBoolean()).isTrue();
    } finally {
      b.runCommand("replication resume");
    }

    assertThat(keysOf("drafts")).containsExactly("added", "edited", "lost");
    keysOf("drafts").forEach(key -> assertThat(a.store().get("drafts", key)).isEqualTo(GOOD));
    assertReplicaFollowsAgain();
  }

  private void changeAccessBeforeTheReplicaFollowsAgain() throws Exception {
    a.store().createBucket("shared");
    a.store().put("shared", "memo", GOOD);
    var to = awaitReplica();
    a.s3().deleteObject(r -> r.bucket("shared").key("memo"));
    a.s3().deleteBucket(r -> r.bucket("shared"));
    awaitReplica();
    var policy =
        """
        {"Version": "2012-10-17", "Statement": [{"Effect": "Deny", "Principal": "*",
          "Action": "s3:GetObject", "Resource": "arn:aws:s3:::shared/secret"}]}
        """;

    b.runCommand("replication pause");
    try {
      restore("shared --accept-risk incomplete-copy,wider-access --to " + to);
      a.s3().putBucketPolicy(r -> r.bucket("shared").policy(policy));
    } finally {
      b.runCommand("replication resume");
    }

    awaitReplica();
    assertReplicaFollowsAgain();
    assertThat(b.runCommand("replication kept").out()).doesNotContain("shared");
  }

  /// After the cancellation, only the replica has the restored objects, and holds their deletion.
  /// The line then stalls in the large object, which is on the second page.
  private void cancelAndThenKillThePrimaryAfterTheFirstPage() throws Exception {
    a.store().createBucket("logs");
    var keys = IntStream.range(0, PAGE_KEYS).mapToObj("%04d"::formatted).toList();
    try (var threads = Executors.newFixedThreadPool(16)) {
      keys.forEach(key -> threads.execute(() -> a.store().put("logs", key, GOOD)));
    }
    a.store().put("logs", "large", LARGE);
    var to = awaitReplica();
    var ids = keys.stream().map(key -> ObjectIdentifier.builder().key(key).build()).toList();
    a.s3().deleteObjects(r -> r.bucket("logs").delete(d -> d.objects(ids)));
    a.s3().deleteObject(r -> r.bucket("logs").key("large"));

    b.line().setMode(FaultMode.BLACK_HOLE);
    start("logs", to);
    await().atMost(RunningSite.TIMEOUT).until(() -> b.line().connections() > 0);
    assertThat(a.runCommand("replication cancel-restore").out()).contains("cancelled");
    b.line().setMode(FaultMode.NONE);
    assertThat(keysOf("logs")).isEmpty();
    await().atMost(RunningSite.TIMEOUT).until(() -> b.status().path("held_buckets").has("logs"));

    b.line().setModeAfter(FaultMode.BLACK_HOLE, LARGE.length / 2);
    start("logs", to);
    await()
        .atMost(RunningSite.TIMEOUT)
        .until(() -> latest().at("/counts/restored").asInt() == PAGE_KEYS);
    a.node().killJvm();
    b.line().setModeAfter(FaultMode.NONE, 0);
    b.line().setMode(FaultMode.NONE);
    a.node().restart();
    a.status();

    assertThat(a.runCommand("replication restore").out()).contains("done: 1001 restored");
    assertThat(keysOf("logs")).hasSize(PAGE_KEYS + 1);
    assertThat(a.store().get("logs", "large")).isEqualTo(LARGE);
    assertReplicaFollowsAgain();
  }

  private void restoreStorageClassesThatTheReplicaLacks() throws Exception {
    for (var id : List.of("ssd-1", "ssd-2", "hdd-1", "hdd-2")) {
      var path = Files.createDirectory(directory.resolve(id));
      a.runCommand("origins add %s local path=%s".formatted(id, path));
    }
    a.runCommand("classes create fast ssd-1 ssd-2 --layout 1+1");
    a.runCommand("classes create retired hdd-1 hdd-2 --layout 1+1");
    a.runCommand("buckets add unused --storage-class retired");
    a.runCommand("buckets add tiers --storage-class fast");
    awaitReplica();
    a.s3().deleteBucket(r -> r.bucket("unused"));
    a.runCommand("classes remove retired");
    a.runCommand("classes create cold hdd-1 hdd-2 --layout 1+1");
    a.store().put("tiers", "follows", GOOD);
    a.s3()
        .putObject(
            r -> r.bucket("tiers").key("named").storageClass("cold"), RequestBody.fromBytes(GOOD));
    var to = awaitReplica();
    keysOf("tiers").forEach(key -> a.s3().deleteObject(r -> r.bucket("tiers").key(key)));
    a.s3().deleteBucket(r -> r.bucket("tiers"));

    assertThat(restore("tiers --to " + to)).contains("done: 2 restored");
    assertThat(restore("unused")).contains("done");

    a.store().put("tiers", "new", GOOD);
    assertThat(a.s3().listObjectsV2(r -> r.bucket("tiers")).contents())
        .map(object -> object.key() + " " + object.storageClassAsString())
        .containsExactly("follows fast", "named cold", "new fast");
    assertReplicaFollowsAgain();
  }

  private void demoteDuringARestore() throws Exception {
    b.line().setMode(FaultMode.BLACK_HOLE);
    start("vault", SoftDeleteAdmin.now());

    a.runCommand("replication demote");

    assertThat(latest().path("state").asText()).isEqualTo("cancelled");
  }

  private String restore(String arguments) {
    return a.runCommand("replication restore " + arguments + " --endpoint " + b.endpoint()).out();
  }

  private void start(String bucket, Instant to) throws Exception {
    var request = JsonObject.of("bucket", bucket, "to", to.toString(), "endpoint", b.endpoint());
    a.rest().post(API + "?accept_risk=incomplete-copy,wider-access", request.encode());
  }

  private JsonNode latest() throws Exception {
    return a.rest().get(API).path("restore");
  }

  /// Returns a time at which both sites have the same.
  private Instant awaitReplica() {
    b.assertCatchesUpWith(a);
    return SoftDeleteAdmin.now();
  }

  private void assertReplicaFollowsAgain() throws Exception {
    await()
        .atMost(RunningSite.TIMEOUT)
        .untilAsserted(() -> assertThat(b.status().path("problem").toString()).isEqualTo("null"));
    b.assertCatchesUpWith(a);
    assertThat(b.listKept()).allMatch(kept -> kept.path("locked").asBoolean());
  }

  private void createVersionedBucket(String name) {
    a.store().createBucket(name);
    a.s3()
        .putBucketVersioning(r -> r.bucket(name).versioningConfiguration(v -> v.status("Enabled")));
  }

  private void destroy(String bucket, String key) {
    for (var version : versionsOf(bucket).reversed()) {
      if (version.key().equals(key)) {
        a.s3()
            .deleteObject(r ->
                r.bucket(bucket)
                    .key(key)
                    .versionId(version.id())
                    .bypassGovernanceRetention(bucket.equals("vault") ? true : null));
      }
    }
  }

  private List<ListedVersion> versionsOf(String bucket) {
    return a.listVersions().stream().filter(version -> version.bucket().equals(bucket)).toList();
  }

  private List<String> keysOf(String bucket) {
    return versionsOf(bucket).stream()
        .filter(version -> version.latest() && !version.etag().isEmpty())
        .map(ListedVersion::key)
        .toList();
  }
}
