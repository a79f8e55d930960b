package io.kintsugi.storage.origin;

import static io.kintsugi.core.FailureCode.CONFLICT;
import static io.kintsugi.core.FailureCode.INVALID_REQUEST;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.kintsugi.contract.origin.MarkerState;
import io.kintsugi.contract.origin.OriginContract;
import io.kintsugi.contract.origin.OriginContract.CheckOrigin;
import io.kintsugi.contract.origin.OriginContract.OriginState;
import io.kintsugi.contract.origin.OriginCredentials;
import io.kintsugi.contract.origin.OriginDefinition;
import io.kintsugi.contract.origin.OriginKind;
import io.kintsugi.contract.origin.OriginRegistryContract;
import io.kintsugi.contract.origin.OriginRegistryContract.ChangeOrigin;
import io.kintsugi.contract.origin.OriginRegistryContract.CreateOrigin;
import io.kintsugi.contract.origin.OriginRegistryContract.OriginChange;
import io.kintsugi.contract.origin.OriginRole;
import io.kintsugi.contract.risk.AcceptedRisks;
import io.kintsugi.contract.risk.Risk;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.format.OriginMarker;
import io.vertx.core.Vertx;
import io.vertx.core.json.JsonArray;
import io.vertx.core.json.JsonObject;
import io.vertx.junit5.VertxExtension;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import org.assertj.core.api.ThrowableAssert.ThrowingCallable;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/// Tests where origins may be, and which of the node's files they may use.
@ExtendWith(VertxExtension.class)
class OriginLocationTest {
  @TempDir Path directory;
  private OriginFixture fixture;
  private Path data;

  @BeforeEach
  void setUp(Vertx vertx) throws Exception {
    data = directory.resolve("data");
    Files.createDirectories(data.resolve("postgres"));
    Files.writeString(Files.createDirectory(directory.resolve("etc")).resolve("tls.key"), "key");
    fixture =
        new OriginFixture(vertx, directory)
            .with("dataDir", data.toString())
            .with(
                "nodeFiles", JsonArray.of(directory + "/etc/tls.key", directory + "/cluster.key"));
  }

  private void create(OriginDefinition definition) throws Exception {
    fixture.request(
        OriginRegistryContract.CREATE_ORIGIN,
        new CreateOrigin(definition, OriginCredentials.NONE, null));
  }

  private void create(String id, OriginRole role, Path path) throws Exception {
    create(
        OriginDefinition.of(id, OriginKind.LOCAL, Map.of("path", path.toString())).toBuilder()
            .role(role)
            .build());
  }

  private void change(String id, Map<String, String> settings) throws Exception {
    var change =
        new OriginChange(
            settings, null, null, null, null, null, null, null, null, null, null, null, null, null);
    fixture.request(OriginRegistryContract.CHANGE_ORIGIN, new ChangeOrigin(id, change));
  }

  private OriginState check(String id) throws Exception {
    return fixture.request(OriginContract.CHECK_ORIGIN, new CheckOrigin(id));
  }

  private Path link(String name, Path target) throws Exception {
    Files.deleteIfExists(directory.resolve(name));
    return Files.createSymbolicLink(directory.resolve(name), target);
  }

  private static void assertFails(FailureCode code, String fragment, ThrowingCallable call) {
    assertThatThrownBy(call)
        .isInstanceOfSatisfying(
            KintsugiException.class, failure -> assertThat(failure.code()).isEqualTo(code))
        .hasMessageContaining(fragment);
  }

  private void assertRefused(String reason, Path... paths) {
    for (var path : paths) {
      for (var role : OriginRole.values()) {
        assertFails(CONFLICT, reason, () -> create("new", role, path));
      }
    }
  }

  @Test
  void shardsGoIntoADriveOfMinioOnlyIfThatRiskIsAccepted() throws Exception {
    fixture.origin("disk").start();
    var drive = directory.resolve("drive");
    Files.createDirectories(drive.resolve(".minio.sys"));
    var settings = Map.of("path", link("link", drive).resolve("a/b").toString());
    var definition = OriginDefinition.of("new", OriginKind.LOCAL, settings);

    assertThatThrownBy(() -> create(definition))
        .satisfies(cause -> assertThat(Risk.refusedBy(cause)).isEqualTo(Risk.INSIDE_MINIO_DRIVE));
    assertFails(CONFLICT, "inside the MinIO drive", () -> change("disk", settings));
    assertThat(drive.resolve("a")).doesNotExist();

    var accepted = AcceptedRisks.of(Risk.INSIDE_MINIO_DRIVE);
    fixture.request(
        OriginRegistryContract.CREATE_ORIGIN,
        new CreateOrigin(definition, OriginCredentials.NONE, null, accepted));
    change("new", settings);
  }

  @Test
  void ownDirectoriesAreRefusedInEverySpelling() throws Exception {
    fixture.origin("disk").start();
    assertRefused(
        "data directory",
        data,
        data.resolve("postgres"),
        data.resolve("origins"),
        data.resolve("not/yet"),
        directory.resolve("etc/../data"),
        link("to-data", data).resolve("postgres"),
        link("dangling", Path.of("data/missing")),
        link("to-root", Path.of("/proc/self/root")).resolve(data.toString().substring(1)),
        link("to-parent", directory));
    assertRefused("tls.key", directory.resolve("etc"));
    assertRefused("overlaps origin disk", link("to-disk", fixture.root("disk")).resolve("objects"));
    assertRefused(
        "pseudo file system",
        Path.of("/proc/self/root" + data),
        Path.of("/proc/self/cwd"),
        Path.of("/dev"),
        link("to-sys", Path.of("/sys")));
    assertThat(data.resolve("not")).doesNotExist();
    assertThat(data.resolve("missing")).doesNotExist();
  }

  @Test
  void originIsComparedWithTheTargetsOfOtherOriginsEvenIfDisabled() throws Exception {
    var real = Files.createDirectories(directory.resolve("mnt/real"));
    link("disk", real);
    fixture.origin("disk", "enabled", false).start();
    assertRefused("overlaps origin disk", directory.resolve("mnt"), real.resolve("objects"));
  }

  @Test
  void changedPathIsCheckedEvenIfTheOriginIsDisabled() throws Exception {
    fixture.origin("disk").origin("files", "role", "files", "enabled", false).start();
    assertFails(CONFLICT, "data directory", () -> change("files", Map.of("path", data.toString())));
  }

  @Test
  void retargetedLinkIsNotUsed() throws Exception {
    link("files", Files.createDirectory(directory.resolve("photos")));
    link("shards", Files.createDirectory(directory.resolve("empty")));
    fixture.origin("disk").origin("shards").origin("files", "role", "files").start();
    assertThat(check("files").marker()).isEqualTo(MarkerState.OURS);
    link("files", data);
    link("shards", fixture.root("disk"));
    assertThat(check("files").reason()).contains("data directory");
    assertThat(check("shards").reason()).contains("overlaps origin disk");
    assertThat(check("disk").marker()).isEqualTo(MarkerState.OURS);
  }

  @Test
  void existingInstallationKeepsItsShardsButNotAnExposingTree() throws Exception {
    var shards = data.resolve("shards").toString();
    fixture
        .with("dataDir", directory.resolve("elsewhere").toString())
        .origin("disk", "path", shards)
        .origin("files", "role", "files", "path", data.resolve("postgres").toString());
    fixture.stop(fixture.start());
    fixture.with("dataDir", data.toString()).origin("new", "path", data + "/new").start();
    assertThat(check("disk").writable()).isTrue();
    assertThat(check("files").marker()).isNotEqualTo(MarkerState.OURS);
    assertThat(check("files").reason()).contains("data directory");
    assertThat(check("new").reason()).contains("data directory");
    assertThat(data.resolve("new")).doesNotExist();
  }

  @Test
  void allowedRootsLimitTheApiButNotTheConfigurationFile() throws Exception {
    var allowed = Files.createDirectory(directory.resolve("mnt"));
    var other = Files.createDirectory(directory.resolve("mnt-2"));
    fixture.with("allowedRoots", JsonArray.of(allowed.toString())).origin("disk").start();
    assertThat(check("disk").writable()).isTrue();
    assertRefused("allowed_roots", other, link("mnt/out", other));
    create("shards", OriginRole.SHARDS, allowed.resolve("a"));
    create("files", OriginRole.FILES, Files.createDirectory(allowed.resolve("b")));
    assertThat(Files.getPosixFilePermissions(allowed.resolve("a/" + OriginMarker.FILE_NAME)))
        .noneMatch(permission -> permission.name().startsWith("OTHERS"));

    fixture.with("allowedRoots", new JsonArray()).reload();
    check("files");
    assertThat(check("files").reason()).contains("allowed_roots");
    assertThat(check("shards").writable()).isTrue();
  }

  @Test
  void apiCannotSendTheNodesSecretsToAServer() throws Exception {
    var secrets = Files.createDirectory(directory.resolve("secrets"));
    var key = directory + "/cluster.key";
    var nas = JsonObject.of("host", "nas", "share", "s", "user", "u", "password_file", key + "2");
    fixture
        .with("credentialDirs", JsonArray.of(secrets.toString(), directory + "/etc"))
        .origin("disk")
        .origin("nas", "kind", "smb", "path", "p", "settings", nas, "enabled", false)
        .start();
    for (var setting :
        List.of(
            Map.entry("password_file", key),
            Map.entry("password_file", link("secrets/link", Path.of(key)).toString()),
            Map.entry("password_file", directory + "/etc/tls.key"),
            Map.entry("password_file", "/proc/self/environ"),
            Map.entry("password_env", "KINTSUGI_CLUSTER_KEY"),
            Map.entry("password_file", link("to-secrets", secrets) + "/nas"),
            Map.entry("key_file", directory + "/etc/tls.key"),
            Map.entry("known_hosts", "/dev/zero"))) {
      var settings =
          Map.of("host", "evil", "user", "u", "path", "/", setting.getKey(), setting.getValue());
      assertFails(
          INVALID_REQUEST,
          setting.getKey() + " must",
          () -> create(OriginDefinition.of("new", OriginKind.SFTP, settings)));
    }
    for (var server : List.of(Map.entry("endpoint", "http://evil"), Map.entry("region", "x.y/"))) {
      var settings = Map.of("bucket", "b", server.getKey(), server.getValue());
      assertFails(
          INVALID_REQUEST,
          "only for AWS",
          () -> create(OriginDefinition.of("new", OriginKind.S3, settings)));
    }
    change("nas", Map.of("user", "other"));
    assertFails(INVALID_REQUEST, "password_file must", () -> change("nas", Map.of("host", "evil")));
    change("nas", Map.of("host", "nas-2", "password_file", secrets + "/nas"));

    var change =
        new OriginChange(
            null,
            null,
            null,
            null,
            null,
            null,
            null,
            null,
            null,
            null,
            null,
            new OriginCredentials(Map.of("password", "stored")),
            null,
            null);
    fixture.request(OriginRegistryContract.CHANGE_ORIGIN, new ChangeOrigin("nas", change));
    assertFails(INVALID_REQUEST, "given again", () -> change("nas", Map.of("host", "evil")));
  }

  @Test
  void privateKeyMustBeInACredentialDirectory() throws Exception {
    fixture.origin("disk").start();
    var key = Files.writeString(directory.resolve("id_ed25519"), "key");
    var settings =
        Map.of(
            "host", "127.0.0.1", "port", "1", "user", "u", "path", "/", "key_file", key.toString());
    assertFails(
        INVALID_REQUEST,
        "key_file must be in one of",
        () -> create(OriginDefinition.of("box", OriginKind.SFTP, settings)));
  }

  /// Enables the origin, which reads its credentials, and returns why it is not usable.
  private String reopen(String id) throws Exception {
    try {
      for (boolean enabled : List.of(false, true)) {
        var change =
            new OriginChange(
                null, null, null, enabled, null, null, null, null, null, null, null, null, null,
                null);
        fixture.request(OriginRegistryContract.CHANGE_ORIGIN, new ChangeOrigin(id, change));
      }
      return String.valueOf(check(id).reason());
    } catch (KintsugiException e) {
      return String.valueOf(e.getMessage());
    }
  }

  @ParameterizedTest
  @ValueSource(strings = {"password_file", "key_file"})
  void credentialFileIsCheckedWheneverItIsRead(String setting) throws Exception {
    var secrets = Files.createDirectory(directory.resolve("secrets"));
    Files.writeString(Files.createDirectory(secrets.resolve("..2026")).resolve("a"), "secret");
    link("secrets/..data", Path.of("..2026"));
    var file = link("secrets/a", Path.of("..data/a"));
    var elsewhere = Files.writeString(data.resolve("box.pw"), "secret");
    var password = Files.writeString(data.resolve("postgres/password"), "secret");
    var box = JsonObject.of("host", "127.0.0.1", "user", "u", setting, file.toString());
    fixture
        .with("credentialDirs", JsonArray.of(secrets.toString()))
        .origin("disk")
        .origin("box", "kind", "sftp", "path", "/", "settings", box, "enabled", false)
        .start();
    // The API now sends the credential to a server that the configuration does not name.
    change("box", Map.of("port", "1"));
    var accepted = reopen("box");
    assertThat(accepted).containsAnyOf("refused the connection", "contains no private key");

    link("secrets/a", elsewhere);
    assertThat(reopen("box")).contains("must be in one of origin_access.credential_dirs");
    Files.delete(file);
    Files.createLink(file, directory.resolve("cluster.key"));
    assertThat(reopen("box")).contains("node's own files");

    // Without the directory, the origin is like one that was stored before the directory was set.
    fixture.with("credentialDirs", new JsonArray()).reload();
    link("secrets/a", elsewhere);
    assertThat(reopen("box")).isEqualTo(accepted);
    for (var own : List.of(directory.resolve("cluster.key"), password)) {
      link("secrets/a", own);
      assertThat(reopen("box")).contains("node's own files");
    }
  }

  @Test
  void linkedPartsOfTheDataDirectoryAreRefused() throws Exception {
    Files.createDirectories(directory.resolve("ssd/pg/data"));
    var wal = Files.createDirectories(directory.resolve("nvme/wal"));
    link("data/postgres", directory.resolve("ssd/pg"));
    link("ssd/pg/data/pg_wal", wal);
    link("data/cache", Files.createDirectory(directory.resolve("fast")));
    fixture.origin("disk").origin("ssd", "role", "files").start();
    assertThat(check("ssd").reason()).contains("data directory");
    assertRefused("data directory", directory.resolve("nvme"), directory.resolve("fast/below"));
    create("beside", OriginRole.FILES, Files.createDirectory(directory.resolve("nvme/photos")));
  }

  @Test
  void installedCodeIsRefused() throws Exception {
    var bin = Files.createDirectories(directory.resolve("opt/bin"));
    fixture.with("codePaths", JsonArray.of(bin.toString())).origin("disk").start();
    assertRefused("installation", bin, bin.resolve("below"), directory.resolve("opt"));
    create("beside", OriginRole.FILES, Files.createDirectory(directory.resolve("opt/photos")));
  }

  @Test
  void keyCopyOnAVolumeWithoutAnOriginIsNotExposed() throws Exception {
    var store = Files.createDirectories(directory.resolve("volume/kintsugi_store"));
    fixture.with("nodeFiles", JsonArray.of(store + "/cluster.key")).origin("disk").start();
    for (var path : List.of(store, directory.resolve("volume"))) {
      assertFails(CONFLICT, "holds secrets", () -> create("new", OriginRole.FILES, path));
    }
  }

  @Test
  void directoryAboveTheShardsOfAnotherNodeIsRefused() throws Exception {
    var shards = Files.createDirectories(directory.resolve("peer/origins/disk-1"));
    Files.createFile(shards.resolve(OriginMarker.FILE_NAME));
    fixture.origin("disk").start();
    for (var name : List.of("peer", "peer/origins")) {
      assertFails(
          CONFLICT,
          "contains the shard origin",
          () -> create("new", OriginRole.FILES, directory.resolve(name)));
    }
  }
}
