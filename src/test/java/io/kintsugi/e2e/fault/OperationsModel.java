package io.kintsugi.e2e.fault;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import com.fasterxml.jackson.databind.JsonNode;
import io.kintsugi.common.sql.TestPostgres;
import io.kintsugi.contract.model.shard.ErasureLayout;
import io.kintsugi.contract.model.shard.StorageClass;
import io.kintsugi.e2e.support.ExpectedCredentials;
import io.kintsugi.e2e.support.ExpectedObjects;
import io.kintsugi.e2e.support.ExpectedObjects.Content;
import io.kintsugi.e2e.support.ExpectedVersions;
import io.kintsugi.e2e.support.FailingWrites;
import io.kintsugi.e2e.support.NodeDatabase;
import io.kintsugi.e2e.support.NodeRestClient;
import io.kintsugi.e2e.support.NodeS3Client;
import io.kintsugi.e2e.support.RunningNode;
import io.kintsugi.metadata.catalog.BucketUsageAudit;
import io.kintsugi.metadata.catalog.CounterAudit;
import io.kintsugi.tool.cli.CliResult;
import io.kintsugi.tool.cli.connection.AdminApiClient;
import io.kintsugi.tool.extract.Extractor;
import java.io.IOException;
import java.io.RandomAccessFile;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Random;
import java.util.stream.Stream;
import org.awaitility.core.ThrowingRunnable;
import software.amazon.awssdk.services.s3.S3Client;

/// Operates a real node and tracks the objects, versions, credentials, layouts and origins that it
/// has acknowledged.
///
/// The operations stay within what the store promises to survive: the active origins always suffice
/// for every layout, and one fault is healed before the next is injected. Otherwise they do not
/// wait for background work, so drains, heals and re-encoding overlap with later operations.
///
/// Further origins form the storage class `cold`. A bucket changes its class just before a disk or
/// the catalog is lost.
final class OperationsModel implements AutoCloseable {
  enum Operation {
    ADD_ORIGIN,
    START_DRAIN,
    REMOVE_ORIGIN,
    MIGRATE_POOL,
    REPLACE_DISK,
    CHANGE_LAYOUT,
    TRANSITION_BY_RULE,
    TRANSITION_TO_FULL_CLASS,
    DAMAGE_SHARDS,
    ROTATE_KEY,
    RESTART,
    DAMAGE_DATABASE,
    LOSE_DATABASE,
    LOSE_DATA_DIRECTORY
  }

  private static final Duration TIMEOUT = Duration.ofSeconds(75);
  private static final String ORIGINS = "/api/v1/origins";
  private static final String CLUSTER_KEY = "/admin/cluster-key";
  private static final int INITIAL_ORIGINS = 6;
  private static final String ARCHIVED_BUCKET = "archived";
  private static final String ACCEPT_WEAKER = "?accept_risk=weaker-class";

  /// One more than the layout of their class needs. Its parity is no lower than any bucket's.
  private static final List<String> COLD_ORIGINS =
      List.of("cold-1", "cold-2", "cold-3", "cold-4", "cold-5", "cold-6");

  /// Empty, packed, on both sides of the pack limit, and erasure coded.
  private static final List<Integer> SIZES =
      List.of(0, 3, 20_000, 131_072, 131_073, 200_000, 700_000);

  private static final List<ErasureLayout> LAYOUTS =
      List.of(
          new ErasureLayout(1, 1),
          new ErasureLayout(2, 1),
          new ErasureLayout(2, 2),
          new ErasureLayout(3, 2),
          new ErasureLayout(4, 2),
          new ErasureLayout(3, 3));

  private static final String LOST_SHARDS =
      "SELECT write_id || '/' || shard_index FROM lost_shard JOIN segment USING (write_id) WHERE"
          + " live";

  /// A segment with more parity than its bucket asks for can spare a shard.
  private static final String DEGRADED_SEGMENTS =
      """
      SELECT concat_ws(' ', 'buckets', bucket_label(b), write_id, shard_index)
        FROM lost_shard JOIN segment s USING (write_id)
        JOIN version v ON v.version_id = s.owner_id JOIN bucket b USING (bucket_id),
             target_layout(v.storage_class, b) w
       WHERE s.live AND s.m <= least(b.m, w.m)
      """;

  /// Small objects are replicated, so only their parity follows the bucket.
  private static final String SEGMENTS_WITH_OTHER_LAYOUT =
      """
      SELECT v.key || ' ' || s.k || '+' || s.m || ' ' || s.storage_class
        FROM segment s JOIN version v ON v.version_id = s.owner_id JOIN bucket b USING (bucket_id),
             target_layout(v.storage_class, b) w
       WHERE s.live AND (s.storage_class <> w.storage_class OR s.m <> w.m
                         OR (s.k <> w.k AND s.size_bytes > 131072))
      """;

  private static final String SHARDS_OUTSIDE_CLASS =
      """
      SELECT write_id || ' ' || origin_id FROM segment s JOIN location USING (write_id)
       WHERE live AND (s.storage_class = 'cold') <> (origin_id LIKE 'cold-%')
      """;

  private static final String SHARED_BETWEEN_KEYS =
      "SELECT v.key FROM version v JOIN version o ON o.version_id = v.data_id WHERE v.key <> o.key";

  /// Holds when no upload is open.
  private static final String LEAKED_SEGMENTS =
      """
      SELECT owner_id FROM segment WHERE live
      EXCEPT SELECT coalesce(data_id, version_id) FROM version WHERE deleted_seq IS NULL OR retained
      """;

  private static final String SHARD_FILE =
      """
      'objects/' || lpad(to_hex(partition_id::int), 3, '0') || '/' || replace(
        concat_ws('.', write_id, lpad(shard_index::text, 2, '0'), attempt_id), '-', '')
      """;

  private static final String HAS_SOFT_DELETE =
      """
      owner_id IN (SELECT version_id FROM version JOIN bucket USING (bucket_id)
                    WHERE soft_delete_seconds IS NOT NULL)
      """;

  private static final class BucketModel {
    final String name;
    final ExpectedObjects objects;
    ErasureLayout layout = LAYOUTS.getFirst();
    String storageClass = StorageClass.STANDARD;

    BucketModel(String name) {
      this.name = name;
      objects = new ExpectedObjects(name);
    }

    boolean isCold() {
      return storageClass.equals("cold");
    }
  }

  private final Path directory;
  private final Path configFile;
  private final Random random;
  private final boolean discardsRemovedDisks;
  private final RunningNode node;
  private final NodeDatabase database;
  private final List<BucketModel> buckets =
      List.of(new BucketModel("first"), new BucketModel("second"));
  private final List<CopyWorkload> copies;
  private final ExpectedObjects archived = new ExpectedObjects(ARCHIVED_BUCKET);
  private final ExpectedVersions versions = new ExpectedVersions();
  private final List<ExpectedHistory> retaining;
  private final ExpectedCredentials credentials = new ExpectedCredentials();
  private final List<String> active = new ArrayList<>();
  private final List<String> draining = new ArrayList<>();
  private final List<String> removed = new ArrayList<>();
  private final List<String> history = new ArrayList<>();
  private final long startNanos = System.nanoTime();
  private NodeRestClient rest;
  private int addedOrigins;
  private boolean hasUndetectedDamage;

  OperationsModel(Path directory, Random random, long seed) throws IOException {
    discardsRemovedDisks = seed % 2 == 1;
    this.directory = directory;
    this.random = random;
    for (int i = 1; i <= INITIAL_ORIGINS; i++) {
      active.add("disk-" + i);
      Files.createDirectories(root(active.getLast()));
    }
    for (var id : COLD_ORIGINS) {
      Files.createDirectories(root(id));
    }
    configFile = directory.resolve("kintsugi.toml");
    configureCurrentOrigins();
    node = RunningNode.start(directory.resolve("data"), "--config", configFile.toString());
    rest = node.rest();
    database = new NodeDatabase(node.data());
    var copyRandom = new Random(~seed);
    copies = buckets.stream().map(bucket -> new CopyWorkload(bucket.objects, copyRandom)).toList();
    var retainingRandom = new Random(seed);
    retaining =
        List.of(
            new ExpectedHistory(node, retainingRandom, false),
            new ExpectedHistory(node, retainingRandom, true));
  }

  void populate() throws Exception {
    rest.post(
        "/api/v1/storage-classes" + ACCEPT_WEAKER,
        "{\"name\":\"cold\",\"origins\":[\"%s\"],\"layout\":{\"k\":2,\"m\":3}}"
            .formatted(String.join("\",\"", COLD_ORIGINS)));
    for (var bucket : buckets) {
      changeLayout(bucket, active.size());
    }
    // This layout fits every pool that the operations can produce.
    rest.put("/api/v1/buckets/" + ExpectedVersions.BUCKET, "{\"layout\":{\"k\":2,\"m\":1}}");
    rest.put("/api/v1/buckets/" + ARCHIVED_BUCKET, "{\"layout\":{\"k\":2,\"m\":1}}");
    try (var store = new NodeS3Client(node.s3Url())) {
      versions.populate(store.client(), random);
      copies.getFirst().populate(store);
    }
    applyTo(retaining, ExpectedHistory::populate);
    changeRetainedData();
    for (int i = 0; i < 3; i++) {
      writeObjects();
    }
    expireSharedData();
  }

  /// Lets one object expire that owns shared data, and one that refers to such data.
  private void expireSharedData() throws Exception {
    log("expire an original and a copy");
    var bucket = buckets.getLast();
    var expiring = List.of("expiring/original", "expiring/copy");
    try (var store = new NodeS3Client(node.s3Url())) {
      bucket.objects.copy(store, copies.getLast().pickSource(store), expiring.getLast());
      bucket.objects.put(store, expiring.getFirst(), new Content(1, List.of(SIZES.getLast())));
      bucket.objects.copy(store, expiring.getFirst(), "key-" + bucket.objects.size());
      rest.put(
          "/admin/policy/retention/buckets/" + bucket.name,
          """
          {"rules": [{"id": "old", "prefix": "expiring/", "expire_at": "2020-01-01T00:00:00Z"}]}
          """);
      rest.post("/admin/policy/retention/sweep", "{}");
      for (var key : expiring) {
        eventually(() -> assertThat(store.find(bucket.name, key)).as("%s", key).isNull());
        bucket.objects.recordAcknowledged(key, Content.NONE);
      }
    }
  }

  void apply(Operation operation) throws Exception {
    log(operation.name());
    switch (operation) {
      case ADD_ORIGIN -> addOrigin();
      case START_DRAIN -> drainAnyOrigin();
      case REMOVE_ORIGIN -> {
        if (draining.isEmpty()) {
          drainAnyOrigin();
        }
        removeWhenDrained(draining.getFirst());
      }
      case MIGRATE_POOL -> migratePool();
      case REPLACE_DISK -> replaceDisk();
      case CHANGE_LAYOUT -> changeLayout(pick(buckets), active.size());
      case TRANSITION_BY_RULE -> transitionByRule();
      case TRANSITION_TO_FULL_CLASS -> transitionToFullClass();
      case DAMAGE_SHARDS -> damageShards();
      case ROTATE_KEY -> rotateKey();
      case RESTART -> {
        stop();
        start();
      }
      case DAMAGE_DATABASE -> damageDatabase();
      case LOSE_DATABASE -> loseDatabase();
      case LOSE_DATA_DIRECTORY -> loseDataDirectory();
    }
  }

  /// Puts, copies, overwrites and deletes a few objects and versions, and changes a credential.
  /// Every request must succeed, except for three that are meant to fail.
  void writeObjects() {
    try (var store = new NodeS3Client(node.s3Url())) {
      for (int i = 0; i < 5; i++) {
        var bucket = pick(buckets);
        var keys = bucket.objects.presentKeys().stream().sorted().toList();
        boolean isNew = keys.isEmpty() || random.nextBoolean();
        var key = isNew ? "key-" + bucket.objects.size() : pick(keys);
        var content =
            isNew || random.nextBoolean()
                ? new Content(random.nextInt(), List.of(pick(SIZES)))
                : Content.NONE;
        if (content.isNone()) {
          logDetail("delete " + bucket.name + "/" + key);
          store.client().deleteObject(request -> request.bucket(bucket.name).key(key));
        } else {
          logDetail("put " + bucket.name + "/" + key + content.sizes());
          store.put(bucket.name, key, content.bytes());
        }
        bucket.objects.recordAcknowledged(key, content);
      }
      copies.forEach(workload -> logDetail(workload.copy(store)));
      failWrites(store);
      logDetail(credentials.change(node, random));
      for (int i = 0; i < 2; i++) {
        logDetail(versions.change(store.client(), random));
      }
    }
  }

  /// Changes, restores, purges or deletes the buckets with soft delete.
  void changeRetainedData() throws Exception {
    applyTo(retaining, ExpectedHistory::change);
    collectPurgedData();
  }

  private interface HistoryStep {
    void apply(ExpectedHistory bucket, S3Client s3) throws Exception;
  }

  private void applyTo(List<ExpectedHistory> selected, HistoryStep step) throws Exception {
    try (var store = new NodeS3Client(node.s3Url())) {
      for (var bucket : selected) {
        try {
          step.apply(bucket, store.client());
        } finally {
          log("  " + bucket.takeSteps());
        }
      }
    }
  }

  /// Ends the grace period in the buckets with soft delete, which would outlast the test and so
  /// hide a wrong release. The pass overlaps with the following operations.
  private void collectPurgedData() throws Exception {
    var released =
        database.query(
            """
            UPDATE segment SET deleted_at = deleted_at - interval '1 hour' WHERE write_id IN (
              SELECT write_id FROM segment WHERE NOT live AND NOT restriped AND %s
                 FOR UPDATE SKIP LOCKED)
            RETURNING write_id
            """
                .formatted(HAS_SOFT_DELETE));
    if (!released.isEmpty()) {
      rest.post("/api/v1/gc/run", "{}");
    }
  }

  private void failWrites(NodeS3Client store) {
    var bucket = pick(buckets);
    var key = "key-" + bucket.objects.size();
    var winner = new Content(random.nextInt(), List.of(pick(SIZES)));
    var body = NodeS3Client.randomBytes(random.nextInt(), pick(SIZES.subList(2, SIZES.size())));
    logDetail(
        "put " + bucket.name + "/" + key + winner.sizes() + ", failing [" + body.length + "]");
    var failing = new FailingWrites(node.s3Url(), bucket.name);
    failing.loseRace(key, body, () -> bucket.objects.put(store, key, winner));
    failing.sendWrongChecksum(key, body);
    failing.cut(key, body);
  }

  private void changeLayout(BucketModel bucket, int maxShards) throws Exception {
    var layout =
        pick(
            LAYOUTS.stream()
                .filter(other -> other.shards() <= maxShards && !other.equals(bucket.layout))
                .toList());
    log("  layout " + bucket.name + " " + layout);
    // Only a bucket in STANDARD has a layout of its own.
    var leaving = bucket.isCold() ? ",\"storage_class\":\"STANDARD\"" : "";
    rest.put(
        "/api/v1/buckets/" + bucket.name + (bucket.isCold() ? ACCEPT_WEAKER : ""),
        "{\"layout\":{\"k\":%d,\"m\":%d},\"confirm_lower_protection\":true%s}"
            .formatted(layout.k(), layout.m(), leaving));
    bucket.layout = layout;
    bucket.storageClass = StorageClass.STANDARD;
  }

  /// Moves a bucket to the other class.
  private void changeClass(BucketModel bucket) throws Exception {
    bucket.storageClass = bucket.isCold() ? StorageClass.STANDARD : "cold";
    log("  class " + bucket.name + " " + bucket.storageClass);
    rest.put(
        "/api/v1/buckets/" + bucket.name + ACCEPT_WEAKER,
        "{\"storage_class\":\"%s\",\"confirm_lower_protection\":true}"
            .formatted(bucket.storageClass));
  }

  /// Returns once the moves are under way, so that a fault meets them.
  private void startTransitions() throws Exception {
    changeClass(pick(buckets));
    eventually(() ->
        assertThat(
                database.query(SEGMENTS_WITH_OTHER_LAYOUT).isEmpty()
                    || !database.query("SELECT write_id FROM pending_transition").isEmpty())
            .isTrue());
  }

  /// Lets a rule move a packed object and a large one. The next rule replaces it, so only the
  /// assignment keeps them in their class.
  private void transitionByRule() throws Exception {
    var prefix = "old-" + archived.size() + "/";
    try (var store = new NodeS3Client(node.s3Url())) {
      for (int size : List.of(20_000, SIZES.getLast())) {
        archived.put(store, prefix + size, new Content(random.nextInt(), List.of(size)));
      }
    }
    rest.put(
        "/admin/policy/retention/buckets/" + ARCHIVED_BUCKET + ACCEPT_WEAKER,
        """
        {"rules": [{"id": "old", "prefix": "%s", "filter": {"larger_than": 1},
                    "transitions": [{"storage_class": "cold", "at": "2020-01-01T00:00:00Z"}]}]}
        """
            .formatted(prefix));
    rest.post("/admin/policy/retention/sweep", "{}");
    eventually(() ->
        assertThat(
                database.query(
                    "SELECT key FROM version WHERE storage_class = 'cold' AND key LIKE '"
                        + prefix
                        + "%'"))
            .hasSize(2));
  }

  /// Large segments must wait, while clients write narrower ones to the origins that have room.
  private void transitionToFullClass() throws Exception {
    var bucket = pick(buckets);
    if (bucket.isCold()) {
      changeClass(bucket);
    }
    var key = "key-" + bucket.objects.size();
    try (var store = new NodeS3Client(node.s3Url())) {
      limitColdOrigins(1);
      bucket.objects.put(store, key, new Content(random.nextInt(), List.of(SIZES.getLast())));
      changeClass(bucket);
      eventually(() ->
          assertThat(rest.get("/api/v1/tasks").path("tasks"))
              .anyMatch(task ->
                  task.path("id").asText().equals("restripe/cold")
                      && task.path("reason").asText().contains("is full")));
      assertThat(
              store
                  .client()
                  .headObject(request -> request.bucket(bucket.name).key(key))
                  .storageClassAsString())
          .isNull();
    }
    writeObjects();
    limitColdOrigins(0);
  }

  private void limitColdOrigins(long capacityBytes) throws Exception {
    for (var id : COLD_ORIGINS.subList(0, 2)) {
      rest.patch(ORIGINS + "/" + id, "{\"capacity\":%d}".formatted(capacityBytes));
    }
  }

  private void addOrigin() throws Exception {
    var id = "added-" + ++addedOrigins;
    logDetail("add " + id);
    rest.post(
        ORIGINS,
        "{\"id\":\"%s\",\"kind\":\"local\",\"path\":\"%s\",\"encrypt_at_rest\":%s}"
            .formatted(id, root(id), isEncrypted(id)));
    active.add(id);
  }

  private static boolean isEncrypted(String id) {
    return id.matches(".*[02468]");
  }

  /// The rewrite, if one is requested, overlaps with the following operations.
  private void rotateKey() throws Exception {
    var newKeyId = rest.post(CLUSTER_KEY + "/rotate", "").at("/pending/key_id").asText();
    writeObjects();
    rest.post(CLUSTER_KEY + "/confirm", "{\"key_id\":\"%s\"}".formatted(newKeyId));
    if (random.nextBoolean()) {
      logDetail("retire the old generations");
      rest.post(CLUSTER_KEY + "/retire", "");
    }
  }

  private void drainAnyOrigin() throws Exception {
    var id = pick(active);
    if (active.size() <= 3 || buckets.stream().anyMatch(b -> b.layout.shards() == active.size())) {
      addOrigin();
    }
    startDrain(id);
  }

  private void startDrain(String id) throws Exception {
    logDetail("drain " + id);
    rest.post(ORIGINS + "/" + id + "/drain", "{}");
    active.remove(id);
    draining.add(id);
  }

  private void removeWhenDrained(String id) throws Exception {
    logDetail("remove " + id);
    eventually(() -> {
      var drain = rest.get(ORIGINS + "/" + id + "/drain");
      assertThat(drain.path("state").asText()).as("%s", drain).isEqualTo("drained");
    });
    rest.delete(ORIGINS + "/" + id);
    draining.remove(id);
    removed.add(id);
  }

  /// Moves everything to a new set of origins, which may be smaller than the old one.
  private void migratePool() throws Exception {
    var previous = List.copyOf(active);
    int count = random.nextInt(4, 7);
    for (int i = 0; i < count; i++) {
      addOrigin();
    }
    for (var bucket : buckets) {
      if (bucket.layout.shards() > count) {
        changeLayout(bucket, count);
      }
    }
    for (var id : previous) {
      startDrain(id);
    }
    writeObjects();
    for (var id : List.copyOf(draining)) {
      removeWhenDrained(id);
    }
  }

  private void replaceDisk() throws Exception {
    awaitHealed();
    startTransitions();
    var id = pick(random.nextBoolean() ? active : COLD_ORIGINS);
    log("  replace " + id);
    discard(root(id));
    Files.createDirectory(root(id));
    rest.post(ORIGINS + "/" + id + "/check", "");
    assertVerdictAdmitsFaults();
    rest.post(ORIGINS + "/" + id + "/replace", "");
    eventually(() ->
        assertThat(rest.get(ORIGINS + "/" + id).path("health").asText()).isEqualTo("healthy"));
  }

  /// Deletes, truncates or corrupts up to `m` shards of each segment.
  private void damageShards() throws Exception {
    awaitHealed();
    // The number of shards depends on timing and must not affect later operations.
    var damageRandom = new Random(random.nextLong());
    var shards = new ArrayList<>(findExpendableShards(random.nextInt(60)));
    assertThat(shards).isNotEmpty();
    Collections.shuffle(shards, damageRandom);
    log("  damage " + Math.ceilDiv(shards.size(), 2) + " shards");
    for (var shard : shards.subList(0, Math.ceilDiv(shards.size(), 2))) {
      var fields = shard.split(" ", -1);
      var path = root(fields[0]).resolve(fields[2]);
      long offset = Long.parseLong(fields[1]);
      assertThat(path).exists();
      try (var file = new RandomAccessFile(path.toFile(), "rw")) {
        // A pack also holds shards that must stay intact.
        if (fields[2].startsWith("packs/") || damageRandom.nextBoolean()) {
          file.seek(offset);
          int original = file.read();
          file.seek(offset);
          file.write(~original);
        } else if (damageRandom.nextBoolean()) {
          file.setLength(offset);
        } else {
          Files.delete(path);
        }
      }
    }
    hasUndetectedDamage = true;
  }

  /// Lists `m` shards of each complete segment as origin, middle offset and path.
  private List<String> findExpendableShards(int indexRotation) throws Exception {
    return database.query(
        """
        SELECT concat_ws(' ', origin_id, l.at_offset + l.length / 2, coalesce(container, %s))
          FROM location l JOIN segment USING (write_id)
         WHERE live AND (shard_index + %d) %% (k + m) < m
           AND write_id NOT IN (SELECT write_id FROM lost_shard) AND l.state = 'durable'
         ORDER BY write_id, shard_index
        """
            .formatted(SHARD_FILE, indexRotation));
  }

  private void stop() throws Exception {
    if (random.nextBoolean()) {
      logDetail("SIGTERM");
      node.terminate();
    } else {
      logDetail("SIGKILL");
      node.killJvm();
      node.killPostgres();
    }
  }

  private void start() {
    node.restart();
    rest = node.rest();
  }

  /// Damages a file of the stopped database. The node must notice that and rebuild by itself.
  private void damageDatabase() throws Exception {
    var relation =
        pick(List.of("version", "location", "bucket", "access.credential", "version_pkey"));
    var table = database.query("SELECT pg_relation_filepath('" + relation + "')").getFirst();
    // After a crash, PostgreSQL would repair recently written pages from its log.
    node.terminate();
    boolean controlFile = random.nextInt(4) == 0;
    var path =
        node.data().resolve("postgres/data").resolve(controlFile ? "global/pg_control" : table);
    boolean truncate = random.nextBoolean();
    logDetail((truncate ? "truncate " : "corrupt ") + (controlFile ? "pg_control" : relation));
    try (var file = new RandomAccessFile(path.toFile(), "rw")) {
      if (truncate) {
        file.setLength(0);
      } else {
        file.seek(100);
        file.writeBytes("rot");
      }
    }
    // The node refuses to set a fourth database aside.
    for (var earlier : listSetAsideDatabases()) {
      discard(earlier);
    }
    start();
    eventually(() -> assertThat(listSetAsideDatabases()).hasSize(1));
    awaitRebuilt();
  }

  private List<Path> listSetAsideDatabases() throws IOException {
    try (var files = Files.list(node.data().resolve("postgres"))) {
      return files.filter(file -> file.getFileName().toString().startsWith("set-aside-")).toList();
    }
  }

  /// Rebuilds either with an outdated configuration and the removed disks still attached, or with
  /// only the current disks.
  private void loseDatabase() throws Exception {
    applyTo(List.of(retaining.getFirst()), ExpectedHistory::deleteBucket);
    startTransitions();
    stop();
    discard(node.data().resolve("postgres"));
    TestPostgres.installTemplate(node.data());
    RunningNode.forgetDatabase(node.data());
    discardRemovedDisks();
    start();
    log("  rebuild");
    rest.post("/admin/catalog/rebuild", "{}");
    awaitRebuilt();
  }

  /// Keeps only the cluster key, the configuration file and the disks.
  private void loseDataDirectory() throws Exception {
    applyTo(List.of(retaining.getLast()), ExpectedHistory::deleteBucket);
    startTransitions();
    stop();
    var key = Files.createTempFile(directory, "cluster", ".key");
    Files.writeString(key, Files.readString(node.data().resolve("cluster.key")));
    discard(node.data());
    discardRemovedDisks();
    var arguments = new ArrayList<>(List.of("--key-file", key.toString()));
    currentOrigins().forEach(id -> arguments.add(root(id).toString()));
    log("  recover");
    var result = RunningNode.recover(node.data(), arguments);
    assertThat(result.exitCode()).as("%s", result).isZero();
    start();
    assertMatchesNode();
    hasUndetectedDamage = true;
  }

  private void discardRemovedDisks() throws IOException {
    if (discardsRemovedDisks) {
      logDetail("discard removed disks and configure the current ones");
      for (var id : removed) {
        discard(root(id));
      }
      removed.clear();
      configureCurrentOrigins();
    }
  }

  private void awaitRebuilt() throws Exception {
    eventually(
        () -> assertThat(rest.get("/admin/catalog").path("rebuild").hasNonNull("ended")).isTrue());
    var catalog = rest.get("/admin/catalog");
    assertThat(catalog.at("/rebuild/phase").asText()).as("%s", catalog).isEqualTo("done");
    assertMatchesNode();
    // The heal queue is not journaled.
    hasUndetectedDamage = true;
  }

  private void configureCurrentOrigins() throws IOException {
    Files.write(
        configFile,
        currentOrigins().stream()
            .map(id ->
                "[[origins]]%nid = \"%s\"%npath = \"%s\"%nencrypt_at_rest = %s"
                    .formatted(id, root(id), isEncrypted(id)))
            .toList());
  }

  void assertMatchesNode() throws Exception {
    try (var store = new NodeS3Client(node.s3Url())) {
      for (var bucket : buckets) {
        assertThat(bucket.objects.findMismatches(store)).as("objects in " + bucket.name).isEmpty();
        var settings = rest.get("/api/v1/buckets/" + bucket.name);
        assertThat(settings.path("storage_class").asText()).isEqualTo(bucket.storageClass);
        var layout = settings.path("layout");
        assertThat(new ErasureLayout(layout.path("k").asInt(), layout.path("m").asInt()))
            .isEqualTo(bucket.isCold() ? new ErasureLayout(2, 3) : bucket.layout);
      }
      assertThat(archived.findMismatches(store)).as("archived objects").isEmpty();
      versions.assertMatches(store.client());
      for (var bucket : retaining) {
        bucket.assertMatches(store.client());
      }
    }
    credentials.assertMatches(node);
    assertVerdictAdmitsFaults();
    assertThat(database.query(BucketUsageAudit.MISMATCHES)).as("usage counters").isEmpty();
    assertThat(database.query(BucketUsageAudit.RETAINED_MISMATCHES)).as("references").isEmpty();
    assertThat(database.query("SELECT accepted_missing_rows FROM cluster")).containsOnly("0");
    eventually(() ->
        assertThat(database.query(CounterAudit.MISMATCHES)).as("placement counters").isEmpty());
    assertThat(rest.get(ORIGINS).path("origins"))
        .map(origin -> origin.path("id").asText())
        .containsExactlyInAnyOrderElementsOf(currentOrigins());
  }

  /// Asserts that the verdict is never better than the faults that the node has detected. Those
  /// count that it knows both before and after the verdict, because it heals meanwhile.
  private void assertVerdictAdmitsFaults() throws Exception {
    var faults = listDetectedFaults();
    var verdict = rest.get("/status/health").path("safety");
    faults.retainAll(listDetectedFaults());
    var admitted = new ArrayList<String>();
    for (var finding : verdict.path("findings")) {
      if (finding.path("code").asText().matches("origin-.*|objects-.*|input-missing")) {
        finding.path("subjects").forEach(subject -> admitted.add(subject.asText()));
      }
    }
    for (var fault : faults) {
      var words = fault.split(" ", -1);
      assertThat(verdict.path("level").asText())
          .as("%s: %s", fault, verdict)
          .isNotIn("safe", "info");
      assertThat(admitted).as("%s: %s", fault, verdict).containsAnyOf(words[0], words[1]);
    }
  }

  /// Each fault starts with the name of the verdict's input, and that of the bucket or origin.
  private List<String> listDetectedFaults() throws Exception {
    var faults = new ArrayList<>(database.query(DEGRADED_SEGMENTS));
    for (var origin : rest.get(ORIGINS).path("origins")) {
      if (!origin.path("health").asText().equals("healthy")) {
        faults.add("origins " + origin.path("id").asText());
      }
    }
    return faults;
  }

  /// Asserts that all background work ends, leaving every object intact, in its class and layout.
  void assertConverges() throws Exception {
    try (var store = new NodeS3Client(node.s3Url())) {
      versions.completeUploads(store.client(), random);
    }
    log("await drains, heals and re-encoding");
    // A replaced disk would take no transitions for five minutes.
    rest.put("/admin/policy/heal", "{\"rebuild_after\":\"10s\"}");
    for (var id : List.copyOf(draining)) {
      removeWhenDrained(id);
    }
    awaitHealed();
    eventually(() ->
        assertThat(database.query(SEGMENTS_WITH_OTHER_LAYOUT))
            .as("segments to re-encode")
            .isEmpty());
    eventually(() ->
        assertThat(database.query(SHARDS_OUTSIDE_CLASS))
            .as("shards outside their class")
            .isEmpty());
    try (var store = new NodeS3Client(node.s3Url())) {
      for (var bucket : buckets) {
        assertListedIn(store, bucket.name, bucket.storageClass);
      }
      assertListedIn(store, ARCHIVED_BUCKET, "cold");
    }
    rest.awaitFullRedundancy();
    for (var mode : List.of("Quick", "Deep")) {
      // Interrupted heals leave orphans, which are collected after a long grace period.
      assertThat(scan(mode).path("issues"))
          .allMatch(issue -> issue.path("issue_type").asText().equals("OrphanShards"));
    }
    assertMatchesNode();
    assertThat(database.query(SHARED_BETWEEN_KEYS)).as("data shared between keys").isNotEmpty();
    assertThat(database.query(LEAKED_SEGMENTS)).as("live segments that nothing uses").isEmpty();
    log("converged");
  }

  private static void assertListedIn(NodeS3Client store, String bucket, String storageClass) {
    assertThat(store.client().listObjectsV2(request -> request.bucket(bucket)).contents())
        .as("objects of " + bucket)
        .allMatch(object -> object.storageClassAsString().equals(storageClass));
  }

  /// Asserts that a purge removes the shard files of all data that no client sees, and no others.
  void assertPurgeFreesSpace() throws Exception {
    applyTo(retaining, ExpectedHistory::reviveIfDeleted);
    var query =
        """
        SELECT origin_id || '/' || %s FROM location JOIN segment USING (write_id)
         WHERE NOT live AND NOT restriped AND container IS NULL AND %s
        """
            .formatted(SHARD_FILE, HAS_SOFT_DELETE);
    applyTo(retaining, ExpectedHistory::deleteAndPurge);
    var files =
        database.query(query).stream()
            .filter(file -> active.contains(file.split("/", 2)[0]))
            .map(this::root)
            .toList();
    assertThat(files).anyMatch(Files::exists);
    eventually(() -> {
      collectPurgedData();
      assertThat(files).noneMatch(Files::exists);
    });
    assertMatchesNode();
  }

  /// Stops the node right after some writes, and extracts everything from all disks but one.
  void assertExtractAgrees() throws Exception {
    applyTo(retaining, ExpectedHistory::changeObjects);
    writeObjects();
    stop();
    var disks = new ArrayList<>(active);
    disks.addAll(COLD_ORIGINS);
    log("extract without " + disks.remove(random.nextInt(disks.size())));
    var target = directory.resolve("extracted");
    var command = new ArrayList<>(List.of("extract", "--versions", "--to", target.toString()));
    command.addAll(List.of("--key-file", node.data().resolve("cluster.key").toString()));
    disks.forEach(id -> command.add(root(id).toString()));
    var result = CliResult.run(Map.of(), command.toArray(String[]::new));
    assertThat(result.code()).as("%s", result).isZero();

    var expected = new HashMap<String, Content>();
    for (var bucket : buckets) {
      for (var key : bucket.objects.presentKeys()) {
        expected.put(bucket.name + "/" + key + " null true", bucket.objects.contentOf(key));
      }
    }
    archived
        .presentKeys()
        .forEach(key ->
            expected.put(ARCHIVED_BUCKET + "/" + key + " null true", archived.contentOf(key)));
    for (var version : versions.versions()) {
      boolean latest = versions.latestIds().containsValue(version.id());
      expected.put(
          "%s/%s %s %s".formatted(ExpectedVersions.BUCKET, version.key(), version.id(), latest),
          version.content());
    }
    retaining.forEach(bucket -> expected.putAll(bucket.contentsByVersion()));
    var retained = new ArrayList<String>();
    for (var line : Files.readAllLines(Extractor.manifestPath(target))) {
      var entry = AdminApiClient.readTree(line);
      var path = entry.path("path").textValue();
      var bytes = path == null ? new byte[0] : Files.readAllBytes(target.resolve(path));
      if (entry.hasNonNull("deleted")) {
        retained.add(
            ExpectedHistory.describe(
                entry.path("bucket").asText(), entry.path("key").asText(), bytes));
        continue;
      }
      var name =
          "%s/%s %s %s"
              .formatted(
                  entry.path("bucket").asText(),
                  entry.path("key").asText(),
                  entry.path("version").asText(),
                  entry.path("current"));
      assertThat(expected).containsKey(name);
      var content = Objects.requireNonNull(expected.remove(name));
      boolean equal = path == null ? content.isNone() : content.matches(bytes);
      assertThat(equal).as("content of " + name).isTrue();
    }
    assertThat(expected).as("versions that were not extracted").isEmpty();
    assertThat(retained)
        .as("retained versions")
        .containsExactlyInAnyOrderElementsOf(
            retaining.stream().flatMap(bucket -> bucket.describeRetained().stream()).toList());
  }

  private void awaitHealed() throws Exception {
    if (hasUndetectedDamage) {
      scan("Deep");
      assertVerdictAdmitsFaults();
      hasUndetectedDamage = false;
    }
    eventually(() -> assertThat(database.query(LOST_SHARDS)).as("lost shards").isEmpty());
  }

  private JsonNode scan(String mode) throws Exception {
    var scan = rest.awaitScan(rest.startScan(mode));
    assertThat(scan.path("complete").asBoolean()).as("%s", scan).isTrue();
    return scan;
  }

  private static void eventually(ThrowingRunnable assertion) {
    await()
        .atMost(TIMEOUT)
        .pollDelay(Duration.ZERO)
        .pollInterval(Duration.ofMillis(300))
        .untilAsserted(assertion);
  }

  private List<String> currentOrigins() {
    return Stream.of(active, draining, COLD_ORIGINS).flatMap(List::stream).toList();
  }

  private Path root(String id) {
    return directory.resolve("mnt").resolve(id);
  }

  /// Renames the directory, because deleting it would race with the node's writes.
  private void discard(Path path) throws IOException {
    Files.move(path, Files.createTempDirectory(directory, "discarded").resolve("content"));
  }

  private <T> T pick(List<T> choices) {
    return choices.get(random.nextInt(choices.size()));
  }

  private void log(String step) {
    history.add("%5.1f s %s".formatted((System.nanoTime() - startNanos) / 1e9, step));
  }

  private void logDetail(String detail) {
    history.add(history.removeLast() + ", " + detail);
  }

  String history() {
    return String.join("\n", history);
  }

  @Override
  public void close() {
    node.close();
  }
}
