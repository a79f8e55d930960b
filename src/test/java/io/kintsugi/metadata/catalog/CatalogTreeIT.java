package io.kintsugi.metadata.catalog;

import static org.assertj.core.api.Assertions.assertThat;

import io.kintsugi.contract.catalog.CatalogContract;
import io.kintsugi.contract.catalog.CatalogContract.CreateBucket;
import io.kintsugi.contract.origin.BlockChecksums;
import io.kintsugi.contract.origin.CatalogRegistryContract;
import io.kintsugi.contract.origin.CatalogRegistryContract.DropOrigin;
import io.kintsugi.contract.origin.OriginFileReadContract.Fingerprint;
import io.kintsugi.contract.risk.AcceptedRisks;
import io.kintsugi.contract.tree.CatalogDirectoryTimeContract;
import io.kintsugi.contract.tree.CatalogDirectoryTimeContract.DirectoryHistory;
import io.kintsugi.contract.tree.CatalogDirectoryTimeContract.GetDirectoryHistory;
import io.kintsugi.contract.tree.CatalogDirectoryTimeContract.SaveSeenDirectories;
import io.kintsugi.contract.tree.CatalogDirectoryTimeContract.SeenDirectory;
import io.kintsugi.contract.tree.CatalogTreeContract;
import io.kintsugi.contract.tree.CatalogTreeContract.DropTree;
import io.kintsugi.contract.tree.CatalogTreeContract.FileName;
import io.kintsugi.contract.tree.CatalogTreeContract.FileRoot;
import io.kintsugi.contract.tree.CatalogTreeContract.FindFileRecords;
import io.kintsugi.contract.tree.CatalogTreeContract.GetBlockChecksums;
import io.kintsugi.contract.tree.CatalogTreeContract.GetFileRoot;
import io.kintsugi.contract.tree.CatalogTreeContract.LoadTrees;
import io.kintsugi.contract.tree.CatalogTreeContract.Mismatch;
import io.kintsugi.contract.tree.CatalogTreeContract.SaveFileRecord;
import io.kintsugi.contract.tree.CatalogTreeVerificationContract;
import io.kintsugi.contract.tree.CatalogTreeVerificationContract.JournalFileRecords;
import io.kintsugi.contract.tree.CatalogTreeVerificationContract.ListCorruptFiles;
import io.kintsugi.contract.tree.CatalogTreeVerificationContract.LoadVerifications;
import io.kintsugi.contract.tree.CatalogTreeVerificationContract.SaveVerification;
import io.kintsugi.contract.tree.TreeContract.ConflictPolicy;
import io.kintsugi.contract.tree.TreeContract.PutTree;
import io.kintsugi.contract.tree.TreeContract.Source;
import io.kintsugi.contract.tree.TreeContract.Tree;
import io.kintsugi.contract.tree.TreeMaintenanceContract.SourceProgress;
import io.kintsugi.contract.tree.TreeMaintenanceContract.Verification;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.bus.RpcMethod;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.DisplayName;
import org.junit.jupiter.api.Test;

/// Tests the storage of trees and their file metadata (B2).
class CatalogTreeIT {
  private static final String CHECKSUM = "1".repeat(64);
  private static final String OTHER_CHECKSUM = "2".repeat(64);
  private static final Instant TIME = Instant.parse("2026-01-02T03:04:05.123456789Z");

  private final CatalogFixture catalog = new CatalogFixture();

  @AfterEach
  void tearDown() {
    catalog.close();
  }

  private <Q extends Record, A extends Record> void assertFails(
      FailureCode code, RpcMethod<Q, A> call, Q request) {
    assertThat(catalog.expectFailure(call, request).code()).isEqualTo(code);
  }

  private static PutTree request(ConflictPolicy conflicts, Long ifVersion) {
    return new PutTree(
        "b-1",
        List.of(new Source("nas", "a", 1)),
        conflicts,
        ifVersion,
        false,
        null,
        null,
        false,
        List.of());
  }

  private static PutTree request(ConflictPolicy conflicts) {
    return new PutTree(
        "b-1",
        List.of(new Source("nas", "a", 1)),
        conflicts,
        null,
        false,
        null,
        null,
        false,
        List.of());
  }

  private Tree save(PutTree request) {
    return catalog.call(CatalogTreeContract.SAVE_TREE, request);
  }

  @Test
  void directoryHistoryHasExactTimesAndIgnoresFilesFromTheFuture() {
    var later = TIME.plusSeconds(5);
    for (var seen :
        List.of(
            new SeenDirectory("usb", TIME, null, null),
            new SeenDirectory("usb", TIME, TIME, "a"),
            new SeenDirectory("usb", later, null, "b"))) {
      catalog.call(
          CatalogDirectoryTimeContract.SAVE_SEEN_DIRECTORIES,
          new SaveSeenDirectories("nas", List.of(seen)));
    }
    var future = Instant.now().plusSeconds(86_400);
    Map.of("usb/a/b", TIME, "usb/future", future, "usb2/c", later, "usb.txt", later)
        .forEach((path, time) ->
            catalog.call(
                CatalogTreeContract.SAVE_FILE_RECORD,
                new SaveFileRecord("nas", path, new Fingerprint(1, time, null), CHECKSUM)));

    var get = CatalogDirectoryTimeContract.GET_DIRECTORY_HISTORY;
    assertThat(catalog.call(get, new GetDirectoryHistory("nas", "usb")))
        .isEqualTo(new DirectoryHistory(new SeenDirectory("usb", later, TIME, "b"), TIME));
    assertThat(catalog.call(get, new GetDirectoryHistory("other", "usb")))
        .isEqualTo(new DirectoryHistory(null, null));
  }

  @Test
  void treeRefusesAQuota() {
    save(request(ConflictPolicy.PRIORITY));
    var quota = new CatalogContract.QuotaChange(1L, null);
    var change =
        new CatalogContract.UpdateBucket(
            "b-1", null, null, null, null, null, null, quota, null, null, null, null);
    var failure = catalog.expectFailure(CatalogContract.UPDATE_BUCKET, change);
    assertThat(failure.code()).isEqualTo(FailureCode.INVALID_REQUEST);
    assertThat(failure.text()).contains("it is a tree");
  }

  @Test
  void treeIsCreatedUpdatedAndDropped() {
    var created = save(request(ConflictPolicy.PRIORITY));
    assertThat(created.version()).isEqualTo(1);
    assertThat(save(request(ConflictPolicy.PRIORITY))).as("retry").isEqualTo(created);
    assertFails(
        FailureCode.PRECONDITION_FAILED,
        CatalogTreeContract.SAVE_TREE,
        request(ConflictPolicy.NEWEST, 7L));
    var changed = save(request(ConflictPolicy.NEWEST, 1L));
    assertThat(changed.version()).isEqualTo(2);
    assertThat(catalog.call(CatalogTreeContract.LOAD_TREES, new LoadTrees()).trees())
        .containsExactly(changed);
    for (int i = 0; i < 2; i++) {
      catalog.call(CatalogTreeContract.DROP_TREE, new DropTree("b-1"));
    }
    assertThat(catalog.call(CatalogTreeContract.LOAD_TREES, new LoadTrees()).trees()).isEmpty();
  }

  @Test
  void treesAndBucketsShareNamespace() {
    save(request(ConflictPolicy.PRIORITY));
    assertFails(
        FailureCode.CONFLICT,
        CatalogContract.CREATE_BUCKET,
        new CreateBucket("b-1", null, null, null));
    catalog.call(CatalogTreeContract.DROP_TREE, new DropTree("b-1"));
    catalog.call(CatalogContract.CREATE_BUCKET, new CreateBucket("b-1", null, null, null));
    assertFails(
        FailureCode.CONFLICT, CatalogTreeContract.SAVE_TREE, request(ConflictPolicy.PRIORITY));
  }

  @Test
  void originUsedByTreeIsRemovedOnlyByForce() {
    save(request(ConflictPolicy.PRIORITY));
    assertFails(
        FailureCode.CONFLICT,
        CatalogRegistryContract.DROP_ORIGIN,
        new DropOrigin("nas", AcceptedRisks.NONE));
    catalog.call(
        CatalogRegistryContract.DROP_ORIGIN, new DropOrigin("nas", AcceptedRisks.FORCED_REMOVAL));
  }

  @Test
  @DisplayName("B2: changed content is corruption only if size and modification time are unchanged")
  void changedChecksumWithSameFingerprintIsCorruption() {
    var fingerprint = new Fingerprint(5, TIME, "t-1");
    var first = record(fingerprint, CHECKSUM);
    assertThat(first.corruptSha256()).isNull();
    assertThat(first.fingerprint()).isEqualTo(fingerprint);
    var again = record(new Fingerprint(5, TIME, "t-2"), OTHER_CHECKSUM);
    assertThat(again.sha256()).isEqualTo(CHECKSUM);
    assertThat(again.corruptSha256()).isEqualTo(OTHER_CHECKSUM);
    assertThat(again.verified()).isEqualTo(first.verified());
    assertThat(record(fingerprint, CHECKSUM).corruptSha256()).as("repaired").isNull();
    var later = record(new Fingerprint(5, TIME.plusNanos(1), "t-3"), OTHER_CHECKSUM);
    assertThat(later.sha256()).isEqualTo(OTHER_CHECKSUM);
    assertThat(later.corruptSha256()).isNull();
    var found =
        catalog.call(
            CatalogTreeContract.FIND_FILE_RECORDS,
            new FindFileRecords(List.of(new FileName("nas", "a/k"), new FileName("nas", "a\0"))));
    assertThat(found.records()).containsExactly(later);
  }

  @Test
  void mismatchIsCorruptionOnlyIfTheTagShowsNoWrite() {
    var hashed = new Fingerprint(5, TIME, "t-1");
    var touched = new Fingerprint(5, TIME, "t-2");
    record(hashed, CHECKSUM);
    assertThat(record(hashed, OTHER_CHECKSUM).mismatch()).isEqualTo(Mismatch.CORRUPTION);
    assertThat(record(touched, OTHER_CHECKSUM).mismatch())
        .as("chmod of a corrupt file")
        .isEqualTo(Mismatch.CORRUPTION);

    record(hashed, CHECKSUM);
    record(touched, OTHER_CHECKSUM);
    var seen = record(touched, OTHER_CHECKSUM);
    assertThat(seen.mismatch()).isEqualTo(Mismatch.UNEXPLAINED);
    assertThat(catalog.call(CatalogTreeVerificationContract.CONFIRM_CORRUPTION, seen).mismatch())
        .isEqualTo(Mismatch.CORRUPTION);
    assertThat(record(hashed, "3".repeat(64)).mismatch())
        .as("edit of a corrupt file")
        .isEqualTo(Mismatch.UNEXPLAINED);
    assertFails(FailureCode.CONFLICT, CatalogTreeVerificationContract.CONFIRM_CORRUPTION, seen);
  }

  @Test
  void eachHashIsJournaledOnceEvenIfItPredatesTheUpgrade() {
    var changes = "SELECT count(*) FROM change WHERE kind = 'tree-file-saved'";
    record(new Fingerprint(5, TIME, "t"), CHECKSUM);
    record(new Fingerprint(5, TIME, "t"), CHECKSUM);
    assertThat(catalog.sql(changes)).isEqualTo(1);

    catalog.sql("UPDATE tree_file SET journaled = false");
    for (int count : new int[] {1, 0}) {
      assertThat(
              catalog
                  .call(
                      CatalogTreeVerificationContract.JOURNAL_FILE_RECORDS,
                      new JournalFileRecords())
                  .count())
          .isEqualTo(count);
    }
    assertThat(catalog.sql(changes)).isEqualTo(2);
  }

  private CatalogTreeContract.FileRecord record(Fingerprint fingerprint, String sha256) {
    return catalog.call(
        CatalogTreeContract.SAVE_FILE_RECORD,
        new SaveFileRecord("nas", "a/k", fingerprint, sha256));
  }

  @Test
  void storesRootIdentity() {
    assertThat(root().identity()).isNull();
    catalog.call(CatalogTreeContract.SAVE_FILE_ROOT, new FileRoot("nas", "disk 7"));
    assertThat(root().identity()).isEqualTo("disk 7");
    catalog.call(CatalogTreeContract.SAVE_FILE_ROOT, new FileRoot("nas", null));
    assertThat(root().identity()).isNull();
  }

  private FileRoot root() {
    return catalog.call(CatalogTreeContract.GET_FILE_ROOT, new GetFileRoot("nas"));
  }

  @Test
  @DisplayName("A7: verification progress is stored, and only one node at a time can update it")
  void verificationIsStoredAndLeasedToOneNode() {
    var progress =
        new SourceProgress(
            "nas", "a", "k", false, 7, 70, 60, 1, 1, "unreachable", List.of(), List.of());
    var open = new Verification("b-1", TIME, null, List.of(progress), null);
    catalog.call(
        CatalogTreeVerificationContract.SAVE_VERIFICATION,
        new SaveVerification("node-1", 60_000, open));
    assertFails(
        FailureCode.CONFLICT,
        CatalogTreeVerificationContract.SAVE_VERIFICATION,
        new SaveVerification("node-2", 60_000, open));
    assertThat(verifications()).containsExactly(open);
    var ended = new Verification("b-1", TIME, TIME.plusSeconds(5), List.of(progress), null);
    catalog.call(
        CatalogTreeVerificationContract.SAVE_VERIFICATION,
        new SaveVerification("node-1", 0, ended));
    assertThat(verifications()).containsExactly(ended);
    catalog.call(
        CatalogTreeVerificationContract.SAVE_VERIFICATION,
        new SaveVerification("node-2", 60_000, open));
    assertThat(verifications()).containsExactly(open);
  }

  private List<Verification> verifications() {
    return catalog
        .call(CatalogTreeVerificationContract.LOAD_VERIFICATIONS, new LoadVerifications())
        .verifications();
  }

  @Test
  @DisplayName("B2: corrupt files are listed until they are repaired or replaced")
  void listsCorruptFiles() {
    var fingerprint = new Fingerprint(5, TIME, "t-1");
    for (var path : List.of("a", "b", "c")) {
      save(path, fingerprint, CHECKSUM);
      save(path, fingerprint, path.equals("b") ? CHECKSUM : OTHER_CHECKSUM);
    }
    assertThat(listCorrupt(null, null, 1)).containsExactly("a");
    assertThat(listCorrupt("nas", "a", 9)).containsExactly("c");
    save("a", fingerprint, CHECKSUM);
    assertThat(listCorrupt(null, null, 9)).containsExactly("c");
    var later = new Fingerprint(5, TIME.plusSeconds(9), "t-2");
    var expected =
        catalog.call(
            CatalogTreeVerificationContract.SAVE_EXPECTED_CHECKSUM,
            new SaveFileRecord("nas", "c", later, CHECKSUM));
    assertThat(expected.fingerprint()).isEqualTo(later);
    assertThat(expected.verified()).isEqualTo(Instant.EPOCH);
    assertThat(listCorrupt(null, null, 9)).isEmpty();
    assertThat(save("c", later, OTHER_CHECKSUM).corruptSha256())
        .as("differs from the expected checksum")
        .isEqualTo(OTHER_CHECKSUM);
    catalog.call(
        CatalogTreeVerificationContract.SAVE_EXPECTED_CHECKSUM,
        new SaveFileRecord("nas", "c", later, OTHER_CHECKSUM));
    assertThat(listCorrupt(null, null, 9))
        .as("an expected checksum does not override a read")
        .containsExactly("c");
  }

  private CatalogTreeContract.FileRecord save(String path, Fingerprint fingerprint, String sha256) {
    return catalog.call(
        CatalogTreeContract.SAVE_FILE_RECORD, new SaveFileRecord("nas", path, fingerprint, sha256));
  }

  private List<String> listCorrupt(@Nullable String originId, @Nullable String path, int max) {
    return catalog
        .call(
            CatalogTreeVerificationContract.LIST_CORRUPT_FILES,
            new ListCorruptFiles(originId, path, max))
        .records()
        .stream()
        .map(CatalogTreeContract.FileRecord::path)
        .toList();
  }

  @Test
  void blockChecksumsSurviveCorruptionAndFollowCopies() {
    var original = new Fingerprint(600_000, TIME, null);
    var edited = new Fingerprint(600_000, TIME.plusSeconds(1), null);
    var good = new BlockChecksums(0, "a".repeat(32) + "b".repeat(32) + "c".repeat(32));
    var other = new BlockChecksums(0, "f".repeat(96));
    var save = CatalogTreeContract.SAVE_FILE_RECORD;
    var get = CatalogTreeContract.GET_BLOCK_CHECKSUMS;
    var middle = new GetBlockChecksums(CHECKSUM, 1, 1);

    catalog.call(save, new SaveFileRecord("nas", "k", original, CHECKSUM, good));
    catalog.call(save, new SaveFileRecord("nas", "k", original, OTHER_CHECKSUM, other));
    catalog.call(
        CatalogTreeVerificationContract.SAVE_EXPECTED_CHECKSUM,
        new SaveFileRecord("usb", "k", original, CHECKSUM));
    catalog.call(save, new SaveFileRecord("nas", "k", edited, OTHER_CHECKSUM, other));
    assertThat(catalog.call(get, middle)).isEqualTo(new BlockChecksums(1, "b".repeat(32)));

    catalog.call(save, new SaveFileRecord("usb", "k", edited, OTHER_CHECKSUM, other));
    assertFails(FailureCode.NOT_FOUND, get, middle);
  }

  @Test
  void recordedMountPointOnlyGainsALastingKey() {
    assertThat(recordMount("sdb")).isEqualTo("sdb");
    assertThat(recordMount("ours\nsdc")).isEqualTo("sdb");
    assertThat(recordMount("ours\nsdb")).isEqualTo("ours\nsdb");
    assertThat(recordMount("another\nsdb")).isEqualTo("ours\nsdb");
  }

  @Test
  void recordedDiskOfAServerIsReplacedByOneThatSharesALine() {
    assertThat(recordMount("sata", "server:old\nserver:1")).isEqualTo("server:old\nserver:1");
    assertThat(recordMount("sata", "server:new\nserver:2")).isEqualTo("server:old\nserver:1");
    assertThat(recordMount("sata", "server:new\nserver:1")).isEqualTo("server:new\nserver:1");
  }

  @Test
  void recordedPoolFollowsItsCapacity() {
    for (var identity : List.of("pool", "capacity=1000\npool", "capacity=999\npool")) {
      assertThat(recordMount("pool", identity)).isEqualTo(identity);
    }
  }

  private String recordMount(String identity) {
    return recordMount("usb", identity);
  }

  private String recordMount(String path, String identity) {
    var request = new CatalogTreeContract.RecordMountPoints("nas", Map.of(path, identity), false);
    var recorded = catalog.call(CatalogTreeContract.RECORD_MOUNT_POINTS, request);
    return recorded.identities().getOrDefault(path, "");
  }
}
