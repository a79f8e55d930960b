package io.kintsugi.tool.recover;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.kintsugi.common.config.RootPasswords;
import io.kintsugi.common.filesystem.OwnerOnlyFiles;
import io.kintsugi.core.format.ClusterKey;
import io.kintsugi.core.format.KeyGenerations;
import io.kintsugi.core.format.OriginMarker;
import io.kintsugi.core.format.SealedKeyRing;
import io.kintsugi.tool.recover.VolumeIdAssignment.Claim;
import io.kintsugi.tool.recover.VolumeIdAssignment.Holding;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.FileTime;
import java.security.SecureRandom;
import java.time.Instant;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class VolumeLayoutTest {
  private final ClusterKey oldKey = ClusterKey.generate(new SecureRandom());
  private final ClusterKey newKey = ClusterKey.generate(new SecureRandom());
  private final SealedKeyRing first = SealedKeyRing.create(oldKey, new SecureRandom());
  private final KeyGenerations generations = Objects.requireNonNull(first.open(oldKey));
  private final SealedKeyRing pending = first.next(generations, List.of(oldKey, newKey));
  private final SealedKeyRing confirmed = pending.next(generations, List.of(newKey));

  private RootPasswords passwords = new RootPasswords(List.of("present"), 10);

  @TempDir private Path work;

  private VolumeLayout plan(String... volumes) {
    return VolumeLayout.plan(Stream.of(volumes).map(work::resolve).toList(), null, passwords);
  }

  private Path store(String volume) throws IOException {
    return Files.createDirectories(work.resolve(volume).resolve("kintsugi_store"));
  }

  private void mark(String volume, String storeId, String originId, SealedKeyRing ring)
      throws IOException {
    var marker = new OriginMarker(storeId, originId, "0".repeat(16), Instant.EPOCH, false, ring);
    var disk = Files.createDirectories(store(volume).resolve(originId));
    Files.write(disk.resolve(OriginMarker.FILE_NAME), marker.encode(generations.keys().getFirst()));
  }

  private void copyKey(String volume, String name, ClusterKey key) throws IOException {
    Files.writeString(store(volume).resolve(name), key.revealHex() + "\n");
  }

  @Test
  void volumesKeepTheirIdsInAnyOrderAndAnEmptyOneGetsTheLowestFreeId() throws IOException {
    mark("a", "store", "disk-1", first);
    mark("c", "store", "disk-3", first);

    assertThat(plan("new", "c", "a", "newer").originIds())
        .containsExactly("disk-2", "disk-3", "disk-1", "disk-4");
    assertThat(work.resolve("new")).doesNotExist();
  }

  @Test
  void returningVolumeGetsItsIdBackFromTheOneThatStoodInForIt() throws IOException {
    mark("a", "store", "disk-1", first);
    mark("b", "store", "disk-2", first);
    plan("a", "stand-in").createDirectories();

    var layout = plan("stand-in", "a", "b");
    layout.createDirectories();

    assertThat(layout.originIds()).containsExactly("disk-3", "disk-1", "disk-2");
    assertThat(store("stand-in").toFile().list()).containsExactly("disk-3");
  }

  @Test
  void diskThatHasLostItsMarkerKeepsItsIdAndRemovedIdsAreNotGivenAgain() {
    var claims =
        List.of(
            new Claim("disk-1", Holding.NOTHING),
            new Claim("disk-1", Holding.FILES),
            new Claim(null, Holding.NOTHING));

    assertThat(VolumeIdAssignment.decide(claims, Set.of("disk-2")))
        .containsExactly("disk-3", "disk-1", "disk-4");
  }

  @Test
  void twoVolumesOfOneOriginAreRefusedWithAdviceThatServerCanFollow() throws IOException {
    mark("a", "store", "disk-1", first);
    mark("b", "store", "disk-1", first);

    assertThatThrownBy(() -> plan("a", "b"))
        .hasMessageContainingAll("both hold origin disk-1", "Leave out", "kintsugi_store");
  }

  @Test
  void volumeWithTwoDisksIsRefused() throws IOException {
    mark("a", "store", "disk-1", first);
    mark("a", "store", "disk-2", first);

    assertThatThrownBy(() -> plan("a")).hasMessageContaining("both disk-1 and disk-2");
  }

  @Test
  void volumesOfTwoStoresAreRefused() throws IOException {
    mark("a", "one", "disk-1", first);
    mark("b", "another", "disk-2", first);

    assertThatThrownBy(() -> plan("a", "b")).hasMessageContaining("2 different stores");
  }

  @Test
  void returningVolumeDoesNotBringBackItsOutdatedDataDirectory() throws IOException {
    for (var volume : List.of("old", "current")) {
      Files.createFile(Files.createDirectory(store(volume).resolve("node")).resolve("node.lock"));
    }
    Files.setLastModifiedTime(store("old").resolve("node/node.lock"), FileTime.fromMillis(1_000));

    assertThat(plan("new", "old", "current").home().root()).hasFileName("current");
    assertThat(plan("current", "old").home().root()).hasFileName("current");
  }

  @Test
  void previousPasswordIsNeededOnlyWithoutACurrentDataDirectory() throws IOException {
    mark("b", "store", "disk-2", confirmed);
    var wrapped = new RootPasswords(List.of("previous"), 10).wrap(newKey);
    Files.writeString(store("b").resolve("cluster.key"), wrapped.encode());
    assertThatThrownBy(() -> plan("a", "b")).hasMessageContaining("MINIO_ROOT_PASSWORD_OLD");
    assertThat(work.resolve("a")).doesNotExist();

    Files.createDirectory(store("a").resolve("node"));
    copyKey("a", "node/cluster.key", oldKey);
    assertThatThrownBy(() -> plan("a", "b")).hasMessageContaining("MINIO_ROOT_PASSWORD_OLD");

    copyKey("a", "node/cluster.key", newKey);
    assertThat(plan("a", "b").copiedKey()).isNull();

    assertThatThrownBy(() -> plan("empty", "b")).hasMessageNotContaining("either");
    passwords = new RootPasswords(List.of("present", "mistyped"), 10);
    assertThatThrownBy(() -> plan("empty", "b"))
        .hasMessageContaining("MINIO_ROOT_PASSWORD_OLD does not open it either");

    passwords = new RootPasswords(List.of("present", "previous"), 10);
    assertThat(plan("empty", "b").copiedKey()).isEqualTo(newKey);
  }

  private VolumeLayout startWith(String password, String... volumes) {
    passwords = new RootPasswords(List.of(password), 10);
    var layout = plan(volumes);
    layout.createDirectories();
    layout.protectKeys(passwords);
    return layout;
  }

  private void createPlainDataDirectory() throws IOException {
    mark("a", "store", "disk-1", pending);
    Files.createDirectory(store("a").resolve("node"));
    copyKey("a", "node/cluster.key", oldKey);
    copyKey("a", "node/cluster.key.new", newKey);
  }

  @Test
  void passwordChangesWithAnyOtherVolumeButNotWithTheFirstAlone() throws IOException {
    createPlainDataDirectory();
    startWith("first", "a", "b", "c");
    assertThatThrownBy(() -> startWith("guess", "a", "empty"))
        .hasMessageContainingAll("MINIO_ROOT_PASSWORD_OLD", "KINTSUGI_CLUSTER_KEY_FILE");
    assertThat(work.resolve("empty")).doesNotExist();

    startWith("second", "c", "a");

    assertThatThrownBy(() -> startWith("first", "a")).hasMessageContaining("another root password");
    assertThat(startWith("second", "a").home().dataDirKeys(passwords).read())
        .containsExactly(oldKey, newKey);
  }

  @Test
  void diskWithTwoOfTheVolumesDoesNotGiveTheKey() throws IOException {
    createPlainDataDirectory();
    startWith("first", "a", "b");
    var otherDisk = Files.createTempDirectory(Path.of("/dev/shm"), "kintsugi-volume-");
    try {
      Files.createSymbolicLink(work.resolve("c"), otherDisk);
      startWith("first", "a", "b", "c");

      assertThatThrownBy(() -> startWith("guess", "a", "b")).hasMessageContaining("_OLD");
      assertThat(startWith("second", "a", "b", "c").home().dataDirKeys(passwords).read())
          .containsExactly(oldKey, newKey);
    } finally {
      OwnerOnlyFiles.deleteRecursively(otherDisk);
    }
  }

  @Test
  void singleVolumeTakesThePreviousPasswordOrTheSavedKey() throws IOException {
    createPlainDataDirectory();
    startWith("first", "a");
    assertThatThrownBy(() -> startWith("second", "a")).hasMessageContaining("_OLD");

    passwords = new RootPasswords(List.of("second", "first"), 10);
    plan("a").protectKeys(passwords);
    startWith("second", "a");

    passwords = new RootPasswords(List.of("third"), 10);
    passwords.addKnownKey(oldKey);
    VolumeLayout.plan(List.of(work.resolve("a")), oldKey, passwords).protectKeys(passwords);
    assertThat(startWith("third", "a").home().dataDirKeys(passwords).read())
        .containsExactly(oldKey);
  }

  @Test
  void outdatedDataDirectoryLosesItsPlainKeysUnlessTheyAreUnknown() throws IOException {
    mark("current", "store", "disk-1", confirmed);
    Files.createFile(Files.createDirectory(store("current").resolve("node")).resolve("node.lock"));
    copyKey("current", "node/cluster.key", newKey);
    var outdated = Files.createDirectory(store("old").resolve("node"));
    copyKey("old", "node/cluster.key", oldKey);
    copyKey("old", "node/cluster.key.new", newKey);
    copyKey("old", "node/cluster.key.other", ClusterKey.generate(new SecureRandom()));

    plan("old", "current").removeOutdatedKeys(null, passwords, System.err);

    assertThat(outdated.toFile().list()).containsExactly("cluster.key.other");
    assertThat(outdated.resolve("cluster.key.other")).content().startsWith("kw1:");
    assertThat(store("current").resolve("node/cluster.key")).exists();
  }

  @Test
  void recoveryGetsTheKeyOfTheNewestRingAtEveryStepOfARotation() throws IOException {
    mark("away", "store", "disk-1", first);
    copyKey("away", "cluster.key", oldKey);
    mark("b", "store", "disk-2", pending);
    copyKey("b", "cluster.key", oldKey);
    copyKey("b", "cluster.key.new", newKey);
    assertThat(plan("away", "b").copiedKey()).isEqualTo(oldKey);

    mark("b", "store", "disk-2", confirmed);
    assertThat(plan("away", "b").copiedKey()).isEqualTo(newKey);

    Files.delete(store("b").resolve("cluster.key.new"));
    assertThat(plan("away", "b").copiedKey()).isNull();
  }
}
