package io.kintsugi.storage.origin;

import static org.assertj.core.api.Assertions.assertThat;

import io.kintsugi.contract.origin.OriginFileReadContract.PathAttributes;
import io.kintsugi.contract.origin.OriginFileSyncContract.IndexTrust;
import io.kintsugi.contract.origin.OriginFileSyncContract.SyncOutcome;
import io.kintsugi.contract.origin.UserFileAttributes;
import io.kintsugi.storage.driver.local.LocalDriver;
import io.vertx.core.Vertx;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.Base64;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.DisplayName;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.MethodSource;
import org.junit.jupiter.params.provider.ValueSource;

/// Tests delta sync against real servers and measures the network traffic (B10).
class FileSyncIT {
  private static final boolean LONG = Boolean.getBoolean("kintsugi.long");

  /// S3 parts are at least 5 MiB, so the file must be larger for an edit to be a small fraction.
  private static final long S3_FILE_BYTES = LONG ? 1L << 30 : 64L << 20;

  private static final long FILE_BYTES = LONG ? 1L << 30 : 24L << 20;

  @TempDir static Path directory;
  private static Vertx vertx;
  private static FileSyncFixture fixture;
  private long bytes;

  @BeforeAll
  static void start() throws Exception {
    vertx = Vertx.vertx();
    // Otherwise every file would be private through this ancestor.
    Files.setAttribute(directory, "unix:mode", 0755);
    fixture = new FileSyncFixture(vertx, directory);
  }

  @AfterAll
  static void stop() throws Exception {
    fixture.close();
    OriginFixture.await(vertx.close());
  }

  /// Creates a new source file and syncs it to the target.
  private void copyTo(String kind) throws Exception {
    bytes = kind.equals("s3") ? S3_FILE_BYTES : FILE_BYTES;
    fixture.fill(kind.hashCode(), bytes);
    syncAndAssertCached(kind);
  }

  private void syncAndAssertCached(String kind) throws Exception {
    fixture.sync(kind, IndexTrust.BOTH);
    assertThat(fixture.isEqual(kind)).isTrue();
    var again = fixture.sync(kind, IndexTrust.BOTH);
    assertThat(again.result().outcome()).isEqualTo(SyncOutcome.SAME);
    assertThat(again.result().targetIndexCached()).as("target index is cached").isTrue();
    assertThat(again.result().sourceIndexCached()).isTrue();
    assertThat(again.wireBytes()).isLessThan(bytes / 100);
  }

  @ParameterizedTest
  @ValueSource(strings = {"local", "sftp", "smb", "s3"})
  @DisplayName("B10: a small overwrite or insertion transfers less than 10% of the file")
  void smallEditsTransferLessThanTenPercent(String kind) throws Exception {
    copyTo(kind);

    FileSyncFixture.overwrite(
        fixture.sourceFile(), bytes / 3, FileSyncTest.random(bytes + kind.hashCode(), 4096));
    var edit = fixture.sync(kind, IndexTrust.BOTH);
    assertThat(fixture.isEqual(kind)).isTrue();
    assertSmall(edit);

    fixture.insert(bytes / 5, FileSyncTest.random(kind.hashCode(), 777));
    var shift = fixture.sync(kind, IndexTrust.BOTH);
    assertThat(fixture.isEqual(kind)).isTrue();
    assertSmall(shift);
  }

  /// Counts all traffic, including read-back and protocol overhead.
  private void assertSmall(FileSyncFixture.Measurement measurement) {
    var result = measurement.result();
    assertThat(result.outcome()).isEqualTo(SyncOutcome.PIECED);
    assertThat(result.targetIndexCached()).isTrue();
    assertThat(result.targetReadBytes()).isZero();
    assertThat(result.verifiedBytes()).isPositive();
    assertThat(result.sentBytes() + result.copiedBytes()).isEqualTo(result.sizeBytes());
    assertThat(result.sentBytes() + result.verifiedBytes() + result.indexBytes())
        .as("bytes at the target, of %d", result.sizeBytes())
        .isLessThan(bytes / 10);
    assertThat(measurement.wireBytes()).as("bytes on the wire").isLessThan(bytes / 10);
  }

  static List<String> corruptedKinds() {
    return LONG ? List.of("sftp", "s3") : List.of("s3");
  }

  @ParameterizedTest
  @MethodSource("corruptedKinds")
  @DisplayName("B10: silent corruption is found by reading the target, and healed")
  void silentCorruptionIsHealedWhenTargetIsRead(String kind) throws Exception {
    copyTo(kind);
    var copy = fixture.targetFile(kind);
    var time = Files.getLastModifiedTime(copy);
    FileSyncFixture.overwrite(copy, bytes / 2, new byte[] {1, 2, 3, 4});
    Files.setLastModifiedTime(copy, time);
    var healed = fixture.sync(kind, IndexTrust.SOURCE_ONLY);
    assertThat(fixture.isEqual(kind)).isTrue();
    assertThat(healed.result().outcome()).isEqualTo(SyncOutcome.PIECED);
    assertThat(healed.result().targetReadBytes()).isEqualTo(healed.result().sizeBytes());
    assertThat(healed.result().sentBytes()).isLessThan(bytes / 10);
    syncAndAssertCached(kind);
  }

  static List<String> modifiedKinds() {
    return LONG ? List.of("sftp", "smb") : List.of("sftp");
  }

  @ParameterizedTest
  @MethodSource("modifiedKinds")
  @DisplayName("B10: an externally modified target is indexed again and healed")
  void externallyModifiedTargetIsReindexed(String kind) throws Exception {
    copyTo(kind);
    FileSyncFixture.overwrite(fixture.targetFile(kind), bytes / 2, new byte[] {1, 2, 3, 4});
    var healed = fixture.sync(kind, IndexTrust.BOTH);
    assertThat(fixture.isEqual(kind)).isTrue();
    assertThat(healed.result().targetIndexCached()).isFalse();
    assertThat(healed.wireBytes()).isGreaterThan(bytes);
  }

  @ParameterizedTest
  @ValueSource(strings = {"local", FileSyncFixture.SFTP_WITHOUT_ACLS, "smb"})
  void copyAndRepairKeepPrivateFilesPrivate(String kind) throws Exception {
    var name = kind + "/key";
    var home = Files.createDirectory(fixture.root("source").resolve(kind));
    var source = Files.writeString(home.resolve("key"), "secret");
    var copy = fixture.root(kind).resolve(name);
    Files.setAttribute(home, "unix:mode", 0700);
    Files.setAttribute(source, "unix:mode", 0600);
    if (Files.getAttribute(source, "unix:uid").equals(0) && !kind.equals("smb")) {
      Files.setAttribute(source, "unix:uid", 1234);
    }

    fixture.copy("source", kind, name);
    assertThat(permissions(copy)).endsWith("------");
    assertThat(permissions(fixture.root(kind).resolve(kind))).isEqualTo("rwx------");
    assertThat(Files.getOwner(copy)).isEqualTo(Files.getOwner(source));

    Files.delete(copy);
    Files.setAttribute(Files.writeString(copy, "broken"), "unix:mode", 0640);
    fixture.repair(kind, name);
    assertThat(copy).hasContent("secret");
    assertThat(permissions(copy)).isEqualTo("rw-r-----");
    assertThat(permissions(fixture.root(kind).resolve(".kintsugi-quarantine")))
        .isEqualTo("rwx------");

    Files.delete(source);
    fixture.copy(kind, "source", name);
    assertThat(permissions(source)).isEqualTo(kind.equals("smb") ? "rw-------" : "rw-r-----");
  }

  @ParameterizedTest
  @CsvSource({"755, rw-------", "700, rw-r--r--"})
  void copyOutOfPrivateDirectoryStaysPrivate(String targetMode, String expected) throws Exception {
    var name = "home-" + targetMode;
    var home = Files.createDirectory(fixture.root("source").resolve(name));
    var target = Files.createDirectory(fixture.root("local").resolve(name));
    Files.setAttribute(home, "unix:mode", 0700);
    Files.setAttribute(target, "unix:mode", Integer.parseInt(targetMode, 8));
    Files.setAttribute(Files.writeString(home.resolve("diary"), "secret"), "unix:mode", 0644);

    fixture.copy("source", "local", name + "/diary");

    assertThat(permissions(target.resolve("diary"))).isEqualTo(expected);
  }

  @Test
  void copyOutOfPrivateRootStaysPrivate() throws Exception {
    var root = fixture.root("source");
    Files.setAttribute(Files.writeString(root.resolve("letter"), "secret"), "unix:mode", 0644);
    Files.setAttribute(root, "unix:mode", 0700);
    try {
      fixture.copy("source", "local", "letter");
    } finally {
      Files.setAttribute(root, "unix:mode", 0755);
    }

    assertThat(permissions(fixture.root("local").resolve("letter"))).isEqualTo("rw-------");
  }

  @Test
  void copyFromBelowAPrivateAncestorOfTheRootStaysPrivate() throws Exception {
    var root = fixture.root("source");
    Files.setAttribute(Files.createDirectory(root.resolve("notes")), "unix:mode", 0777);
    Files.setAttribute(Files.writeString(root.resolve("notes/a"), "secret"), "unix:mode", 0644);
    Files.setAttribute(root.resolve(".."), "unix:mode", 0700);
    try {
      fixture.copy("source", "sftp", "notes/a");
    } finally {
      Files.setAttribute(root.resolve(".."), "unix:mode", 0755);
    }
    assertThat(permissions(fixture.root("sftp").resolve("notes"))).isEqualTo("rwx------");
  }

  /// Returns `user::rwx` and the given rights of user 1234, the group, the mask and others.
  private static String acl(int named, int group, int mask, int others) {
    var acl = ByteBuffer.allocate(44).order(ByteOrder.LITTLE_ENDIAN).putInt(2);
    int[][] entries = {
      {1, 7, -1}, {2, named, 1234}, {4, group, -1}, {16, mask, -1}, {32, others, -1}
    };
    for (var entry : entries) {
      acl.putShort((short) entry[0]).putShort((short) entry[1]).putInt(entry[2]);
    }
    return Base64.getEncoder().encodeToString(acl.array());
  }

  private static void setAcl(Path path, String name, String acl) throws Exception {
    try (var driver = new LocalDriver(directory)) {
      var relative = directory.relativize(path).toString();
      var old = driver.readAttributes(relative);
      driver.writeAttributes(
          relative, new UserFileAttributes(old.mode(), old.uid(), old.gid(), Map.of(name, acl)));
    }
  }

  @ParameterizedTest
  @CsvSource({"6, 0, 6, 0", "0, 4, 4, 4"})
  void aclThatSftpHidesDoesNotBecomeRights(int named, int group, int mask, int others)
      throws Exception {
    var name = "hidden-acl-" + named;
    var file = Files.writeString(fixture.root("sftp").resolve(name), "secret");
    setAcl(file, UserFileAttributes.POSIX_ACL, acl(named, group, mask, others));

    fixture.copy("sftp", "local", name);
    fixture.upload("sftp", name, PathAttributes.NONE);

    assertThat(permissions(fixture.root("local").resolve(name))).endsWith("------");
    assertThat(permissions(file)).endsWith("------");
  }

  @Test
  void copyToSftpDoesNotActivateAnInheritedAcl() throws Exception {
    var target = Files.createDirectory(fixture.root("sftp").resolve("team"));
    setAcl(target, "system.posix_acl_default", acl(7, 5, 7, 0));
    var source = Files.createDirectory(fixture.root("source").resolve("team")).resolve("pay");
    Files.setAttribute(Files.writeString(source, "secret"), "unix:mode", 0660);

    fixture.copy("source", "sftp", "team/pay");

    assertThat(Files.getAttribute(target.resolve("pay"), "unix:mode")).isEqualTo(0100600);
  }

  @ParameterizedTest
  @ValueSource(strings = {"source", "smb"})
  void copyFromADirectoryWhoseAclExcludesAUserStaysPrivate(String from) throws Exception {
    var name = "excluding-" + from;
    var folder = Files.createDirectory(fixture.root(from).resolve(name));
    Files.setAttribute(Files.writeString(folder.resolve("a"), "secret"), "unix:mode", 0644);
    setAcl(folder, UserFileAttributes.POSIX_ACL, acl(0, 5, 5, 5));
    var target = Files.createDirectory(fixture.root("local").resolve(name));

    fixture.copy(from, "local", name + "/a");

    assertThat(permissions(target.resolve("a"))).isEqualTo("rw-------");
  }

  @Test
  void smbReplicaFollowsItsOriginalAndNotTheShare() throws Exception {
    var source = Files.writeString(fixture.root("source").resolve("memo"), "public");
    Files.setAttribute(source, "unix:mode", 0644);
    var replica = fixture.root("smb").resolve("memo");
    fixture.copy("source", "smb", "memo");
    assertThat(permissions(replica).substring(3)).isEqualTo("r--r--");

    Files.delete(replica);
    Files.setAttribute(Files.writeString(replica, "old"), "unix:mode", 0660);
    Files.setAttribute(Files.writeString(source, "now secret"), "unix:mode", 0600);
    fixture.update("smb", "memo");
    assertThat(permissions(replica)).endsWith("------");
  }

  @ParameterizedTest
  @ValueSource(strings = {"local", "sftp"})
  void overwrittenLinkAndCopiedKeyStayPrivate(String kind) throws Exception {
    var root = fixture.root(kind);
    Files.setAttribute(Files.writeString(root.resolve("original"), "secret"), "unix:mode", 0600);
    Files.createSymbolicLink(root.resolve("link"), Path.of("original"));
    var original = fixture.readAttributes(kind, "original").levels();

    fixture.upload(kind, "link", PathAttributes.NONE);
    fixture.upload(kind, "renamed", new PathAttributes(Map.of(), original));

    assertThat(permissions(root.resolve("link"))).isEqualTo("rw-------");
    assertThat(permissions(root.resolve("renamed"))).isEqualTo("rw-------");
  }

  @Test
  void repairKeepsObjectMetadata() throws Exception {
    Files.writeString(fixture.root("source").resolve("page"), "intact");
    fixture.copy("source", "s3", "page");
    // S3Proxy stores metadata in extended attributes.
    var object = Files.writeString(fixture.root("s3").resolve("page"), "broken");
    var author = "ada".getBytes(StandardCharsets.UTF_8);
    Files.setAttribute(object, "user:user.user-metadata.author", author);

    fixture.repair("s3", "page");

    assertThat(object).hasContent("intact");
    assertThat(Files.getAttribute(object, "user:user.user-metadata.author")).isEqualTo(author);
  }

  /// Samba adds an ACL with a full mask, so the group bits are replaced by what its entries grant.
  private static String permissions(Path path) throws Exception {
    var text = PosixFilePermissions.toString(Files.getPosixFilePermissions(path));
    try (var driver = new LocalDriver(directory)) {
      var attributes = driver.readAttributes(directory.relativize(path).toString());
      var acl = attributes.extended().get(UserFileAttributes.POSIX_ACL);
      if (acl == null) {
        return text;
      }
      var entries = ByteBuffer.wrap(Base64.getDecoder().decode(acl)).order(ByteOrder.LITTLE_ENDIAN);
      int granted = 0;
      // Entries are (tag, permissions, id). Tag 2 is a named user; 4 and 8 are groups.
      for (int at = 4; at < entries.limit(); at += 8) {
        int tag = entries.getShort(at);
        if (tag == 4
            || tag == 8
            || (tag == 2 && !Objects.equals(attributes.uid(), entries.getInt(at + 4)))) {
          granted |= entries.getShort(at + 2);
        }
      }
      var group = List.of("---", "--x", "-w-", "-wx", "r--", "r-x", "rw-", "rwx").get(granted);
      return text.substring(0, 3) + group + text.substring(6);
    }
  }
}
