package io.kintsugi.contract.tree;

import io.kintsugi.contract.model.EmptyResponse;
import io.kintsugi.contract.model.LabeledEnum;
import io.kintsugi.contract.origin.BlockChecksums;
import io.kintsugi.contract.origin.OriginFileReadContract.Fingerprint;
import io.kintsugi.contract.tree.TreeContract.PutTree;
import io.kintsugi.contract.tree.TreeContract.Tree;
import io.kintsugi.core.bus.RpcMethod;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/// Catalog RPCs for trees, the checksums of their files and the root identities of their origins.
public final class CatalogTreeContract {
  /// Fails with CONFLICT (`what=bucket`) if a regular bucket has the name, or PRECONDITION_FAILED
  /// on a version mismatch.
  public static final RpcMethod<PutTree, Tree> SAVE_TREE =
      new RpcMethod<>("catalog.call.save-tree.v1", PutTree.class, Tree.class);

  public static final RpcMethod<LoadTrees, LoadedTrees> LOAD_TREES =
      new RpcMethod<>("catalog.call.load-trees.v1", LoadTrees.class, LoadedTrees.class);
  public static final RpcMethod<DropTree, EmptyResponse> DROP_TREE =
      new RpcMethod<>("catalog.call.drop-tree.v1", DropTree.class, EmptyResponse.class);
  public static final RpcMethod<FindFileRecords, FileRecords> FIND_FILE_RECORDS =
      new RpcMethod<>(
          "catalog.call.find-file-records.v1", FindFileRecords.class, FileRecords.class);
  public static final RpcMethod<SaveFileRecord, FileRecord> SAVE_FILE_RECORD =
      new RpcMethod<>("catalog.call.save-file-record.v1", SaveFileRecord.class, FileRecord.class);

  /// Returns block checksums of any file with the given content. Fails with NOT_FOUND if none are
  /// recorded.
  public static final RpcMethod<GetBlockChecksums, BlockChecksums> GET_BLOCK_CHECKSUMS =
      new RpcMethod<>(
          "catalog.call.get-block-checksums.v1", GetBlockChecksums.class, BlockChecksums.class);

  public static final RpcMethod<GetFileRoot, FileRoot> GET_FILE_ROOT =
      new RpcMethod<>("catalog.call.get-file-root.v1", GetFileRoot.class, FileRoot.class);
  public static final RpcMethod<FileRoot, EmptyResponse> SAVE_FILE_ROOT =
      new RpcMethod<>("catalog.call.save-file-root.v1", FileRoot.class, EmptyResponse.class);

  /// Adds to the mount points that are recorded for a file origin, and returns all of them. A known
  /// identity stays.
  public static final RpcMethod<RecordMountPoints, RecordedMounts> RECORD_MOUNT_POINTS =
      new RpcMethod<>(
          "catalog.call.record-mount-points.v1", RecordMountPoints.class, RecordedMounts.class);

  /// Mount points to record.
  ///
  /// @param identities as in [RecordedMounts]
  /// @param forgetOthers whether they replace the recorded ones
  public record RecordMountPoints(
      String originId, Map<String, String> identities, boolean forgetOthers) {
    public RecordMountPoints {
      identities = Map.copyOf(identities);
    }
  }

  /// The file systems below the root of a file origin.
  ///
  /// @param identities by mount point, relative to the root; empty where the identity is unknown
  public record RecordedMounts(Map<String, String> identities) {
    public RecordedMounts {
      identities = Map.copyOf(identities);
    }
  }

  public record LoadTrees() {}

  /// All trees, and the names of those that have pending write intents.
  public record LoadedTrees(List<Tree> trees, List<String> withWriteIntents) {
    public LoadedTrees {
      trees = List.copyOf(trees);
      withWriteIntents = List.copyOf(withWriteIntents);
    }
  }

  public record DropTree(String name) {}

  /// Looks up at most 20,000 files.
  public record FindFileRecords(List<FileName> files) {
    public FindFileRecords {
      files = List.copyOf(files);
    }
  }

  public record FileName(String originId, String path) {}

  /// The records that exist, in no particular order.
  public record FileRecords(List<FileRecord> records) {
    public FileRecords {
      records = List.copyOf(records);
    }
  }

  /// What is known about a file whose content changed while its size and modification time did not.
  public enum Mismatch implements LabeledEnum {
    /// Its tag shows that nothing has written to it, or an operator has said so.
    CORRUPTION,
    /// It may be damage or an edit, because its tag has changed or it has none.
    UNEXPLAINED,
    /// Unexplained, and a verification has reported that.
    REPORTED
  }

  /// The last known checksum of a file.
  ///
  /// @param sha256 the expected checksum in hex
  /// @param verified when the content last matched it
  /// @param corruptSha256 a different checksum read while size and modification time were
  ///   unchanged, or null
  /// @param mismatch null exactly if `corruptSha256` is
  public record FileRecord(
      String originId,
      String path,
      Fingerprint fingerprint,
      String sha256,
      Instant verified,
      @Nullable String corruptSha256,
      @Nullable Mismatch mismatch) {
    /// Creates the record of a file that is intact or certainly corrupt.
    public FileRecord(
        String originId,
        String path,
        Fingerprint fingerprint,
        String sha256,
        Instant verified,
        @Nullable String corruptSha256) {
      this(
          originId,
          path,
          fingerprint,
          sha256,
          verified,
          corruptSha256,
          corruptSha256 == null ? null : Mismatch.CORRUPTION);
    }

    /// Returns whether a file has the recorded size and modification time.
    public boolean appliesTo(Fingerprint file) {
      return fingerprint.sizeBytes() == file.sizeBytes()
          && fingerprint.modified().equals(file.modified());
    }
  }

  /// Stores the checksum of a file that was just read.
  ///
  /// @param checksums of all blocks, or null if unknown
  /// @param byVerification whether the result counts towards the report of a verification
  public record SaveFileRecord(
      String originId,
      String path,
      Fingerprint fingerprint,
      String sha256,
      @Nullable BlockChecksums checksums,
      boolean byVerification) {
    public SaveFileRecord(
        String originId,
        String path,
        Fingerprint fingerprint,
        String sha256,
        @Nullable BlockChecksums checksums) {
      this(originId, path, fingerprint, sha256, checksums, false);
    }

    public SaveFileRecord(String originId, String path, Fingerprint fingerprint, String sha256) {
      this(originId, path, fingerprint, sha256, null);
    }

    /// Returns the record that replaces `previous`. If the content has changed but size and
    /// modification time have not, it keeps the expected checksum and notes the mismatch.
    public FileRecord applyTo(@Nullable FileRecord previous, Instant now) {
      return previous == null
              || !previous.appliesTo(fingerprint)
              || previous.sha256().equals(sha256)
          ? new FileRecord(originId, path, fingerprint, sha256, now, null)
          : new FileRecord(
              originId,
              path,
              fingerprint,
              previous.sha256(),
              previous.verified(),
              sha256,
              explain(previous));
    }

    private Mismatch explain(FileRecord previous) {
      var known = previous.mismatch();
      var tag = fingerprint.tag();
      boolean unwritten =
          sha256.equals(previous.corruptSha256())
              || (tag != null && tag.equals(previous.fingerprint().tag()));
      if (unwritten && known != Mismatch.UNEXPLAINED) {
        return known == null ? Mismatch.CORRUPTION : known;
      }
      return byVerification ? Mismatch.REPORTED : Mismatch.UNEXPLAINED;
    }
  }

  public record GetBlockChecksums(String sha256, int firstBlock, int blockCount) {}

  public record GetFileRoot(String originId) {}

  /// The identity of a file origin's root directory at registration.
  ///
  /// @param identity an opaque value; null if it is unknown or must be detected again
  public record FileRoot(String originId, @Nullable String identity) {}

  private CatalogTreeContract() {}
}
