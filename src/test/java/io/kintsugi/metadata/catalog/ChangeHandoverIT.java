package io.kintsugi.metadata.catalog;

import static io.kintsugi.contract.catalog.CatalogAttributeContract.UPDATE_VERSION_ATTRIBUTES;
import static io.kintsugi.contract.catalog.CatalogContract.DELETE_OBJECTS;
import static io.kintsugi.contract.catalog.CatalogJournalContract.READ_CHANGES;
import static io.kintsugi.contract.catalog.CatalogJournalContract.SET_FENCE;
import static io.kintsugi.contract.catalog.CatalogMultipartContract.COMMIT_PART;
import static io.kintsugi.contract.catalog.CatalogMultipartContract.COMPLETE_UPLOAD;
import static io.kintsugi.contract.catalog.CatalogMultipartContract.CREATE_UPLOAD;
import static io.kintsugi.contract.model.object.WritePrecondition.NONE;
import static org.assertj.core.api.Assertions.assertThat;

import io.kintsugi.contract.catalog.CatalogAttributeContract.UpdateVersionAttributes;
import io.kintsugi.contract.catalog.CatalogContract.DeleteKey;
import io.kintsugi.contract.catalog.CatalogContract.DeleteObjects;
import io.kintsugi.contract.catalog.CatalogJournalContract.Change;
import io.kintsugi.contract.catalog.CatalogJournalContract.ReadChanges;
import io.kintsugi.contract.catalog.CatalogJournalContract.SetFence;
import io.kintsugi.contract.catalog.CatalogMultipartContract.CommitPart;
import io.kintsugi.contract.catalog.CatalogMultipartContract.CompleteUpload;
import io.kintsugi.contract.catalog.CatalogMultipartContract.CreateUpload;
import io.kintsugi.contract.catalog.CatalogMultipartContract.PartRef;
import io.kintsugi.contract.catalog.FenceCode;
import io.kintsugi.contract.metadata.JournalContract;
import io.kintsugi.contract.metadata.JournalContract.JournalSynced;
import io.kintsugi.contract.metadata.JournalContract.SyncJournal;
import io.kintsugi.contract.model.shard.ErasureLayout;
import io.vertx.core.Future;
import io.vertx.core.json.JsonObject;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/// Tests when the catalog passes a committed change to the journal, and when it must be read.
class ChangeHandoverIT {
  private static final String BUCKET = "photos";
  private static final String MD5 = "ab".repeat(16);

  private final CatalogFixture catalog = new CatalogFixture(new JsonObject().put("journal", true));
  private final List<SyncJournal> syncs = new CopyOnWriteArrayList<>();
  private String session = "";
  private long readSeq;

  @BeforeEach
  void setUp() {
    catalog.bus.handle(
        JournalContract.SYNC,
        request -> {
          syncs.add(request);
          return Future.succeededFuture(new JournalSynced(0));
        });
    catalog.call(SET_FENCE, new SetFence(FenceCode.READY, null, null));
    catalog.createBucket(BUCKET);
    session = catalog.openSession();
    catalog.put(session, BUCKET, "a");
    catalog.put(session, BUCKET, "b");
    readSeq = readAfter(0).getLast().seq();
    syncs.clear();
  }

  @AfterEach
  void tearDown() {
    catalog.close();
  }

  @Test
  void handedChangesEqualThoseInTheLog() {
    catalog.call(
        UPDATE_VERSION_ATTRIBUTES,
        new UpdateVersionAttributes(BUCKET, "a", null, List.of(), Map.of("tag:ä", "\"b"), false));
    delete("a");
    var id =
        catalog
            .call(CREATE_UPLOAD, new CreateUpload(BUCKET, "b", CatalogFixture.info(0, "")))
            .uploadId();
    var segments = List.of(catalog.segment(session, 0, 0, 100, new ErasureLayout(2, 1)));
    catalog.call(
        COMMIT_PART, new CommitPart(session, BUCKET, "b", id, 1, 100, MD5, segments, null));
    var parts = List.of(new PartRef(1, MD5));
    catalog.call(
        COMPLETE_UPLOAD, new CompleteUpload(BUCKET, "b", id, parts, NONE, null, null, null, null));

    assertThat(syncs)
        .extracting(SyncJournal::committed)
        .hasSize(5)
        .containsExactlyElementsOf(readAfter(readSeq));
  }

  @Test
  void changeAfterAnUnreadOneMustBeRead() {
    catalog.put(session, BUCKET, "c");
    delete("a");

    assertThat(syncs).containsExactly(new SyncJournal());
  }

  /// The key may be absent because of a change that is not journaled yet.
  @Test
  void deleteOfNothingOrOfSeveralKeysWaitsForTheWholeLog() {
    delete("absent");
    delete("a", "b");

    assertThat(syncs).containsExactly(new SyncJournal(), new SyncJournal());
  }

  @Test
  void changeAfterAReplacedOneLeavesTheRollbackToBeDetected() {
    catalog.sql("UPDATE change SET at = now() WHERE seq = " + readSeq);
    delete("a");

    assertThat(syncs).containsExactly(new SyncJournal());
    var failure = catalog.expectFailure(READ_CHANGES, new ReadChanges(readSeq, 10, 10_000));
    assertThat(failure.detail("what")).isEqualTo("catalog-behind");
  }

  @Test
  void replacementOfAHandedChangeIsDetected() {
    delete("a");
    catalog.sql("UPDATE change SET at = now() WHERE seq = " + (readSeq + 1));

    var failure = catalog.expectFailure(READ_CHANGES, new ReadChanges(readSeq + 1, 10, 10_000));
    assertThat(failure.detail("what")).isEqualTo("catalog-behind");
  }

  private List<Change> readAfter(long seq) {
    return catalog.call(READ_CHANGES, new ReadChanges(seq, 100, 1 << 20)).changes();
  }

  private void delete(String... keys) {
    var request = Stream.of(keys).map(key -> new DeleteKey(key, null, NONE)).toList();
    catalog.call(DELETE_OBJECTS, new DeleteObjects(BUCKET, request));
  }
}
