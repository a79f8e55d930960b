package io.kintsugi.e2e.s3;

import static io.kintsugi.e2e.s3.SignedBucketClient.keysOf;
import static io.kintsugi.e2e.s3.SignedBucketClient.versionsOf;
import static java.nio.file.StandardOpenOption.APPEND;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.kintsugi.common.config.TestCertificates;
import io.kintsugi.e2e.support.CommandRunner;
import io.kintsugi.e2e.support.NodeLogs;
import io.kintsugi.e2e.support.NodeS3Client;
import io.kintsugi.e2e.support.RunningNode;
import io.kintsugi.e2e.support.SimulatedHardware;
import io.kintsugi.e2e.support.SoftDeleteAdmin;
import io.kintsugi.tool.cli.CliResult;
import java.io.IOException;
import java.net.URI;
import java.net.http.HttpClient;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.regex.Pattern;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;
import software.amazon.awssdk.auth.credentials.AwsBasicCredentials;

/// Runs the commands of `docs/how-to/use-backup-tools.md` against one server with four disks and
/// its self-signed certificate. Needs restic, pgBackRest, Duplicity and Debian's PostgreSQL.
@ExtendWith({NodeLogs.class, SimulatedHardware.class})
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
@Tag("long")
class BackupToolsIT {
  private static final String LOST_DISK = "d1";
  private static final String CHECKSUM_QUERY =
      "psql -At postgres -c 'SELECT count(*), sum(hashtext(id || note)) FROM sale'";

  private Path directory;
  private Path certificate;
  private RunningNode node;
  private HttpClient http;
  private BackupGuide guide;
  private Map<String, String> adminVariables;

  /// The working and home directory of the present test's commands.
  private Path home;

  @BeforeAll
  void start(@TempDir Path temporary) throws Exception {
    directory = temporary;
    Files.setPosixFilePermissions(directory, PosixFilePermissions.fromString("rwxr-xr-x"));
    // pgBackRest needs a name, and may try only its first address.
    var addresses = new CommandRunner(directory).runChecked("getent", "ahosts", "localhost");
    var flags = new ArrayList<>(List.of("serve", "--listen=" + addresses.split(" ", 2)[0]));
    for (var disk : List.of(LOST_DISK, "d2", "d3", "d4")) {
      flags.add(disk + "=" + Files.createDirectory(directory.resolve(disk)));
    }
    node = RunningNode.start(directory.resolve("data"), flags.toArray(String[]::new));
    certificate = Files.copy(node.data().resolve("tls/cert.pem"), directory.resolve("cert.pem"));
    http = HttpClient.newBuilder().sslContext(TestCertificates.trusting(certificate)).build();
    guide = BackupGuide.read(URI.create(node.s3Url()).getPort(), certificate);
    var printed = String.join("\n", node.outputLines());
    adminVariables =
        Map.of(
            "KINTSUGI_URL", node.httpUrl(),
            "KINTSUGI_CA_FILE", certificate.toString(),
            "KINTSUGI_TOKEN", valueOf("KINTSUGI_TOKEN", printed),
            "AWS_ACCESS_KEY_ID", valueOf("AWS_ACCESS_KEY_ID", printed),
            "AWS_SECRET_ACCESS_KEY", valueOf("AWS_SECRET_ACCESS_KEY", printed),
            "AWS_DEFAULT_REGION", "us-east-1");
  }

  @AfterAll
  void stop() {
    node.close();
    http.close();
  }

  @BeforeEach
  void createHome() throws IOException {
    home = Files.createTempDirectory(directory, "home");
    Files.setPosixFilePermissions(home, PosixFilePermissions.fromString("rwxrwxrwx"));
  }

  @AfterEach
  void replaceLostDisk() throws IOException {
    if (Files.notExists(directory.resolve(LOST_DISK))) {
      Files.createDirectory(directory.resolve(LOST_DISK));
      cli("origins", "replace", LOST_DISK);
    }
  }

  @Test
  void resticRestoresAfterALostDiskAndADeletedRepository() throws Exception {
    var blocks = guide.blocks("restic", 4);
    var settings = blocks.get(0);
    createBucket("restic");
    Files.writeString(home.resolve("restic.password"), "two words\n");
    writeDocuments(1);
    run(settings + blocks.get(1) + blocks.get(2));
    writeDocuments(2);
    // Whether the page's policy removes the first snapshot depends on the version and the hour.
    run(settings + blocks.get(2) + "restic forget --keep-last 1 --prune");

    loseDisk();
    deleteRepositoryAndBringItBack("restic");

    assertThat(run("rm -r .cache\n" + settings + blocks.get(3)))
        .contains("1 / 1 snapshots", "no errors were found");
    run("diff -r documents restored/documents");
  }

  @Test
  void duplicityRestoresFromALockedBucketAfterALostDisk() throws Exception {
    var blocks = guide.blocks("Duplicity", 4);
    var settings = blocks.get(1);
    createBucket("duplicity");
    runAsAdministrator(blocks.get(0));
    Files.writeString(home.resolve("duplicity.password"), "two words\n");
    try {
      writeDocuments(1);
      run(settings + blocks.get(2));
      writeDocuments(2);
      run(settings + blocks.get(2));

      loseDisk();
      var s3 = client("duplicity");
      var listing = s3.send("GET", "?versions").expect(200);
      assertThat(listing.body()).contains("duplicity-full.", "duplicity-inc.");
      var refused = s3.deleteAll(versionsOf(listing), "x-amz-bypass-governance-retention", "true");
      assertThat(refused.elements("Code"))
          .hasSameSizeAs(listing.elements("Key"))
          .containsOnly("AccessDenied");
      deleteRepositoryAndBringItBack("duplicity");

      run("rm -r .cache\n" + settings + blocks.get(3));
      run("diff -r documents restored");
    } finally {
      run("gpgconf --kill gpg-agent");
    }
  }

  @Test
  void pgBackRestRestoresTheLastTransactionAfterALostDiskAndADeletedRepository() throws Exception {
    var blocks = guide.blocks("pgBackRest", 5);
    createBucket("pgbackrest");
    configurePgBackRest(blocks.get(0));
    var socket = "listen_addresses = ''\nunix_socket_directories = '" + home + "'\n";
    var settings = Files.writeString(home.resolve("guide.conf"), blocks.get(1) + socket);
    runAsPostgres(
        "initdb --no-sync --no-locale; cat %s >> main/postgresql.conf".formatted(settings));
    try {
      runAsPostgres("pg_ctl -l postgres.log start\n" + blocks.get(2));
      addSales(150_000);
      runAsPostgres(blocks.get(3) + blocks.get(3));
      runAsPostgres("pgbackrest --stanza=main --repo1-retention-full=1 expire");
      addSales(1000);
      runAsPostgres(blocks.get(3).replace("=full", "=incr"));
      // These rows are only in the archived log, which `check` flushes.
      addSales(10);
      runAsPostgres("pgbackrest --stanza=main check");
      var info = runAsPostgres("pgbackrest info");
      assertThat(info).containsOnlyOnce("full backup:").containsOnlyOnce("incr backup:");
      var checksum = runAsPostgres(CHECKSUM_QUERY);
      assertThat(checksum).startsWith("151010|");
      runAsPostgres("pg_ctl -m immediate stop; rm -r main/*");

      loseDisk();
      deleteRepositoryAndBringItBack("pgbackrest");

      configurePgBackRest(blocks.get(0));
      runAsPostgres(blocks.get(4) + "pg_ctl -l postgres.log start");
      await("the end of the recovery")
          .atMost(Duration.ofMinutes(1))
          .pollInterval(Duration.ofMillis(500))
          .until(() ->
              runAsPostgres("psql -At postgres -c 'SELECT pg_is_in_recovery()'").equals("f\n"));
      assertThat(runAsPostgres(CHECKSUM_QUERY)).isEqualTo(checksum);
    } finally {
      System.out.println(
          runAsPostgres("pg_ctl -m immediate stop || true; tail -n 30 postgres.log"));
    }
  }

  @Test
  void veeamsRequestsNeedOnlyTheWriteGrantAndItsDocumentedPermissions() throws Exception {
    createBucket("veeam");
    runAsAdministrator(guide.blocks("Veeam", 1).getFirst());
    var policy = Files.writeString(home.resolve("policy.json"), BackupVendorRequests.VEEAM_POLICY);
    Files.writeString(
        home.resolve("veeam.env"),
        cli("keys", "add", "--grant", "veeam=write", "--policy-file", policy.toString()));

    BackupVendorRequests.checkVeeamSetup(client("veeam"));
    BackupVendorRequests.checkVeeamImmutability(client("veeam"));
    BackupVendorRequests.checkVeeamBlocks(client("veeam"));
  }

  @Test
  void proxmoxsRequestsGetTheResponsesThatItsClientExpects() throws Exception {
    createBucket("proxmox");
    assertThat(run(guide.blocks("Proxmox Backup Server", 1).getFirst()))
        .containsPattern("=(\\p{XDigit}{2}:){31}\\p{XDigit}{2}\n");

    BackupVendorRequests.checkProxmox(client("proxmox"));
  }

  @Test
  void hyperBackupsRequestsFindTheBucketAndAnETagForEachObject() throws Exception {
    createBucket("synology");

    BackupVendorRequests.checkHyperBackup(client("synology"));
  }

  private void createBucket(String bucket) throws Exception {
    var commands = guide.blocks("Create a bucket and a key", 1).getFirst();
    runAsAdministrator(commands.replace("BUCKET=restic", "BUCKET=" + bucket));
  }

  /// The first night's video is large enough for Duplicity to upload it in parts.
  private void writeDocuments(int night) throws IOException {
    var documents = Files.createDirectories(home.resolve("documents"));
    var video = documents.resolve("video " + night + ".mkv");
    Files.write(video, NodeS3Client.randomBytes(night, (night == 1 ? 27 : 1) << 20));
    Files.write(documents.resolve("changed.odt"), NodeS3Client.randomBytes(-night, 2 << 20));
    Files.writeString(documents.resolve("empty"), "");
    if (night == 1) {
      Files.writeString(documents.resolve("notes.txt"), "first\n");
      Files.writeString(documents.resolve("draft.txt"), "deleted on the second day\n");
    } else {
      Files.writeString(documents.resolve("notes.txt"), "second\n", APPEND);
      Files.delete(documents.resolve("draft.txt"));
    }
  }

  private void loseDisk() throws Exception {
    var disk = directory.resolve(LOST_DISK);
    assertThat(run("find %s -type f -size +500k".formatted(disk))).as("shards").isNotEmpty();
    // The rename comes first, because the node may create files meanwhile.
    Files.move(disk, home.resolve("lost"));
    assertThat(cli("origins", "check", LOST_DISK)).contains("unhealthy");
    run("rm -r lost");
  }

  /// Deletes every object with the tool's key, and follows the page to undo that.
  private void deleteRepositoryAndBringItBack(String bucket) throws Exception {
    var stolen = client(bucket);
    var before = SoftDeleteAdmin.now();
    var keys = keysOf(stolen.send("GET", "").expect(200));
    assertThat(stolen.deleteAll(keys).elements("Deleted")).hasSameSizeAs(keys);
    assertThat(stolen.send("GET", "").expect(200).elements("Key")).isEmpty();

    runAsAdministrator(
        guide
            .blocks("Bring a repository back", 1)
            .getFirst()
            .replace("BUCKET=restic", "BUCKET=" + bucket)
            .replace("KSQ4T7W2N8R5C1Y6H3JD", stolen.key().accessKeyId())
            .replace("2027-01-02T10:00:00Z", before.toString()));

    await("the revocation").until(() -> stolen.send("GET", "").status() == 403);
    assertThat(keysOf(client(bucket).send("GET", "").expect(200))).isEqualTo(keys);
  }

  private void configurePgBackRest(String settings) throws IOException {
    var key = client("pgbackrest").key();
    Files.writeString(
        home.resolve("pgbackrest.conf"),
        settings
            .replace("ACCESS_KEY", key.accessKeyId())
            .replace("SECRET_KEY", key.secretAccessKey())
            .replace("/var/lib/postgresql/15", home.toString()));
  }

  private void addSales(int count) throws Exception {
    runAsPostgres(
        """
        psql postgres -c 'CREATE TABLE IF NOT EXISTS sale (id serial, note text)' -c \
        'INSERT INTO sale (note) SELECT sha256(random()::text::bytea) FROM generate_series(1, %d)'
        """
            .formatted(count));
  }

  /// Uses the key that the page's commands have saved for the bucket.
  private SignedBucketClient client(String bucket) throws IOException {
    var saved = Files.readString(home.resolve(bucket + ".env"));
    var key =
        AwsBasicCredentials.create(
            valueOf("AWS_ACCESS_KEY_ID", saved), valueOf("AWS_SECRET_ACCESS_KEY", saved));
    return new SignedBucketClient(http, node.s3Url(), bucket, key);
  }

  private static String valueOf(String variable, String text) {
    var assignment = Pattern.compile(variable + "=(\\S+)").matcher(text);
    assertThat(assignment.find()).as("a value for %s", variable).isTrue();
    return assignment.group(1);
  }

  private String cli(String... args) {
    var result = CliResult.run(adminVariables, args);
    assertThat(result.code()).as("%s: %s", List.of(args), result).isZero();
    return result.out();
  }

  private CommandRunner shell() {
    return new CommandRunner(home)
        .withEnv("HOME", home.toString())
        .withEnv("GNUPGHOME", home.resolve(".gnupg").toString())
        .withEnv("XDG_CACHE_HOME", home.resolve(".cache").toString())
        .withEnv("XDG_CONFIG_HOME", home.resolve(".config").toString())
        .withEnv("AWS_EC2_METADATA_DISABLED", "true");
  }

  private String run(String script) throws Exception {
    return shell().runChecked("bash", "-euc", script);
  }

  private void runAsAdministrator(String script) throws Exception {
    var shell =
        shell()
            .withEnv("PATH", Path.of("bin").toAbsolutePath() + ":/usr/bin:" + System.getenv("PATH"))
            .withEnv("JAVA_HOME", System.getProperty("java.home"))
            .withEnv("KINTSUGI_NO_BUILD", "1");
    adminVariables.forEach(shell::withEnv);
    shell.runChecked("bash", "-euc", script);
  }

  /// Moves the system directories of PostgreSQL and pgBackRest into `home`. Neither runs as root.
  private String runAsPostgres(String script) throws Exception {
    var command = new ArrayList<String>();
    if ("root".equals(System.getProperty("user.name"))) {
      command.addAll(List.of("setpriv", "--reuid=65534", "--regid=65534", "--clear-groups"));
    }
    var settings =
        """
        PATH=$(ls -vd /usr/lib/postgresql/*/bin | tail -n 1):/usr/bin:/bin
        unset PGPORT PGUSER
        export PGDATA=$HOME/main PGHOST=$HOME PGBACKREST_CONFIG=$HOME/pgbackrest.conf
        export PGBACKREST_{LOG,LOCK,SPOOL,PG1_SOCKET}_PATH=$HOME
        """;
    command.addAll(List.of("bash", "-euc", settings + script));
    return shell().runChecked(command.toArray(String[]::new));
  }
}
