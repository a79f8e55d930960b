package io.kintsugi.federation.lookup;

import static org.assertj.core.api.Assertions.assertThat;

import io.kintsugi.contract.TreeContract.Source;
import io.kintsugi.contract.catalog.CatalogWriteIntentContract.Deed;
import io.kintsugi.contract.catalog.CatalogWriteIntentContract.Place;
import io.kintsugi.contract.origin.OriginFileReadContract.FileStamp;
import java.time.Instant;
import java.util.List;
import java.util.Set;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.DisplayName;
import org.junit.jupiter.api.Test;

/// Tests which replicas a pending write intent hides (B2).
class WriteIntentOverlayTest {
  private static final Instant MADE = Instant.parse("2026-05-01T12:00:00Z");
  private static final Instant EARLIER = MADE.minusSeconds(60);
  private static final Instant LATER = MADE.plusSeconds(60);

  private static FileStamp stamp(long size, Instant modified, @Nullable String tag) {
    return new FileStamp(size, modified, tag);
  }

  private static FileReplica copy(String origin, FileStamp stamp) {
    return new FileReplica(new Source(origin, "", 1), 0, "k", stamp, null);
  }

  private static Place seen(String origin, @Nullable FileStamp stamp, boolean target) {
    return new Place(origin, "k", true, stamp, target);
  }

  private static Place silent(String origin, @Nullable FileStamp known) {
    return new Place(origin, "k", false, known, false);
  }

  private static Deed deed(String kind, boolean open, Place... places) {
    return new Deed(
        "0".repeat(32), "t", "k", kind, null, 3, MADE, open, List.of(places), List.of(), null);
  }

  private static List<String> shown(Deed deed, FileReplica... copies) {
    return WriteIntentOverlay.of(deed, List.of(copies), Set.of()).shown().stream()
        .map(copy -> copy.source().originId())
        .toList();
  }

  @Test
  @DisplayName("a tombstone hides the replica on a recovered origin")
  void aDeletedKeyDoesNotComeBack() {
    var deed = deed(Deed.DELETED, false, silent("b", null));
    assertThat(shown(deed, copy("b", stamp(3, EARLIER, "x")))).isEmpty();
  }

  @Test
  @DisplayName("a file written after the delete is visible")
  void whatWasWrittenLaterIsShown() {
    var deed = deed(Deed.DELETED, false, silent("b", stamp(3, EARLIER, "x")));
    assertThat(shown(deed, copy("b", stamp(3, LATER, "y")))).containsExactly("b");
    assertThat(shown(deed, copy("c", stamp(3, EARLIER, "x"))))
        .as("an origin that the intent no longer covers")
        .containsExactly("c");
  }

  @Test
  @DisplayName("on an observed origin only the recorded file is hidden")
  void whatWasSeenIsCoveredByItsStampAlone() {
    var deed = deed(Deed.DELETED, false, seen("a", stamp(3, EARLIER, "x"), false));
    assertThat(shown(deed, copy("a", stamp(3, EARLIER, "x")))).isEmpty();
    assertThat(shown(deed, copy("a", stamp(3, EARLIER, "y")))).as("only permissions changed").isEmpty();
    assertThat(shown(deed, copy("a", stamp(4, EARLIER, "x")))).containsExactly("a");
    assertThat(shown(deed, copy("a", stamp(3, EARLIER.minusSeconds(9), "x"))))
        .as("an unrecognized file is kept")
        .containsExactly("a");
  }

  @Test
  @DisplayName("a file without a modification time stays visible")
  void withoutATimeNothingIsTakenForOld() {
    var deed = deed(Deed.DELETED, false, silent("b", null));
    assertThat(shown(deed, copy("b", stamp(3, Instant.EPOCH, null)))).containsExactly("b");
  }

  @Test
  void silentOriginsOfADeletedKeyAreExcusedAndOthersAreNot() {
    var deed = deed(Deed.DELETED, false, silent("b", null));
    var covering = WriteIntentOverlay.of(deed, List.of(), Set.of("b", "c"));
    assertThat(covering.excused()).containsExactly("b");
  }

  @Test
  @DisplayName(
      "an interrupted write exposes either the old or the new content")
  void aBrokenWriteShowsOldOrNewAndNeverBoth() {
    var old = stamp(2, EARLIER, "old");
    var fresh = stamp(3, EARLIER.plusSeconds(1), "new");
    var deed = deed(Deed.WRITTEN, true, seen("a", old, true), seen("b", old, true));
    assertThat(shown(deed, copy("a", old), copy("b", old))).containsExactly("a", "b");
    assertThat(shown(deed, copy("a", old), copy("b", fresh))).containsExactly("b");
    assertThat(shown(deed, copy("a", fresh), copy("b", fresh))).containsExactly("a", "b");
    assertThat(WriteIntentOverlay.of(deed, List.of(copy("a", old)), Set.of("b")).inDoubt())
        .as("b may have the new one")
        .isTrue();
    assertThat(WriteIntentOverlay.of(deed, List.of(copy("a", fresh)), Set.of("b")).inDoubt())
        .isFalse();
  }

  @Test
  @DisplayName("an unpublished write leaves the previous tombstone in effect")
  void whatWasDoneBeforeHoldsAgain() {
    var deed =
        new Deed(
            "0".repeat(32),
            "t",
            "k",
            Deed.WRITTEN,
            null,
            3,
            LATER,
            true,
            List.of(seen("a", null, true), silent("b", null)),
            List.of(silent("b", null)),
            MADE);
    assertThat(shown(deed, copy("b", stamp(3, EARLIER, "x")))).isEmpty();
    assertThat(shown(deed, copy("b", stamp(3, MADE.plusSeconds(1), "x"))))
        .as("written between the two")
        .containsExactly("b");
  }
}
