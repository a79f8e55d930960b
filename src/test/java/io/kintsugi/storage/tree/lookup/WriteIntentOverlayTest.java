package io.kintsugi.storage.tree.lookup;

import static org.assertj.core.api.Assertions.assertThat;

import io.kintsugi.contract.origin.OriginFileReadContract.Fingerprint;
import io.kintsugi.contract.tree.CatalogWriteIntentContract.IntentKind;
import io.kintsugi.contract.tree.CatalogWriteIntentContract.PendingReplica;
import io.kintsugi.contract.tree.CatalogWriteIntentContract.WriteIntent;
import io.kintsugi.contract.tree.TreeContract.Source;
import java.time.Instant;
import java.util.List;
import java.util.Set;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.DisplayName;
import org.junit.jupiter.api.Test;

/// Tests which replicas a pending write intent hides (B2).
class WriteIntentOverlayTest {
  private static final Instant CREATED_AT = Instant.parse("2026-05-01T12:00:00Z");
  private static final Instant EARLIER = CREATED_AT.minusSeconds(60);
  private static final Instant LATER = CREATED_AT.plusSeconds(60);

  private static Fingerprint fingerprint(long size, Instant modified, @Nullable String tag) {
    return new Fingerprint(size, modified, tag);
  }

  private static FileReplica copy(String origin, Fingerprint fingerprint) {
    return new FileReplica(new Source(origin, "", 1), 0, "k", fingerprint, null);
  }

  private static PendingReplica observed(
      String origin, @Nullable Fingerprint fingerprint, boolean target) {
    return new PendingReplica(origin, "k", true, fingerprint, target);
  }

  private static PendingReplica unreachable(String origin, @Nullable Fingerprint known) {
    return new PendingReplica(origin, "k", false, known, false);
  }

  private static WriteIntent intent(IntentKind kind, boolean open, PendingReplica... locations) {
    return new WriteIntent(
        "0".repeat(32),
        "t",
        "k",
        kind,
        null,
        3,
        CREATED_AT,
        open,
        List.of(locations),
        List.of(),
        null);
  }

  private static List<String> visibleOrigins(WriteIntent intent, FileReplica... copies) {
    return WriteIntentOverlay.of(intent, List.of(copies), Set.of()).visible().stream()
        .map(copy -> copy.source().originId())
        .toList();
  }

  @Test
  @DisplayName("a tombstone hides the replica on a recovered origin")
  void tombstoneHidesOldReplica() {
    var intent = intent(IntentKind.DELETED, false, unreachable("b", null));
    assertThat(visibleOrigins(intent, copy("b", fingerprint(3, EARLIER, "x")))).isEmpty();
  }

  @Test
  @DisplayName("a file written after the delete is visible")
  void newerFileIsVisible() {
    var intent = intent(IntentKind.DELETED, false, unreachable("b", fingerprint(3, EARLIER, "x")));
    assertThat(visibleOrigins(intent, copy("b", fingerprint(3, LATER, "y")))).containsExactly("b");
    assertThat(visibleOrigins(intent, copy("c", fingerprint(3, EARLIER, "x"))))
        .as("an origin that the intent no longer covers")
        .containsExactly("c");
  }

  @Test
  @DisplayName("on an observed origin only the recorded file is hidden")
  void observedLocationHidesOnlyRecordedFile() {
    var intent =
        intent(IntentKind.DELETED, false, observed("a", fingerprint(3, EARLIER, "x"), false));
    assertThat(visibleOrigins(intent, copy("a", fingerprint(3, EARLIER, "x")))).isEmpty();
    assertThat(visibleOrigins(intent, copy("a", fingerprint(3, EARLIER, "y"))))
        .as("only permissions changed")
        .isEmpty();
    assertThat(visibleOrigins(intent, copy("a", fingerprint(4, EARLIER, "x"))))
        .containsExactly("a");
    assertThat(visibleOrigins(intent, copy("a", fingerprint(3, EARLIER.minusSeconds(9), "x"))))
        .as("an unrecognized file is kept")
        .containsExactly("a");
  }

  @Test
  @DisplayName("a file without a modification time stays visible")
  void fileWithoutTimestampStaysVisible() {
    var intent = intent(IntentKind.DELETED, false, unreachable("b", null));
    assertThat(visibleOrigins(intent, copy("b", fingerprint(3, Instant.EPOCH, null))))
        .containsExactly("b");
  }

  @Test
  void onlyCoveredOriginsCountAsStale() {
    var intent = intent(IntentKind.DELETED, false, unreachable("b", null));
    var overlay = WriteIntentOverlay.of(intent, List.of(), Set.of("b", "c"));
    assertThat(overlay.staleOrigins()).containsExactly("b");
  }

  @Test
  @DisplayName("an interrupted write exposes either the old or the new content")
  void interruptedWriteExposesOldOrNewContent() {
    var old = fingerprint(2, EARLIER, "old");
    var fresh = fingerprint(3, EARLIER.plusSeconds(1), "new");
    var intent =
        intent(IntentKind.WRITTEN, true, observed("a", old, true), observed("b", old, true));
    assertThat(visibleOrigins(intent, copy("a", old), copy("b", old))).containsExactly("a", "b");
    assertThat(visibleOrigins(intent, copy("a", old), copy("b", fresh))).containsExactly("b");
    assertThat(visibleOrigins(intent, copy("a", fresh), copy("b", fresh)))
        .containsExactly("a", "b");
    assertThat(WriteIntentOverlay.of(intent, List.of(copy("a", old)), Set.of("b")).inDoubt())
        .as("b may have the new one")
        .isTrue();
    assertThat(WriteIntentOverlay.of(intent, List.of(copy("a", fresh)), Set.of("b")).inDoubt())
        .isFalse();
  }

  @Test
  @DisplayName("an unpublished write leaves the previous tombstone in effect")
  void previousIntentAppliesUntilWriteIsPublished() {
    var intent =
        new WriteIntent(
            "0".repeat(32),
            "t",
            "k",
            IntentKind.WRITTEN,
            null,
            3,
            LATER,
            true,
            List.of(observed("a", null, true), unreachable("b", null)),
            List.of(unreachable("b", null)),
            CREATED_AT);
    assertThat(visibleOrigins(intent, copy("b", fingerprint(3, EARLIER, "x")))).isEmpty();
    assertThat(visibleOrigins(intent, copy("b", fingerprint(3, CREATED_AT.plusSeconds(1), "x"))))
        .as("written between the two")
        .containsExactly("b");
  }
}
