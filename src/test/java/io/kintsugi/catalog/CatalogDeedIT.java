package io.kintsugi.catalog;

import static org.assertj.core.api.Assertions.assertThat;

import io.kintsugi.contract.TreeContract.PutTree;
import io.kintsugi.contract.TreeContract.Source;
import io.kintsugi.contract.catalog.CatalogTreeContract;
import io.kintsugi.contract.catalog.CatalogTreeContract.DropTree;
import io.kintsugi.contract.catalog.CatalogTreeContract.FileName;
import io.kintsugi.contract.catalog.CatalogTreeContract.FindFileRecords;
import io.kintsugi.contract.catalog.CatalogTreeContract.LoadTrees;
import io.kintsugi.contract.catalog.CatalogTreeContract.SaveFileRecord;
import io.kintsugi.contract.catalog.CatalogWriteIntentContract;
import io.kintsugi.contract.catalog.CatalogWriteIntentContract.ClaimDeeds;
import io.kintsugi.contract.catalog.CatalogWriteIntentContract.Deed;
import io.kintsugi.contract.catalog.CatalogWriteIntentContract.FindDeeds;
import io.kintsugi.contract.catalog.CatalogWriteIntentContract.ListDeeds;
import io.kintsugi.contract.catalog.CatalogWriteIntentContract.OpenDeed;
import io.kintsugi.contract.catalog.CatalogWriteIntentContract.Place;
import io.kintsugi.contract.catalog.CatalogWriteIntentContract.ReleaseDeeds;
import io.kintsugi.contract.catalog.CatalogWriteIntentContract.SettleDeed;
import io.kintsugi.contract.catalog.CatalogWriteIntentContract.UndoDeed;
import io.kintsugi.contract.origin.OriginFileReadContract.FileStamp;
import io.kintsugi.core.FailureCode;
import java.time.Instant;
import java.util.List;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.DisplayName;
import org.junit.jupiter.api.Test;

/// Tests the storage of write intents for federated buckets (B2).
class CatalogDeedIT {
  private static final String ONE = "1".repeat(64);
  private static final Instant AT = Instant.parse("2026-01-02T03:04:05.123456789Z");
  private static final FileStamp OLD = new FileStamp(5, AT, "t-1");

  private final House house = new House();

  @BeforeEach
  void mount() {
    var sources = List.of(new Source("nas", "a", 1), new Source("box", "", 2));
    var tree =
        house.ask(
            CatalogTreeContract.SAVE_TREE, new PutTree("b-1", sources, "priority", null, true, 2));
    assertThat(tree.writes()).isTrue();
    assertThat(tree.replicationFactor()).isEqualTo(2);
  }

  @AfterEach
  void close() {
    house.close();
  }

  private static Place silent(@Nullable FileStamp stamp) {
    return new Place("box", "k", false, stamp, false);
  }

  private static Place seen(boolean target) {
    return new Place("nas", "a/k", true, OLD, target);
  }

  private static String id(int n) {
    return Integer.toString(n).repeat(32);
  }

  private Deed open(int n, String kind, boolean open, Place... places) {
    return house.ask(CatalogWriteIntentContract.OPEN_DEED, wish(n, kind, open, places));
  }

  private static OpenDeed wish(int n, String kind, boolean open, Place... places) {
    return new OpenDeed(id(n), "b-1", "k", kind, ONE, 7, open, List.of(places), "node-1", "now");
  }

  private void keep(Deed deed, Place... left) {
    house.ask(
        CatalogWriteIntentContract.KEEP_DEED,
        new SettleDeed(deed.id(), "b-1", "k", List.of(left), List.of(), 0));
  }

  private List<Deed> found() {
    return house
        .ask(CatalogWriteIntentContract.FIND_DEEDS, new FindDeeds("b-1", List.of("k", "l")))
        .deeds();
  }

  private List<Deed> claim(String... origins) {
    return house
        .ask(CatalogWriteIntentContract.CLAIM_DEEDS, new ClaimDeeds(List.of(origins), 10))
        .deeds();
  }

  @Test
  @DisplayName(
      "A delete intent and its fingerprints persist until every origin has applied it")
  void aDeletionStaysUntilEveryOriginHasIt() {
    house.ask(CatalogTreeContract.SAVE_FILE_RECORD, new SaveFileRecord("box", "k", OLD, ONE));
    var deed = open(1, Deed.DELETED, false, seen(false), silent(null));
    assertThat(deed.places()).contains(silent(OLD));
    assertThat(open(1, Deed.DELETED, false, seen(false), silent(null)))
        .as("retry")
        .isEqualTo(deed);
    keep(deed, silent(OLD));
    assertThat(found()).singleElement().extracting(Deed::places).isEqualTo(List.of(silent(OLD)));
    assertThat(
            house
                .ask(CatalogWriteIntentContract.LIST_DEEDS, new ListDeeds("b-1", null, 10))
                .deeds())
        .hasSize(1);
    assertThat(withDeeds()).containsExactly("b-1");
    assertThat(claim("nas")).as("no replica is pending on nas").isEmpty();
    assertThat(claim("box")).hasSize(1);
    assertThat(claim("box")).as("already claimed").isEmpty();
    house.ask(
        CatalogWriteIntentContract.SETTLE_DEED,
        new SettleDeed(deed.id(), "b-1", "k", List.of(), List.of(), 0));
    assertThat(found()).isEmpty();
    assertThat(withDeeds()).isEmpty();
  }

  private List<String> withDeeds() {
    return house.ask(CatalogTreeContract.LOAD_TREES, new LoadTrees()).withDeeds();
  }

  @Test
  @DisplayName("Intents left open by a node's earlier process can be claimed immediately")
  void whatAnEarlierLifeLeftIsHandedOut() {
    open(1, Deed.WRITTEN, true, seen(true));
    house.ask(CatalogWriteIntentContract.RELEASE_DEEDS, new ReleaseDeeds("node-1", "now"));
    house.ask(CatalogWriteIntentContract.RELEASE_DEEDS, new ReleaseDeeds("node-2", "later"));
    assertThat(claim("nas")).as("still in progress").isEmpty();
    house.ask(CatalogWriteIntentContract.RELEASE_DEEDS, new ReleaseDeeds("node-1", "later"));
    assertThat(claim("nas")).singleElement().extracting(Deed::open).isEqualTo(true);
  }

  @Test
  @DisplayName(
      "A write updates the checksum even if size and modification time are unchanged")
  void whatIsWrittenIsKnown() {
    var file = new FileName("nas", "a/k");
    house.ask(
        CatalogTreeContract.SAVE_FILE_RECORD,
        new SaveFileRecord("nas", "a/k", OLD, "2".repeat(64)));
    var deed = open(1, Deed.WRITTEN, true, seen(true));
    assertThat(
            house
                .ask(CatalogTreeContract.FIND_FILE_RECORDS, new FindFileRecords(List.of(file)))
                .records())
        .as("the content is unknown during the write")
        .isEmpty();
    house.ask(
        CatalogWriteIntentContract.SETTLE_DEED,
        new SettleDeed(
            deed.id(),
            "b-1",
            "k",
            List.of(),
            List.of(new SaveFileRecord("nas", "a/k", OLD, ONE)),
            0));
    assertThat(
            house
                .ask(CatalogTreeContract.FIND_FILE_RECORDS, new FindFileRecords(List.of(file)))
                .records())
        .singleElement()
        .satisfies(record -> {
          assertThat(record.sha256()).isEqualTo(ONE);
          assertThat(record.rotSha256()).isNull();
        });
  }

  @Test
  @DisplayName(
      "A concurrent write is rejected, and an undo restores the previous intent")
  void aWritingThatCameToNothingLeavesWhatWasNoted() {
    var deleted = open(1, Deed.DELETED, false, silent(null));
    keep(deleted, silent(null));
    var writing = open(2, Deed.WRITTEN, true, seen(true), silent(null));
    assertThat(writing.before()).containsExactly(silent(null));
    assertThat(writing.beforeMade()).isEqualTo(deleted.made());
    assertThat(
            house
                .refusal(
                    CatalogWriteIntentContract.OPEN_DEED, wish(3, Deed.WRITTEN, true, seen(true)))
                .code())
        .isEqualTo(FailureCode.CONFLICT);
    house.ask(CatalogWriteIntentContract.UNDO_DEED, new UndoDeed(writing.id(), "b-1", "k"));
    assertThat(found())
        .singleElement()
        .satisfies(deed -> {
          assertThat(deed.id()).isEqualTo(deleted.id());
          assertThat(deed.kind()).isEqualTo(Deed.DELETED);
          assertThat(deed.made()).isEqualTo(deleted.made());
          assertThat(deed.open()).isFalse();
        });
  }

  @Test
  void aTreeThatIsForgottenForgetsThem() {
    keep(open(1, Deed.DELETED, false, silent(null)), silent(null));
    house.ask(CatalogTreeContract.DROP_TREE, new DropTree("b-1"));
    assertThat(found()).isEmpty();
    assertThat(
            house
                .refusal(
                    CatalogWriteIntentContract.OPEN_DEED,
                    wish(3, Deed.DELETED, false, silent(null)))
                .code())
        .isEqualTo(FailureCode.NOT_FOUND);
  }
}
