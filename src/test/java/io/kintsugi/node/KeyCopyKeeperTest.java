package io.kintsugi.node;

import static org.assertj.core.api.Assertions.assertThat;

import io.kintsugi.common.config.RootPasswords;
import io.kintsugi.core.format.ClusterKey;
import io.kintsugi.core.format.KeyGenerations;
import io.kintsugi.core.format.KeyRing;
import io.kintsugi.core.format.SealedKeyRing;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.SecureRandom;
import java.util.List;
import java.util.Objects;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class KeyCopyKeeperTest {
  private final ClusterKey oldKey = ClusterKey.generate(new SecureRandom());
  private final ClusterKey newKey = ClusterKey.generate(new SecureRandom());
  private final SealedKeyRing first = SealedKeyRing.create(oldKey, new SecureRandom());
  private final KeyGenerations generations = Objects.requireNonNull(first.open(oldKey));
  private final SealedKeyRing pending = first.next(generations, List.of(oldKey, newKey));
  private final SealedKeyRing confirmed = pending.next(generations, List.of(newKey));
  private final KeyRing keys = KeyRing.of(oldKey);

  @TempDir private Path work;

  @Test
  void copyHasTheNewKeyBeforeTheConfirmationAndOnlyThatAfterIt() {
    var copy = copyIn(work, "password");
    var keeper = new KeyCopyKeeper(List.of(copy), keys);
    keys.addClusterKey(newKey);

    keys.offer(pending, true);
    keeper.renew();
    assertThat(copy.read()).containsExactly(oldKey, newKey);

    keys.offer(confirmed, true);
    keeper.renew();
    assertThat(work.toFile().list()).containsExactly("cluster.key");
    assertThat(copy.read()).containsExactly(newKey);
  }

  private static ClusterKeyCopy copyIn(Path directory, String... passwords) {
    return new ClusterKeyCopy(directory, new RootPasswords(List.of(passwords), 10));
  }

  @Test
  void plainCopiesOfAnEarlierReleaseAreWrappedAndOverwritten() throws IOException {
    Files.writeString(work.resolve("cluster.key"), oldKey.revealHex() + "\n");
    Files.writeString(work.resolve("cluster.key.new.draft"), oldKey.revealHex());
    Files.writeString(work.resolve("cluster.key.other"), newKey.revealHex());
    keys.offer(first, true);

    try (var oldBlocks = Files.newInputStream(work.resolve("cluster.key"))) {
      new KeyCopyKeeper(List.of(copyIn(work, "password")), keys).renew();
      assertThat(oldBlocks.readAllBytes()).containsOnly(0);
    }

    assertThat(copyIn(work).read()).isEmpty();
    assertThat(copyIn(work, "wrong").read()).isEmpty();
    assertThat(copyIn(work, "password").read()).containsExactly(oldKey, newKey);
  }

  @Test
  void changedPasswordRewrapsTheCopiesWithoutThePreviousOne() {
    keys.addClusterKey(newKey);
    keys.offer(pending, true);
    new KeyCopyKeeper(List.of(copyIn(work, "previous")), keys).renew();

    new KeyCopyKeeper(List.of(copyIn(work, "present")), keys).renew();

    assertThat(copyIn(work, "previous").read()).isEmpty();
    assertThat(copyIn(work, "present").read()).containsExactly(oldKey, newKey);
  }

  @Test
  void copyOfAnotherStoreWithAnotherPasswordIsKept() throws IOException {
    var foreign = new RootPasswords(List.of("theirs"), 10).wrap(newKey);
    Files.writeString(work.resolve("cluster.key"), foreign.encode());
    keys.offer(first, true);

    new KeyCopyKeeper(List.of(copyIn(work, "ours")), keys).renew();

    assertThat(copyIn(work, "ours").read()).containsExactly(oldKey);
    assertThat(copyIn(work, "theirs").read()).containsExactly(newKey);
  }

  @Test
  void missingVolumeIsNotCreatedAndGetsItsCopyWhenItReturns() throws IOException {
    var away = copyIn(work.resolve("away"), "password");
    var present = copyIn(work, "password");
    var keeper = new KeyCopyKeeper(List.of(away, present), keys);
    keys.offer(first, true);

    keeper.renew();
    assertThat(away.directory()).doesNotExist();
    assertThat(present.read()).containsExactly(oldKey);

    Files.createDirectory(away.directory());
    keeper.renewIfInDoubt();
    assertThat(away.read()).containsExactly(oldKey);
  }

  @Test
  void keyThatTheStoreNeverHadIsKept() throws IOException {
    var copy = copyIn(work, "password");
    Files.writeString(work.resolve("cluster.key"), newKey.revealHex());
    keys.offer(first, true);

    new KeyCopyKeeper(List.of(copy), keys).renew();

    assertThat(copy.read()).containsExactly(oldKey, newKey);
  }

  @Test
  void dataDirectoryThatMissedARotationGetsTheNewKeyFromTheVolumes() throws IOException {
    Files.writeString(work.resolve("cluster.key"), newKey.revealHex());
    keys.offer(first, true);

    new KeyCopyKeeper(List.of(copyIn(work, "password")), keys)
        .catchUp(() -> List.of(confirmed, first));

    assertThat(keys.sealed()).isEqualTo(confirmed);
    assertThat(keys.findClusterKey(oldKey.keyId())).isNull();
  }
}
