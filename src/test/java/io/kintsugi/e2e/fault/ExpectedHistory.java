package io.kintsugi.e2e.fault;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import io.kintsugi.e2e.support.ExpectedObjects.Content;
import io.kintsugi.e2e.support.NodeDatabase;
import io.kintsugi.e2e.support.RunningNode;
import io.kintsugi.e2e.support.SoftDeleteAdmin;
import io.vertx.core.json.JsonArray;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Random;
import java.util.Set;
import java.util.TreeMap;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import software.amazon.awssdk.core.sync.RequestBody;
import software.amazon.awssdk.services.s3.S3Client;
import software.amazon.awssdk.services.s3.model.BucketVersioningStatus;
import software.amazon.awssdk.services.s3.model.MetadataDirective;

/// Model of a bucket with soft delete, and of its past.
///
/// The node derives the past from the times of its versions. This model instead keeps a copy of
/// what a client saw after each change, and expects a restore to reproduce that copy. All data
/// differs in size, which identifies it in the catalog.
final class ExpectedHistory {
  private static final List<String> KEYS = List.of("config", "data/1", "data/2", "data0");
  private static final int PACKED_BYTES = 1_000;
  private static final int FILE_BYTES = 140_000;

  private enum Action {
    RESTORE,
    RESTORE_PREFIX,
    UNDO,
    PURGE,
    CHANGE_LAYOUT,
    DELETE_BUCKET
  }

  /// What a client reads.
  ///
  /// @param label user metadata, which differs for each write and copy
  private record Value(Content content, String etag, String label, @Nullable String encryption) {
    static final Value ABSENT = new Value(Content.NONE, "", "", null);

    boolean exists() {
      return !content.isNone();
    }

    int sizeBytes() {
      return content.sizes().getFirst();
    }
  }

  private record Version(String key, String id, Value value) {}

  private record Deletion(Version version, Instant time) {}

  private record Moment(Instant time, Map<String, Value> objects, List<Version> versions) {
    Value valueOf(String key) {
      return objects.getOrDefault(key, Value.ABSENT);
    }
  }

  private final RunningNode node;
  private final Random random;
  private final boolean versioned;

  /// The versions and delete markers that clients see, from oldest to newest.
  private final List<Version> versions = new ArrayList<>();

  private final List<Deletion> retained = new ArrayList<>();
  private final List<Moment> moments = new ArrayList<>();
  private final List<Action> nextActions = new ArrayList<>();
  private final List<String> steps = new ArrayList<>();
  private String bucket;
  private boolean deleted;
  private @Nullable Moment beforeLastRestore;
  private int dataShards = 2;
  private int writes;

  ExpectedHistory(RunningNode node, Random random, boolean versioned) {
    this.node = node;
    this.random = random;
    this.versioned = versioned;
    bucket = versioned ? "retaining-versions" : "retaining";
  }

  private SoftDeleteAdmin admin() {
    return new SoftDeleteAdmin(node, bucket);
  }

  void populate(S3Client s3) throws Exception {
    admin().createBucket();
    if (versioned) {
      s3.putBucketVersioning(request ->
          request
              .bucket(bucket)
              .versioningConfiguration(config -> config.status(BucketVersioningStatus.ENABLED)));
    }
    KEYS.forEach(key -> put(s3, key));
    recordMoment();
  }

  /// Makes a few changes as a client and takes one action, or brings the deleted bucket back.
  void change(S3Client s3) throws Exception {
    if (deleted) {
      reviveIfDeleted(s3);
      return;
    }
    changeObjects(s3);
    if (nextActions.isEmpty()) {
      nextActions.addAll(List.of(Action.values()));
      Collections.shuffle(nextActions, random);
    }
    switch (nextActions.removeLast()) {
      case RESTORE -> restore(s3, pick(moments), "", random.nextBoolean());
      case RESTORE_PREFIX -> {
        var target = pick(moments);
        boolean matches =
            KEYS.stream()
                .filter(key -> key.startsWith("data/"))
                .anyMatch(key -> target.valueOf(key).exists() || current(key).exists());
        restore(s3, target, matches ? "data/" : "", random.nextBoolean());
      }
      case UNDO -> {
        if (!moments.contains(beforeLastRestore)) {
          restore(s3, pick(moments), "", true);
        }
        steps.add("undo");
        restore(s3, Objects.requireNonNull(beforeLastRestore), "", true);
      }
      case PURGE -> purge(pick(moments));
      case CHANGE_LAYOUT -> changeLayout();
      case DELETE_BUCKET -> deleteBucket(s3);
    }
  }

  /// Retained and shared data must be re-encoded like any other.
  private void changeLayout() throws Exception {
    dataShards = dataShards == 2 ? 1 : 2;
    steps.add("layout " + dataShards + "+1");
    node.rest()
        .put(
            admin().path(),
            "{\"layout\":{\"k\":%d,\"m\":1},\"confirm_lower_protection\":true}"
                .formatted(dataShards));
  }

  void changeObjects(S3Client s3) {
    for (int i = 0; i < 3; i++) {
      var key = pick(KEYS);
      int choice = random.nextInt(4);
      if (choice == 0 && !versions.isEmpty()) {
        deleteVersion(s3, pick(versions));
      } else if (choice == 1 || !current(key).exists()) {
        put(s3, key);
      } else if (choice == 2) {
        copy(s3, key, key);
      } else {
        delete(s3, key);
      }
      recordMoment();
    }
    copyToAnotherKey(s3);
  }

  /// Copies or renames an object whose data must then be shared, so that its size stays unique.
  private void copyToAnotherKey(S3Client s3) {
    var from = pick(KEYS);
    var source = current(from);
    if (!source.exists() || source.sizeBytes() < FILE_BYTES) {
      put(s3, from, FILE_BYTES);
    }
    copy(s3, from, pick(KEYS.stream().filter(key -> !key.equals(from)).toList()));
    recordMoment();
    if (random.nextBoolean()) {
      delete(s3, from);
      recordMoment();
    }
  }

  private void delete(S3Client s3, String key) {
    steps.add("delete " + key);
    var response = s3.deleteObject(request -> request.bucket(bucket).key(key));
    recordWrite(key, response.versionId(), Value.ABSENT);
  }

  private void put(S3Client s3, String key) {
    put(s3, key, random.nextBoolean() ? PACKED_BYTES : FILE_BYTES);
  }

  private void put(S3Client s3, String key, int minBytes) {
    var label = "write-" + ++writes;
    var content = new Content(random.nextInt(), List.of(minBytes + writes));
    var encryption = random.nextBoolean() ? "AES256" : null;
    steps.add("put " + key + content.sizes());
    var response =
        s3.putObject(
            request ->
                request
                    .bucket(bucket)
                    .key(key)
                    .metadata(Map.of("label", label))
                    .serverSideEncryption(encryption),
            RequestBody.fromBytes(content.bytes()));
    recordWrite(key, response.versionId(), new Value(content, response.eTag(), label, encryption));
  }

  private void copy(S3Client s3, String from, String key) {
    steps.add("copy " + from + " to " + key);
    var old = current(from);
    var copy = new Value(old.content(), old.etag(), "copy-" + ++writes, old.encryption());
    var response =
        s3.copyObject(request ->
            request
                .sourceBucket(bucket)
                .sourceKey(from)
                .destinationBucket(bucket)
                .destinationKey(key)
                .metadataDirective(MetadataDirective.REPLACE)
                .metadata(Map.of("label", copy.label()))
                .serverSideEncryption(copy.encryption()));
    recordWrite(key, response.versionId(), copy);
  }

  private void deleteVersion(S3Client s3, Version version) {
    steps.add("delete version " + version.key() + version.value().content().sizes());
    s3.deleteObject(request -> request.bucket(bucket).key(version.key()).versionId(version.id()));
    retain(version);
  }

  /// Deletes every version and then the bucket, unless it is deleted already.
  void deleteBucket(S3Client s3) {
    if (!deleted) {
      List.copyOf(versions).forEach(version -> deleteVersion(s3, version));
      steps.add("delete bucket");
      s3.deleteBucket(request -> request.bucket(bucket));
      deleted = true;
    }
  }

  /// Half of the time, a new bucket has taken the name, and must stay empty.
  void reviveIfDeleted(S3Client s3) throws Exception {
    if (!deleted) {
      return;
    }
    var target = pick(moments);
    var request = SoftDeleteAdmin.exactlyAt(target.time());
    var former = admin();
    boolean nameTaken = random.nextBoolean();
    if (nameTaken) {
      former.createBucket();
      assertThat(former.expectRestoreRefused(request, 409)).contains("--as");
      bucket += "-2";
      request.put("as", bucket);
    }
    steps.add("revive at " + target.time());
    var result = former.restore(request);
    if (versioned) {
      assertThat(result.at("/counts/returned").asInt()).isEqualTo(target.objects().size());
      recordRevivedVersions(s3, target);
    } else {
      recordRestore(s3, result, target, "", true);
    }
    deleted = false;
    if (nameTaken) {
      s3.deleteBucket(namesake -> namesake.bucket(former.bucket()));
    }
  }

  /// All versions and delete markers of that moment are back, with new ids.
  private void recordRevivedVersions(S3Client s3, Moment target) {
    var listing = s3.listObjectVersions(request -> request.bucket(bucket));
    for (var key : KEYS) {
      var ids =
          listing.versions().reversed().stream().filter(one -> one.key().equals(key)).iterator();
      var markerIds =
          listing.deleteMarkers().reversed().stream()
              .filter(one -> one.key().equals(key))
              .iterator();
      for (var old : target.versions().stream().filter(one -> one.key().equals(key)).toList()) {
        var id = old.value().exists() ? ids.next().versionId() : markerIds.next().versionId();
        recordWrite(key, id, old.value());
      }
    }
    recordMoment();
  }

  private void restore(S3Client s3, Moment target, String prefix, boolean removeNewer)
      throws Exception {
    if (isEmpty()) {
      put(s3, KEYS.getFirst(), FILE_BYTES);
    }
    steps.add("restore %s* to %s, removeNewer=%s".formatted(prefix, target.time(), removeNewer));
    var request = SoftDeleteAdmin.exactlyAt(target.time()).put("remove_newer", removeNewer);
    if (!prefix.isEmpty()) {
      request.put("prefixes", JsonArray.of(prefix));
    }
    var dryRun = admin().restore(request.copy().put("dry_run", true));
    var result = admin().restore(request);
    assertThat(dryRun.path("counts").toString()).isEqualTo(result.path("counts").toString());
    beforeLastRestore = toMoment(Instant.parse(result.path("started").asText()));
    moments.add(beforeLastRestore);
    recordRestore(s3, result, target, prefix, removeNewer);
  }

  /// The node refuses to restore an empty bucket.
  private boolean isEmpty() {
    return versions.isEmpty() && retained.isEmpty();
  }

  private void recordRestore(
      S3Client s3, JsonNode result, Moment target, String prefix, boolean removeNewer) {
    var effects = new ArrayList<String>();
    for (var key : KEYS) {
      var wanted = target.valueOf(key);
      var present = current(key);
      if (key.startsWith(prefix) && !wanted.equals(present) && (wanted.exists() || removeNewer)) {
        effects.add(!wanted.exists() ? "removed" : present.exists() ? "changed" : "returned");
        recordWrite(key, versioned ? findLatestId(s3, key) : "null", wanted);
      }
    }
    for (var effect : List.of("returned", "changed", "removed", "skipped")) {
      assertThat(result.path("counts").path(effect).asInt(-1))
          .as("%s in %s", effect, result)
          .isEqualTo(Collections.frequency(effects, effect));
    }
    assertThat(result.path("history_complete").asBoolean()).as("%s", result).isTrue();
    recordMoment();
  }

  private String findLatestId(S3Client s3, String key) {
    var listing = s3.listObjectVersions(request -> request.bucket(bucket).prefix(key).maxKeys(1));
    return listing.versions().isEmpty()
        ? listing.deleteMarkers().getFirst().versionId()
        : listing.versions().getFirst().versionId();
  }

  /// Purges everything, including at least one object that has shard files of its own.
  void deleteAndPurge(S3Client s3) throws Exception {
    put(s3, KEYS.getFirst(), FILE_BYTES);
    deleteVersion(s3, versions.getLast());
    recordMoment();
    purge(moments.getLast());
  }

  /// The node must then admit that its history no longer reaches back as far as before.
  private void purge(Moment before) throws Exception {
    steps.add("purge before " + before.time());
    admin().purge(before.time());
    if (retained.removeIf(deletion -> !deletion.time().isAfter(before.time()))) {
      var request = SoftDeleteAdmin.exactlyAt(moments.getFirst().time());
      if (versioned && !isEmpty()) {
        var dryRun = admin().restore(request.put("dry_run", true));
        assertThat(dryRun.path("history_complete").asBoolean(true)).as("%s", dryRun).isFalse();
      } else {
        admin().expectRestoreRefused(request, 400);
      }
    }
    moments.removeIf(moment -> moment.time().isBefore(before.time()));
  }

  private void recordWrite(String key, String versionId, Value value) {
    if (versioned) {
      versions.add(new Version(key, versionId, value));
      return;
    }
    versions.stream().filter(old -> old.key().equals(key)).findAny().ifPresent(this::retain);
    if (value.exists()) {
      versions.add(new Version(key, "null", value));
    }
  }

  private void retain(Version version) {
    versions.remove(version);
    retained.add(new Deletion(version, SoftDeleteAdmin.now()));
  }

  private void recordMoment() {
    moments.add(toMoment(SoftDeleteAdmin.now()));
  }

  private Moment toMoment(Instant time) {
    return new Moment(time, objects(), List.copyOf(versions));
  }

  private Map<String, Value> objects() {
    var objects = new TreeMap<String, Value>();
    versions.forEach(version -> objects.put(version.key(), version.value()));
    objects.values().removeIf(value -> !value.exists());
    return objects;
  }

  private Value current(String key) {
    return objects().getOrDefault(key, Value.ABSENT);
  }

  void assertMatches(S3Client s3) throws Exception {
    var stored =
        sizesOf(Stream.concat(versions.stream(), retained.stream().map(Deletion::version)));
    var live =
        "SELECT size_bytes FROM version WHERE version_id IN (SELECT owner_id FROM segment WHERE"
            + " live) AND bucket_id IN (SELECT bucket_id FROM bucket WHERE '"
            + bucket
            + "' IN (name, deleted_name))";
    assertThat(new NodeDatabase(node.data()).query(live))
        .map(Integer::parseInt)
        .as("sizes of the data that %s keeps from garbage collection", bucket)
        .containsExactlyInAnyOrderElementsOf(stored);
    assertPastMatches(pick(moments));
    assertThat(s3.listBuckets().buckets().stream().noneMatch(one -> one.name().equals(bucket)))
        .as("%s is deleted", bucket)
        .isEqualTo(deleted);
    if (!deleted) {
      assertVersionsMatch(s3);
      var visible = sizesOf(versions.stream());
      assertThat(node.rest().get(admin().path()).at("/usage/retained_bytes").asInt(-1))
          .as("retained bytes of %s", bucket)
          .isEqualTo(
              stored.stream().filter(size -> !visible.contains(size)).reduce(0, Integer::sum));
    }
  }

  private static Set<Integer> sizesOf(Stream<Version> selected) {
    return selected
        .map(Version::value)
        .filter(Value::exists)
        .map(Value::sizeBytes)
        .collect(Collectors.toSet());
  }

  private void assertPastMatches(Moment moment) throws Exception {
    var listed = node.rest().get(admin().path() + "/history?at=" + moment.time()).path("objects");
    var expected = new ArrayList<String>();
    moment.objects().forEach((key, value) -> expected.add(key + " " + value.sizeBytes()));
    assertThat(listed)
        .map(object -> object.path("key").asText() + " " + object.path("size"))
        .as("%s at %s", bucket, moment.time())
        .containsExactlyElementsOf(expected);
  }

  private void assertVersionsMatch(S3Client s3) {
    var listing = s3.listObjectVersions(request -> request.bucket(bucket));
    assertThat(
            Stream.concat(
                listing.versions().stream().map(one -> one.key() + " " + one.versionId()),
                listing.deleteMarkers().stream().map(one -> one.key() + " " + one.versionId())))
        .as("versions in %s", bucket)
        .containsExactlyInAnyOrderElementsOf(
            versions.stream().map(one -> one.key() + " " + one.id()).toList());
    objects()
        .forEach((key, value) -> {
          var read = s3.getObjectAsBytes(request -> request.bucket(bucket).key(key));
          assertThat(value.content().matches(read.asByteArray()))
              .as("%s/%s has %s", bucket, key, value)
              .isTrue();
          assertThat(read.response().eTag()).isEqualTo(value.etag());
          assertThat(read.response().metadata()).containsEntry("label", value.label());
        });
  }

  /// Returns the content of each version, by its path, its id and whether it is the newest.
  Map<String, Content> contentsByVersion() {
    var latest = new TreeMap<String, Version>();
    versions.forEach(version -> latest.put(version.key(), version));
    return versions.stream()
        .collect(
            Collectors.toMap(
                one ->
                    "%s/%s %s %s".formatted(bucket, one.key(), one.id(), latest.containsValue(one)),
                one -> one.value().content()));
  }

  List<String> describeRetained() {
    return retained.stream()
        .map(Deletion::version)
        .map(one -> describe(bucket, one.key(), one.value().content().bytes()))
        .toList();
  }

  static String describe(String bucket, String key, byte[] content) {
    return "%s/%s[%d] %08x".formatted(bucket, key, content.length, Arrays.hashCode(content));
  }

  /// Describes the steps since the last call.
  String takeSteps() {
    var description = bucket + ": " + String.join(", ", steps);
    steps.clear();
    return description;
  }

  private <T> T pick(List<T> choices) {
    return choices.get(random.nextInt(choices.size()));
  }
}
