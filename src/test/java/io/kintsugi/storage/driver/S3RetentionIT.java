package io.kintsugi.storage.driver;

import static org.assertj.core.api.Assertions.assertThat;

import io.kintsugi.contract.origin.OriginFinding;
import io.kintsugi.contract.origin.OriginFinding.Status;
import io.kintsugi.contract.risk.Risk;
import io.kintsugi.core.Secret;
import io.kintsugi.core.format.JournalFileName;
import io.kintsugi.core.format.OriginMarker;
import io.kintsugi.storage.driver.s3.S3Driver;
import io.kintsugi.testing.S3SettingsBuilder;
import io.vertx.core.Vertx;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.time.Clock;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;
import software.amazon.awssdk.services.s3.S3Client;
import software.amazon.awssdk.services.s3.model.DeleteMarkerEntry;
import software.amazon.awssdk.services.s3.model.LifecycleRule;
import software.amazon.awssdk.services.s3.model.ObjectVersion;

/// What a shard origin deletes stops costing money, or the operator is informed. Runs against
/// MinIO.
class S3RetentionIT {
  private static final AtomicInteger BUCKETS = new AtomicInteger();
  private static final String PACK = "packs/0123456789abcdef-1";
  private static final byte[] CONTENT = {1};

  @TempDir private static Path directory;
  private static ExternalS3Server server;
  private static S3Client admin;
  private static Vertx vertx;

  private final String bucket = "bucket-" + BUCKETS.incrementAndGet();
  private final AtomicInteger refusals = new AtomicInteger();

  @BeforeAll
  static void start() throws Exception {
    vertx = Vertx.vertx();
    server = ExternalS3Server.startMinio(directory);
    admin = server.newClient();
  }

  @AfterAll
  static void stop() {
    admin.close();
    server.close();
    FakeS3.await(vertx.close());
  }

  private S3Driver open(boolean holdsShards, Duration clockOffset) throws DriverException {
    var settings =
        S3SettingsBuilder.defaults(
            server.endpoint(),
            bucket,
            "p/",
            new Secret(ExternalS3Server.ACCESS_KEY),
            new Secret(ExternalS3Server.SECRET_KEY));
    var driver = new S3Driver(vertx, settings, Clock.offset(Clock.systemUTC(), clockOffset));
    if (holdsShards) {
      driver.purgeRemovedFiles(refusals::incrementAndGet);
    }
    // Unlike a response to HEAD, this one can correct the clock.
    driver.flatListing().listBelow("", "");
    driver.createRoot();
    return driver;
  }

  private S3Driver create(boolean holdsShards) throws DriverException {
    admin.createBucket(request -> request.bucket(bucket));
    return open(holdsShards, Duration.ZERO);
  }

  private void setVersioning(String status) {
    admin.putBucketVersioning(
        request -> request.bucket(bucket).versioningConfiguration(c -> c.status(status)));
  }

  /// Returns a name for each version and delete marker, except those of directories.
  private List<String> billed() {
    var listing = admin.listObjectVersions(request -> request.bucket(bucket));
    return Stream.concat(
            listing.versions().stream().map(ObjectVersion::key),
            listing.deleteMarkers().stream().map(DeleteMarkerEntry::key))
        .filter(key -> !key.endsWith("/.kintsugi"))
        .map(key -> key.substring("p/".length()))
        .toList();
  }

  private static List<Status> inspect(S3Driver driver) throws DriverException {
    return driver.inspectRetention(true).stream().map(OriginFinding::status).toList();
  }

  @ParameterizedTest
  @ValueSource(strings = {"Enabled", "Suspended"})
  void leavesNoVersionsOnceVersioningIsSwitchedOn(String status) throws Exception {
    try (var driver = create(true)) {
      driver.createSmall(PACK, CONTENT);
      driver.createSmall(OriginMarker.FILE_NAME, CONTENT);
      setVersioning("Enabled");
      driver.createSmall(JournalFileName.MEMBERSHIP_PATH, CONTENT);
      setVersioning(status);
      if (status.equals("Suspended")) {
        // MinIO does not mention the delete markers that it then creates.
        inspect(driver);
      }

      driver.remove(JournalFileName.MEMBERSHIP_PATH);
      driver.remove(JournalFileName.MEMBERSHIP_PATH);
      driver.move(PACK, PACK.replace("packs", "quarantine"));
      driver.remove(PACK.replace("packs", "quarantine"));
      driver.rewriteSmall(OriginMarker.FILE_NAME, CONTENT);
      try (var file = driver.createReplacing(OriginMarker.FILE_NAME, 1)) {
        file.write(ByteBuffer.wrap(new byte[] {2}));
        file.publish();
      }

      assertThat(inspect(driver)).containsOnly(Status.OK);
      assertThat(billed()).containsExactly(OriginMarker.FILE_NAME);
      assertThat(driver.readSmall(OriginMarker.FILE_NAME, 1)).containsExactly(2);
    }
  }

  @Test
  void keepsVersionsOfUserFilesAndSweepsOnlyOurOldOnes() throws Exception {
    try (var tree = create(false)) {
      setVersioning("Enabled");
      for (var name : List.of(PACK, "journal/2020.txt")) {
        tree.createSmall(name, CONTENT);
        tree.remove(name);
      }
      assertThat(tree.abortStaleUploads(Instant.MAX, _ -> true)).isZero();
      assertThat(billed()).hasSize(4);
    }
    for (int days : new int[] {1, 8}) {
      try (var driver = open(true, Duration.ofDays(days))) {
        inspect(driver);
        assertThat(driver.abortStaleUploads(Instant.EPOCH, _ -> false)).isEqualTo(days / 4);
      }
    }
    assertThat(billed()).containsExactly("journal/2020.txt", "journal/2020.txt");
  }

  @Test
  void reportsLockedVersionsButStillRemovesTheFile() throws Exception {
    admin.createBucket(request -> request.bucket(bucket).objectLockEnabledForBucket(true));
    try (var driver = open(true, Duration.ZERO)) {
      assertThat(inspect(driver)).containsOnly(Status.OK);
      admin.putObjectLockConfiguration(request ->
          request
              .bucket(bucket)
              .objectLockConfiguration(lock ->
                  lock.objectLockEnabled("Enabled")
                      .rule(rule -> rule.defaultRetention(r -> r.mode("GOVERNANCE").days(1)))));
      driver.createSmall(PACK, CONTENT);
      driver.remove(PACK);

      assertThat(driver.list("packs")).isEmpty();
      assertThat(refusals).hasValue(1);
      assertThat(driver.inspectRetention(true).getFirst().text()).contains("default retention");
    }
  }

  @ParameterizedTest
  @CsvSource({
    "'', Enabled, PROBLEM",
    "p/objects/0, Enabled, PROBLEM",
    "p/logs/, Enabled, OK",
    "q/, Enabled, OK",
    "p/, Disabled, OK"
  })
  void reportsLifecycleRulesThatCoverOurFiles(String prefix, String status, Status expected)
      throws Exception {
    try (var driver = create(true)) {
      var rule =
          LifecycleRule.builder()
              .id("old")
              .status(status)
              .filter(filter -> filter.prefix(prefix))
              .expiration(expiration -> expiration.days(30))
              .build();
      admin.putBucketLifecycleConfiguration(
          request -> request.bucket(bucket).lifecycleConfiguration(c -> c.rules(rule)));
      assertThat(inspect(driver)).containsExactly(Status.OK, expected);
      assertThat(driver.inspectRetention(true).getLast().risk())
          .isEqualTo(expected == Status.PROBLEM ? Risk.EXPIRING_ORIGIN : null);
    }
  }

  @Test
  void keyThatMayNotReadTheBucketIsNotFine() throws Exception {
    try (var fake = new FakeS3(vertx);
        var driver = new S3Driver(vertx, fake.settings())) {
      fake.interceptor =
          request -> {
            request.response().putHeader("x-amz-delete-marker", "true");
            boolean denied = request.query() != null;
            if (denied) {
              FakeS3.error(request, 403, "AccessDenied");
            }
            return denied;
          };
      assertThat(inspect(driver)).containsExactly(Status.PROBLEM, Status.UNKNOWN);
    }
  }
}
