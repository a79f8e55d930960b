package io.kintsugi.e2e.upgrade;

import static io.kintsugi.e2e.support.NodeS3Client.randomBytes;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.contentOf;
import static org.awaitility.Awaitility.await;

import com.sun.net.httpserver.HttpServer;
import io.kintsugi.common.sql.FormatStamp;
import io.kintsugi.common.sql.PgConnectionConfig;
import io.kintsugi.common.sql.SchemaMigrator;
import io.kintsugi.common.sql.TestPostgres;
import io.kintsugi.core.diagnostics.CrashPoint;
import io.kintsugi.core.format.FormatMismatch;
import io.kintsugi.core.format.OriginMarker;
import io.kintsugi.e2e.support.CommandRunner;
import io.kintsugi.e2e.support.NodeDatabase;
import io.kintsugi.e2e.support.NodeLogs;
import io.kintsugi.e2e.support.NodeS3Client;
import io.kintsugi.e2e.support.RunningCluster;
import io.kintsugi.e2e.support.RunningMinio;
import io.kintsugi.e2e.support.RunningNode;
import io.kintsugi.e2e.support.SimulatedHardware;
import io.kintsugi.gateway.rest.RestTestClient;
import io.kintsugi.storage.driver.ExternalS3Server;
import io.kintsugi.storage.driver.SambaServer;
import io.kintsugi.storage.driver.SshServer;
import io.kintsugi.testing.ExpectedErrors;
import io.kintsugi.testing.OlderStore;
import io.kintsugi.tool.cli.CliResult;
import io.vertx.core.json.JsonObject;
import java.io.File;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.URI;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Base64;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.function.Consumer;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.awaitility.core.ThrowingRunnable;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;
import software.amazon.awssdk.auth.credentials.AwsBasicCredentials;
import software.amazon.awssdk.auth.credentials.StaticCredentialsProvider;
import software.amazon.awssdk.core.sync.RequestBody;
import software.amazon.awssdk.services.s3.S3Client;
import software.amazon.awssdk.services.s3.model.CompletedPart;
import software.amazon.awssdk.services.s3.model.CreateMultipartUploadRequest;
import software.amazon.awssdk.services.s3.model.Tag;

/// Fills a store with an earlier build, stops all of its nodes and opens it with this build plus a
/// trial migration. `bin/torture full-stop` runs this class.
///
/// The earlier build is killed with heals pending, and this one at each step of the upgrade, while
/// a disk is absent. Clients must see the same objects and settings after the upgrade, and again
/// after the catalog has been rebuilt from the origins. An import must keep following another
/// store. If the earlier build has an older store format, it must refuse the result without
/// changing it.
@ExtendWith({NodeLogs.class, SimulatedHardware.class})
// 1.0.0-rc.2 can log this while it stops. Later builds have no file cache.
@ExpectedErrors("cacheDir has been removed")
class FullStopUpgradeScenario {
  private static final Duration TIMEOUT = Duration.ofMinutes(3);
  private static final List<String> BUCKETS = List.of("plain", "wide", "versions", "locked");
  private static final String FOLLOWED = "followed";
  private static final String CUSTOMER_KEY = Base64.getEncoder().encodeToString(new byte[32]);
  private static final String CUSTOMER_KEY_MD5 = "cLyPS3KoaSFGi/joRB3OUQ==";
  private static final int PART_BYTES = 5 << 20;
  private static final String UPGRADE_NOTICE = "upgrades the store for good";

  private static final List<String> SETTINGS =
      List.of(
          "/api/v1/users",
          "/api/v1/groups",
          "/api/v1/access-policies",
          "/api/v1/keys",
          "/api/v1/tokens",
          "/api/v1/buckets",
          "/api/v1/trees",
          "/api/v1/origins",
          "/api/v1/pool",
          "/api/v1/blocks",
          "/api/v1/monitoring/channels",
          "/api/v1/monitoring/silences",
          "/api/v1/monitoring/rules/Busy",
          "/api/v1/monitoring/rules/StorageCapacityWarning",
          "/admin/policy/scan",
          "/admin/policy/heal",
          "/admin/policy/retention",
          "/admin/policy/retention/buckets/plain");

  /// Fields of those responses that are measurements, count changes or name a shared origin's
  /// owner. The import retains each version that it overwrites.
  private static final Set<String> VOLATILE_FIELDS =
      Set.of(
          "version",
          // The upgrade turns their former defaults into "auto".
          "concurrent_scanners",
          "throttle_mbps",
          "node",
          "last_delivered_at",
          "last_used_at",
          "free_bytes",
          "free_inodes",
          "last_check",
          "latency_p50_ms",
          "latency_p99_ms",
          "avg_latency_ms",
          "traffic",
          "retained_bytes",
          "retained_objects",
          "counted_objects",
          "covered_bytes",
          "used");

  @TempDir Path root;
  @TempDir Path sourceRoot;
  private final NodeBuild previous = NodeBuild.findPrevious();
  private final NodeBuild current = NodeBuild.withTrialMigration();
  private final List<AutoCloseable> servers = new ArrayList<>();
  private final List<String> webhookSignatures = new CopyOnWriteArrayList<>();
  private final Map<String, JsonObject> credentials = new HashMap<>();
  private SshServer ssh;
  private SambaServer samba;
  private ExternalS3Server cloud;
  private HttpServer webhook;

  @SuppressWarnings("NullAway.Init") // Each test starts it with the build that it needs.
  private RunningNode source;

  private int followedWrites;

  /// Whether the earlier build has an older store format.
  private boolean oneWay;

  /// When an object that soft delete retains still existed. Null for 1.0.0-rc.2, which had none.
  private @Nullable Instant beforeDeletion;

  @BeforeEach
  void startServers() throws Exception {
    ssh = SshServer.start(directory("ssh"));
    servers.add(ssh);
    samba = SambaServer.start(directory("smb"));
    servers.add(samba);
    cloud = ExternalS3Server.startS3Proxy(directory("s3"));
    servers.add(cloud);
    webhook = HttpServer.create(new InetSocketAddress(InetAddress.getLoopbackAddress(), 0), 0);
    webhook.createContext(
        "/hook",
        exchange -> {
          webhookSignatures.add("" + exchange.getRequestHeaders().getFirst("X-Kintsugi-Signature"));
          exchange.sendResponseHeaders(204, -1);
          exchange.close();
        });
    webhook.start();
    servers.add(() -> webhook.stop(0));
  }

  @AfterEach
  void stopServers() throws Exception {
    for (var server : servers) {
      server.close();
    }
  }

  @Test
  void upgradesSingleNode() throws Exception {
    var data = root.resolve("data");
    // Keeps out the template database, which has the current schema.
    directory("data/postgres");
    var flags = flags().toArray(String[]::new);
    startSource(previous);
    try (var node = RunningNode.start(data, List.of(), previous.jvmOptions(), flags)) {
      var before = fill(node);
      var database = new NodeDatabase(data);
      NodeBuild.assertTrialMigration(false, database::query);
      int pending = countPendingMigrations(database::query);
      node.killJvmAndPostgres();
      var nodes = List.of(node);
      killDuringMigration(nodes, IntStream.rangeClosed(1, pending).boxed().toList(), before);
      node.terminate();
      killAfterMigration(nodes);
      upgrade(nodes, before);
      NodeBuild.assertTrialMigration(true, database::query);
      node.terminate();
      assertPreviousBuildRefuses(nodes);
      Files.move(data.resolve("postgres"), root.resolve("lost-database"));
      rebuild(nodes, before);
      upgradeSource(node);
    }
  }

  @Test
  void upgradesCluster() throws Exception {
    var database = TestPostgres.freshDatabase();
    startSource(current);
    try (var cluster = new RunningCluster(root, database)) {
      cluster.withJvmOptions(previous.jvmOptions()).start(flags(), "n1", "n2", "n3");
      cluster.awaitOriginsUp(9);
      var before = fill(cluster.node("n1"));
      cluster.node("n1").killJvm();
      cluster.node("n2").terminate();
      assertRefusedBesideOutdatedNode(cluster);
      var nodes = cluster.nodesExcept();
      cluster.node("n3").terminate();
      killDuringMigration(nodes, List.of(1, countPendingMigrations(cluster::query)), before);
      cluster.node("n1").terminate();
      cluster.node("n2").terminate();
      if (oneWay) {
        assertPausedNodeExits(cluster.node("n3"), database);
      }
      cluster.node("n3").terminate();
      killAfterMigration(nodes);
      upgrade(nodes, before);
      NodeBuild.assertTrialMigration(true, cluster::query);
      for (var node : nodes) {
        node.terminate();
      }
      assertPreviousBuildRefuses(nodes);
      try (var connection = database.connect();
          var sql = connection.createStatement()) {
        sql.execute("DROP SCHEMA public, access, alert CASCADE; CREATE SCHEMA public");
      }
      rebuild(nodes, before);
    }
  }

  /// An earlier build of the same format may run beside this one, so its level is lowered.
  private void assertRefusedBesideOutdatedNode(RunningCluster cluster) throws Exception {
    if (!oneWay) {
      cluster.query("UPDATE node SET level = level - 2 WHERE name = 'n3' RETURNING name");
    }
    var node = cluster.node("n2");
    var disks = findOrigins().stream().filter(disk -> disk.startsWith(node.data())).toList();
    var files = fingerprint(disks);
    int pending = countPendingMigrations(cluster::query);

    assertStartIsRefused(node, current, "Stop all nodes, then start them");
    assertThat(countUpgradeNotices(List.of(node))).isZero();
    assertThat(countPendingMigrations(cluster::query)).isEqualTo(pending);
    assertThat(fingerprint(disks)).isNotEmpty().isEqualTo(files);
    assertThat(FormatStamp.isOutdated(node.data())).isEqualTo(oneWay);
  }

  /// Includes the trial migration.
  private static int countPendingMigrations(NodeBuild.Query database) throws Exception {
    try (var scripts = Files.list(Path.of("src/main/resources/db/catalog"))) {
      return (int) scripts.count()
          + 1
          - database.run("SELECT script FROM flyway_schema_history WHERE type = 'SQL'").size();
    }
  }

  /// @param migrations after which of the catalog's pending migrations the nodes are killed
  private void killDuringMigration(
      List<RunningNode> nodes, List<Integer> migrations, StoreInventory before) throws Exception {
    current.installVerticles(root);
    assertCheckAnnouncesUpgrade(nodes.getFirst(), oneWay);
    // The earlier build may need two starts after the rollback of an unlogged table; see PgCluster.
    for (int migration : migrations.reversed()) {
      crash(nodes, CrashPoint.UPGRADE_MIGRATING, migration);
    }
    assertThat(countUpgradeNotices(nodes) > 0).as("the log announces it").isEqualTo(oneWay);
    restart(nodes, previous);
    assertUnchanged("the earlier build after a killed migration", nodes, before);
  }

  private void assertCheckAnnouncesUpgrade(RunningNode node, boolean expected) throws Exception {
    var check = node.checkConfig(current.jvmOptions());
    assertThat(check.exitCode()).as("%s", check.lines()).isZero();
    assertThat(check.lines())
        .filteredOn(line -> line.contains(UPGRADE_NOTICE))
        .hasSize(expected ? 1 : 0);
  }

  private static long countUpgradeNotices(List<RunningNode> nodes) {
    return nodes.stream()
        .flatMap(node -> node.outputLines().stream())
        .filter(line -> line.contains(UPGRADE_NOTICE))
        .count();
  }

  /// A node that was taken for stopped must not go on with the migrated database.
  private void assertPausedNodeExits(RunningNode node, PgConnectionConfig database)
      throws Exception {
    node.freeze();
    try {
      SchemaMigrator.migrate(database);
    } finally {
      node.thaw();
    }
    assertThat(node.awaitExit(TIMEOUT)).as("the paused node exits").isTrue();
    assertThat(node.outputLines()).anyMatch(line -> line.contains("Node lost its registration"));
  }

  private void killAfterMigration(List<RunningNode> nodes) throws Exception {
    Files.move(root.resolve("vault"), root.resolve("absent"));
    if (!oneWay) {
      return;
    }
    var disks = fingerprint(findOrigins());
    current.installVerticles(root);
    crash(nodes, CrashPoint.UPGRADE_STAMPING, 1);
    assertStartIsRefused(nodes.getFirst(), previous, "SCHEMA_TOO_NEW");
    assertThat(fingerprint(findOrigins())).isEqualTo(disks);
    current.installVerticles(root);
    if (nodes.size() == 1) {
      crash(nodes, CrashPoint.UPGRADE_STAMPING, 2);
      assertStartIsRefused(nodes.getFirst(), previous, "NEWER_FORMAT");
    }

    // Without the other verticles, whose schemas are migrated while the markers are replaced.
    var reduced = new JsonObject(Files.readString(Path.of("verticles.json")));
    var kept = List.of("catalog", "origin", "journal", "settings", "member");
    reduced.getJsonObject("verticles").fieldNames().retainAll(kept);
    file("verticles.json", reduced.encode());
    crash(nodes, CrashPoint.MARKER_WRITTEN, 1);
    crash(nodes, CrashPoint.MARKER_REPLACED, 1);
    current.installVerticles(root);
    // These are now the migrations of the schema `access`.
    crash(nodes, CrashPoint.UPGRADE_MIGRATING, 1);
    crash(nodes, CrashPoint.UPGRADE_MIGRATING, 3);
  }

  /// Starts this build, and kills all nodes and their databases once one has reached the point.
  private void crash(List<RunningNode> nodes, CrashPoint point, int occurrence) throws Exception {
    var spec = point.externalName() + ":" + occurrence;
    var options = new ArrayList<>(current.jvmOptions());
    options.add("-D" + CrashPoint.PROPERTY + "=" + spec);
    nodes.forEach(node -> node.beginRestartWithJvmOptions(options));
    await(spec).atMost(TIMEOUT).until(() -> !nodes.stream().allMatch(RunningNode::isAlive));
    assertThat(nodes)
        .filteredOn(node -> !node.isAlive())
        .allSatisfy(node -> assertThat(node.exitCode()).as(node.logTail()).isEqualTo(137));
    for (var node : nodes) {
      node.killJvm();
      if (Files.exists(node.data().resolve("postgres/data/postmaster.pid"))) {
        node.killPostgres();
      }
    }
    System.out.println("killed at " + spec);
  }

  private void returnAbsentDisk(RunningNode node) throws Exception {
    var absent = root.resolve("absent");
    retry(() ->
        assertThat(findOrigins())
            .filteredOn(disk -> !hasCurrentFormat(disk))
            .isEqualTo(oneWay ? List.of(absent) : List.of()));
    try (var store = new NodeS3Client(node.s3Url())) {
      retry(() ->
          assertThat(store.get("wide", "size/3000000"))
              .isEqualTo(randomBytes(3_000_001, 3_000_000)));
    }
    var vault = Files.move(absent, root.resolve("vault"));
    retry(() -> assertThat(hasCurrentFormat(vault)).isTrue());
  }

  private static boolean hasCurrentFormat(Path disk) {
    return contentOf(disk.resolve(OriginMarker.FILE_NAME).toFile())
        .startsWith("{\"format\":" + FormatMismatch.CURRENT + ",");
  }

  private void assertPreviousBuildRefuses(List<RunningNode> nodes) throws Exception {
    if (!oneWay) {
      return;
    }
    var directories = new ArrayList<>(findOrigins());
    nodes.forEach(node -> directories.add(node.data()));
    var files = fingerprint(directories);
    for (var node : nodes) {
      assertStartIsRefused(node, previous, "NEWER_FORMAT");
    }
    var node = nodes.getFirst();
    var local = findOrigins(node.data().toFile()).map(Path::toString).toList();
    var disks = String.join(" ", local) + " " + root.resolve("vault");
    var key = " --key-file " + node.data().resolve("cluster.key") + " ";
    for (var command :
        List.of(
            "recover --data " + node.data() + key + disks,
            "recover --accept-gap --data " + root.resolve("recovered") + key + disks,
            "extract --to " + root.resolve("extracted") + key + disks,
            "serve --data " + root.resolve("founded") + " " + disks)) {
      var result = runPreviousCli(node, command);
      assertThat(result.output()).as(command).contains("newer store format");
      assertThat(result.exitCode()).as(command).isOne();
    }
    assertThat(fingerprint(directories)).isEqualTo(files);
    System.out.printf("refused: %d files and directories unchanged%n", files.size());
  }

  private void assertStartIsRefused(RunningNode node, NodeBuild build, String reason)
      throws Exception {
    int earlierLines = node.outputLines().size();
    build.installVerticles(root);
    node.beginRestartWithJvmOptions(build.jvmOptions());
    assertThat(node.awaitExit(TIMEOUT)).as(node.logTail()).isTrue();
    assertThat(node.exitCode()).isOne();
    retry(() ->
        assertThat(node.outputLines().stream().skip(earlierLines))
            .anyMatch(line -> line.contains(reason)));
  }

  /// Returns the roots of all shard origins, including those on the servers.
  private List<Path> findOrigins() {
    return findOrigins(root.toFile()).sorted().toList();
  }

  /// Unlike a walk, this tolerates the files that running nodes delete.
  private static Stream<Path> findOrigins(File directory) {
    return new File(directory, OriginMarker.FILE_NAME).exists()
        ? Stream.of(directory.toPath())
        : Stream.ofNullable(directory.listFiles(File::isDirectory))
            .flatMap(Stream::of)
            .flatMap(child -> findOrigins(child));
  }

  private static List<String> fingerprint(List<Path> directories) throws IOException {
    var files = new ArrayList<String>();
    for (var directory : directories) {
      files.addAll(OlderStore.fingerprint(directory));
    }
    return files;
  }

  /// Starts the store of which the upgraded one keeps an off-site copy.
  private void startSource(NodeBuild build) throws IOException {
    var data = sourceRoot.resolve("data");
    Files.createDirectories(data.resolve("postgres"));
    var flags =
        "--origins 3 --http-port 0 --s3-port %d --verticles %s"
            .formatted(RunningMinio.freePort(), build.installVerticles(sourceRoot));
    source = RunningNode.start(data, List.of(), build.jvmOptions(), flags.split(" ", -1));
    servers.add(source);
    try (var store = new NodeS3Client(source.s3Url())) {
      store.createBucket(FOLLOWED);
    }
  }

  private void upgradeSource(RunningNode copy) throws Exception {
    if (oneWay) {
      assertThat(runPreviousCli(source, "backup restore " + root.resolve("new.backup")).output())
          .contains("newer store format");
    }
    source.terminate();
    current.installVerticles(sourceRoot);
    source.restartWithJvmOptions(current.jvmOptions());
    assertImportFollows(copy);
  }

  /// The size stays the same, and with it the usage in the inventory.
  private void assertImportFollows(RunningNode node) {
    var content = randomBytes(++followedWrites, 1_000);
    try (var from = new NodeS3Client(source.s3Url());
        var copy = new NodeS3Client(node.s3Url())) {
      from.put(FOLLOWED, "latest", content);
      retry(() -> assertThat(copy.get(FOLLOWED, "latest")).isEqualTo(content));
    }
  }

  private List<String> flags() throws IOException {
    var config =
        file(
            "kintsugi.toml",
            """
            [gc]
            grace = "10m"
            [pool]
            min_healthy_backends = 2
            [health]
            check_interval_secs = 5
            [cache]
            content_cache_gb = 0
            [log.levels]
            scan = "info"
            [origin_access]
            credential_dirs = ["%s", "%s"]
            """
                .formatted(directory("ssh"), directory("credentials")));
    return List.of(
        "--origins", "3", "--config", config, "--verticles", "" + previous.installVerticles(root));
  }

  private StoreInventory fill(RunningNode node) throws Exception {
    oneWay = Files.notExists(node.data().resolve("format-" + FormatMismatch.CURRENT));
    addOrigins(node);
    for (var command :
        List.of(
            "buckets add plain --layout 2+1 --class critical",
            "buckets add wide --layout 4+3 --quota 10GB",
            "trees add album files-a::10 files-b::20 --writes --replication-factor 2",
            "expiry add old --bucket plain --prefix tmp/ --set expire_after=30d",
            "expiry set audit=500d",
            "policy scan --set bandwidth_limit_mbps=77",
            "users add ann --permission monitoring:read",
            "users add bob",
            "users add cleo --quota-buckets 7",
            "users policies set reader "
                + file(
                    "policy.json",
                    """
                    {"Version": "2012-10-17", "Statement": [{"Effect": "Allow",
                     "Action": "s3:GetObject", "Resource": "arn:aws:s3:::versions/*"}]}
                    """),
            "users groups add readers --member cleo --policy reader",
            "alerts rules add Busy --metric objects_total --above 1e15 --for 10m",
            "alerts rules set StorageCapacityWarning --above 0.85",
            "alerts silences add origin=nas --duration 24h --comment Maintenance",
            "alerts add Manual --severity warning",
            "alerts channels add ops --type webhook --endpoint http://127.0.0.1:%d/hook --secret-file %s"
                .formatted(
                    webhook.getAddress().getPort(), file("signing.key", "0123456789abcdef")))) {
      previousCli(node, command);
    }
    for (var user : List.of("ann", "bob")) {
      for (var kind : List.of("keys", "tokens")) {
        var command = kind + " add --json --grant plain=read --user " + user;
        credentials.put(user + " " + kind, new JsonObject(previousCli(node, command)));
      }
    }
    previousCli(node, "users remove bob");
    previousCli(
        node,
        "import start %s --follow --every 10s --detach --access-key %s --secret-key-file %s"
            .formatted(
                source.s3Url(),
                NodeS3Client.ACCESS_KEY,
                file("source.secret", NodeS3Client.SECRET_KEY)));
    assertImportFollows(node);
    try (var store = new NodeS3Client(node.s3Url());
        var rest = new RestTestClient(URI.create(node.httpUrl()).getPort())) {
      writeObjects(store);
      writeVersions(store.client());
      if (Files.notExists(node.data().resolve("format-3"))) {
        previousCli(node, "buckets set wide --soft-delete 7d");
        store.put("wide", "retained", randomBytes(4, 200_000));
        beforeDeletion = Instant.now();
        store.client().deleteObject(b -> b.bucket("wide").key("retained"));
      }
      var sample = "{\"key\": \"orders\", \"value\": 42, \"tags\": {\"shop\": \"a\"}}";
      retry(() ->
          assertThat(rest.call("POST", "/metrics", sample, "Idempotency-Key", "1").status())
              .isEqualTo(200));
      assertThat(rest.call("POST", "/api/v1/blocks", "{}").status()).isBetween(200, 201);
    }
    // Shards reach the remote origins after the write, and only while automatic heals run.
    retry(() -> assertThat(countQueuedHeals(node)).isZero());
    previousCli(node, "policy heal --set auto_heal_enabled=false");
    previousCli(node, "trees verify album --watch");
    previousCli(node, "backup create " + root.resolve("old.backup"));
    var inventory = inventory(node);
    assertThat(inventory.values())
        .containsKeys("ann key sha256", "customer key sha256", "album/a/existing sha256")
        .containsEntry("orders.count", "1")
        .containsEntry("bob key", "InvalidAccessKeyId")
        .containsEntry("ann token", "200")
        .containsEntry("bob token", "401")
        .containsEntry("delete locked", "AccessDenied");
    for (var remote : List.of(ssh.data(), samba.data(), cloud.bucketDirectory())) {
      assertThat(findShards(remote)).as("shards in %s", remote).isNotEmpty();
    }

    for (var shard : findShards(samba.data())) {
      Files.delete(shard);
    }
    node.rest().awaitScan(node.rest().startScan("Deep"));
    assertThat(countQueuedHeals(node)).isPositive();
    return inventory;
  }

  private void addOrigins(RunningNode node) throws Exception {
    for (var name : List.of("files-a", "files-b")) {
      Files.write(directory(name + "/a").resolve("existing"), randomBytes(1, 700_000));
      previousCli(node, "origins add %s local role=files path=%s".formatted(name, directory(name)));
    }
    for (var definition :
        List.of(
            "vault local encrypt_at_rest=true path=" + directory("vault"),
            "mounted nfs mount_point=none path=" + directory("mounted"),
            "box sftp host=127.0.0.1 port=%d user=%s path=%s key_file=%s known_hosts=%s"
                .formatted(
                    ssh.port(),
                    SshServer.USER,
                    Files.createDirectory(ssh.data().resolve("pool")),
                    ssh.file("user"),
                    ssh.file("known_hosts")),
            "nas smb host=127.0.0.1 port=%d share=data user=%s path=%s --credential-file password=%s"
                .formatted(
                    samba.port(),
                    SshServer.USER,
                    Files.createDirectory(samba.data().resolve("pool")).getFileName(),
                    file("smb.password", SambaServer.PASSWORD)),
            "cloud s3 endpoint=%s bucket=%s prefix=pool access_key_file=%s secret_key_file=%s"
                .formatted(
                    cloud.endpoint(),
                    ExternalS3Server.BUCKET,
                    file("credentials/s3.access", ExternalS3Server.ACCESS_KEY),
                    file("credentials/s3.secret", ExternalS3Server.SECRET_KEY)))) {
      previousCli(node, "origins add " + definition);
    }
  }

  @SuppressWarnings("unchecked") // The SDK takes rules as generic varargs.
  private static void writeObjects(NodeS3Client store) {
    var s3 = store.client();
    for (int size : List.of(0, 1, 3_000, 131_072, 131_073, 300_001, 900_000, 3_000_000)) {
      store.put("plain", "größe/" + size, randomBytes(size, size));
      store.put("wide", "size/" + size, randomBytes(size + 1, size));
    }
    store.put("plain", "größe/1", randomBytes(2, 2));
    s3.deleteObject(b -> b.bucket("wide").key("size/3000"));
    s3.copyObject(b ->
        b.sourceBucket("wide")
            .sourceKey("size/900000")
            .destinationBucket("plain")
            .destinationKey("copy"));
    s3.putBucketOwnershipControls(b ->
        b.bucket("plain").ownershipControls(c -> c.rules(r -> r.objectOwnership("ObjectWriter"))));
    for (var bucket : List.of("plain", "album")) {
      s3.putObject(
          b ->
              b.bucket(bucket)
                  .key("a/typed")
                  .contentType("image/png")
                  .metadata(Map.of("by", "ann")),
          body(5_000));
    }
    s3.deletePublicAccessBlock(b -> b.bucket("plain"));
    s3.putObjectAcl(b -> b.bucket("plain").key("a/typed").acl("public-read"));
    var tag = Tag.builder().key("color").value("red").build();
    s3.putObjectTagging(b -> b.bucket("plain").key("a/typed").tagging(t -> t.tagSet(tag)));
    s3.putBucketTagging(b -> b.bucket("plain").tagging(t -> t.tagSet(tag)));
    s3.putBucketCors(b ->
        b.bucket("plain")
            .corsConfiguration(c -> c.corsRules(r -> r.allowedMethods("GET").allowedOrigins("*"))));
    s3.putBucketPolicy(b ->
        b.bucket("wide")
            .policy(
                """
                {"Version": "2012-10-17", "Statement": [{"Effect": "Allow", "Action": "s3:GetObject",
                 "Principal": {"AWS": "ann"}, "Resource": "arn:aws:s3:::wide/size/*"}]}
                """));
    s3.putObject(
        b ->
            b.bucket("plain")
                .key("customer")
                .sseCustomerAlgorithm("AES256")
                .sseCustomerKey(CUSTOMER_KEY)
                .sseCustomerKeyMD5(CUSTOMER_KEY_MD5),
        body(400_000));
    upload(s3, "wide", "multipart", _ -> {});
    complete(s3, "wide");
    upload(s3, "plain", "open", b -> b.serverSideEncryption("AES256"));
  }

  @SuppressWarnings("unchecked") // The SDK takes rules as generic varargs.
  private static void writeVersions(S3Client s3) {
    s3.createBucket(b -> b.bucket("versions"));
    s3.putObject(b -> b.bucket("versions").key("document"), body(10));
    s3.putBucketVersioning(
        b -> b.bucket("versions").versioningConfiguration(v -> v.status("Enabled")));
    s3.putBucketLifecycleConfiguration(b ->
        b.bucket("versions")
            .lifecycleConfiguration(c ->
                c.rules(r ->
                    r.id("old")
                        .status("Enabled")
                        .filter(f -> f.prefix("doc"))
                        .expiration(e -> e.days(90))
                        .noncurrentVersionExpiration(e -> e.noncurrentDays(30)))));
    s3.createBucket(b -> b.bucket("locked").objectLockEnabledForBucket(true));
    s3.putBucketEncryption(b ->
        b.bucket("locked")
            .serverSideEncryptionConfiguration(c ->
                c.rules(r -> r.applyServerSideEncryptionByDefault(d -> d.sseAlgorithm("AES256")))));
    s3.putObjectLockConfiguration(b ->
        b.bucket("locked")
            .objectLockConfiguration(c ->
                c.objectLockEnabled("Enabled")
                    .rule(r -> r.defaultRetention(d -> d.mode("COMPLIANCE").days(30)))));
    for (var bucket : List.of("versions", "locked")) {
      for (int size : List.of(100, 600_000, 2_000_000)) {
        s3.putObject(b -> b.bucket(bucket).key("document"), body(size));
      }
      s3.putObject(b -> b.bucket(bucket).key("hidden"), body(200));
      s3.deleteObject(b -> b.bucket(bucket).key("hidden"));
    }
    s3.putObjectLegalHold(b -> b.bucket("locked").key("document").legalHold(h -> h.status("ON")));
  }

  /// Starts an upload with one part.
  private static void upload(
      S3Client s3,
      String bucket,
      String key,
      Consumer<CreateMultipartUploadRequest.Builder> options) {
    var id = s3.createMultipartUpload(b -> options.accept(b.bucket(bucket).key(key))).uploadId();
    s3.uploadPart(b -> b.bucket(bucket).key(key).uploadId(id).partNumber(1), body(PART_BYTES));
  }

  /// Adds a second part to the bucket's only upload, completes it and reads it.
  private static void complete(S3Client s3, String bucket) {
    var upload = s3.listMultipartUploads(b -> b.bucket(bucket)).uploads().getFirst();
    var key = upload.key();
    var id = upload.uploadId();
    s3.uploadPart(b -> b.bucket(bucket).key(key).uploadId(id).partNumber(2), body(1_234));
    var parts =
        s3.listParts(b -> b.bucket(bucket).key(key).uploadId(id)).parts().stream()
            .map(p -> CompletedPart.builder().partNumber(p.partNumber()).eTag(p.eTag()).build())
            .toList();
    s3.completeMultipartUpload(
        b -> b.bucket(bucket).key(key).uploadId(id).multipartUpload(u -> u.parts(parts)));
    assertThat(s3.getObjectAsBytes(b -> b.bucket(bucket).key(key)).asByteArray())
        .hasSize(PART_BYTES + 1_234)
        .startsWith(randomBytes(PART_BYTES, PART_BYTES))
        .endsWith(randomBytes(1_234, 1_234));
  }

  private StoreInventory inventory(RunningNode node) throws Exception {
    var inventory = new StoreInventory(VOLATILE_FIELDS);
    try (var store = new NodeS3Client(node.s3Url());
        var rest = new RestTestClient(URI.create(node.httpUrl()).getPort())) {
      var s3 = store.client();
      var locked = s3.headObject(b -> b.bucket("locked").key("document")).versionId();
      inventory.add(
          "delete locked",
          () -> s3.deleteObject(b -> b.bucket("locked").key("document").versionId(locked)));
      inventory.add("buckets", s3::listBuckets);
      for (var bucket : BUCKETS) {
        inventory.addBucket(s3, bucket);
      }
      inventory.add("album", () -> s3.listObjectsV2(b -> b.bucket("album")));
      for (var key : List.of("a/existing", "a/typed")) {
        inventory.add("album/" + key, () -> s3.getObjectAsBytes(b -> b.bucket("album").key(key)));
      }
      inventory.add(
          "customer key",
          () ->
              s3.getObjectAsBytes(b ->
                  b.bucket("plain")
                      .key("customer")
                      .sseCustomerAlgorithm("AES256")
                      .sseCustomerKey(CUSTOMER_KEY)
                      .sseCustomerKeyMD5(CUSTOMER_KEY_MD5)));
      for (var user : List.of("ann", "bob")) {
        var key = credential(user + " keys");
        var provider =
            StaticCredentialsProvider.create(
                AwsBasicCredentials.create(
                    key.getString("access_key"), key.getString("secret_key")));
        try (var own = new NodeS3Client(node.s3Url(), provider)) {
          inventory.add(
              user + " key",
              () -> own.client().getObjectAsBytes(b -> b.bucket("wide").key("size/1")));
          inventory.add(user + " buckets", own.client()::listBuckets);
        }
        var bearer = "Bearer " + credential(user + " tokens").getString("token");
        var content = "/api/v1/buckets/plain/content?key=copy";
        inventory.add(
            user + " token",
            () -> rest.call("GET", content, null, "Authorization", bearer).status());
      }
    }
    var orders = new JsonObject(node.rest().text("/aggregate?agg=count,sum&metric=orders"));
    inventory.add("orders", () -> orders.getJsonObject("aggregations").getMap());
    for (var path : SETTINGS) {
      inventory.add(path, () -> node.rest().get(path));
    }
    return inventory;
  }

  private JsonObject credential(String name) {
    return credentials.getOrDefault(name, JsonObject.of());
  }

  private void upgrade(List<RunningNode> nodes, StoreInventory before) throws Exception {
    restart(nodes);
    var node = nodes.getFirst();
    returnAbsentDisk(node);
    assertUnchanged("upgrade", nodes, before);
    assertCheckAnnouncesUpgrade(node, false);
    assertRetainedObjectReturns(node);
    assertImportFollows(node);
    cli(node, "backup create " + root.resolve("new.backup"));
    assertThat(cli(node, "system audit --json")).contains("bob");
    assertThat(cli(node, "alerts list")).contains("Manual");

    assertThat(countQueuedHeals(node)).isPositive();
    cli(node, "policy heal --set auto_heal_enabled=true");
    retry(() -> assertThat(countQueuedHeals(node)).isZero());
    assertThat(node.rest().deepScanIssues()).isEmpty();
    cli(node, "policy heal --set auto_heal_enabled=false");
  }

  /// Deletes it again, so that the inventory stays the same.
  private void assertRetainedObjectReturns(RunningNode node) {
    if (beforeDeletion != null) {
      cli(node, "buckets restore wide --key retained --to " + beforeDeletion);
      try (var store = new NodeS3Client(node.s3Url())) {
        assertThat(store.get("wide", "retained")).isEqualTo(randomBytes(4, 200_000));
        store.client().deleteObject(b -> b.bucket("wide").key("retained"));
      }
    }
  }

  private void rebuild(List<RunningNode> nodes, StoreInventory before) throws Exception {
    long notices = countUpgradeNotices(nodes);
    restart(nodes);
    assertThat(countUpgradeNotices(nodes)).isEqualTo(notices);
    var node = nodes.getFirst();
    retry(() ->
        assertThat(node.rest().get("/admin/catalog").path("state").asText()).isEqualTo("lost"));
    retry(() -> cli(node, "rebuild-catalog"));
    assertUnchanged("rebuild", nodes, before);
    cli(node, "backup restore " + root.resolve("old.backup"));
    assertThat(cli(node, "alerts list")).contains("Manual");
    assertUnchanged("restore", List.of(node), before);
    assertThat(node.rest().deepScanIssues()).isEmpty();

    cli(node, "policy heal --set auto_heal_enabled=true");
    assertImportFollows(node);
    try (var store = new NodeS3Client(node.s3Url())) {
      var after = new StoreInventory(Set.of());
      complete(store.client(), "plain");
      for (var bucket : BUCKETS) {
        after.addBucket(store.client(), bucket);
      }
      var contents = new HashMap<>(before.values());
      contents.keySet().removeIf(path -> !path.matches(".*\\?.* sha256"));
      assertThat(after.values()).containsAllEntriesOf(contents);
    }
    assertThat(node.rest().deepScanIssues()).isEmpty();
    cli(node, "trees verify album --watch");
  }

  private void assertUnchanged(String step, List<RunningNode> nodes, StoreInventory before) {
    for (var node : nodes) {
      // Origins are probed, and analytics elects its leaders, after the node is ready.
      retry(() -> assertThat(inventory(node).differencesFrom(before)).as(step).isEmpty());
    }
    webhookSignatures.clear();
    cli(nodes.getLast(), "alerts channels test ops");
    assertThat(webhookSignatures).isNotEmpty().allMatch(signature -> signature.contains(",v1="));
    System.out.printf("%s: %d values unchanged%n", step, before.values().size());
  }

  private void restart(List<RunningNode> nodes) throws IOException {
    restart(nodes, current);
  }

  private void restart(List<RunningNode> nodes, NodeBuild build) throws IOException {
    build.installVerticles(root);
    nodes.forEach(node -> node.beginRestartWithJvmOptions(build.jvmOptions()));
    nodes.forEach(RunningNode::awaitReady);
  }

  private static int countQueuedHeals(RunningNode node) throws Exception {
    var queue = node.rest().get("/admin/heal/queue");
    return queue.path("queued").asInt()
        + queue.path("waiting").asInt()
        + queue.path("running").asInt();
  }

  private static List<Path> findShards(Path directory) throws IOException {
    try (var files = Files.walk(directory)) {
      return files
          .filter(path -> path.getFileName().toString().matches("[0-9a-f]{32}\\.[0-9]{2}\\..*"))
          .toList();
    }
  }

  private String previousCli(RunningNode node, String command) throws Exception {
    var result = runPreviousCli(node, command);
    assertThat(result.exitCode()).as("%s: %s", command, result).isZero();
    return result.output();
  }

  private CommandRunner.Result runPreviousCli(RunningNode node, String command) throws Exception {
    return new CommandRunner(root)
        .withTimeout(TIMEOUT)
        .withEnv("KINTSUGI_NO_BUILD", "1")
        .withEnv("KINTSUGI_URL", node.httpUrl())
        .run((previous.home().resolve("bin/kintsugi") + " " + command).split(" ", -1));
  }

  private static String cli(RunningNode node, String command) {
    var result = CliResult.run(Map.of("KINTSUGI_URL", node.httpUrl()), command.split(" ", -1));
    assertThat(result.code()).as("%s: %s", command, result).isZero();
    return result.out();
  }

  private static void retry(ThrowingRunnable check) {
    await()
        .atMost(TIMEOUT)
        .pollDelay(Duration.ZERO)
        .pollInterval(Duration.ofSeconds(5))
        .ignoreExceptions()
        .untilAsserted(check);
  }

  private static RequestBody body(int size) {
    return RequestBody.fromBytes(randomBytes(size, size));
  }

  private Path directory(String name) throws IOException {
    return Files.createDirectories(root.resolve(name));
  }

  private String file(String name, String content) throws IOException {
    return Files.writeString(root.resolve(name), content).toString();
  }
}
