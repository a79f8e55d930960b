package io.kintsugi.contract.tree;

import io.kintsugi.contract.model.EmptyResponse;
import io.kintsugi.contract.origin.BlockChecksums;
import io.kintsugi.contract.origin.OriginFileReadContract.Fingerprint;
import io.kintsugi.contract.tree.TreeContract.PutTree;
import io.kintsugi.contract.tree.TreeContract.Tree;
import io.kintsugi.core.bus.RpcMethod;
import java.time.Instant;
import java.util.List;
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

  /// The last known checksum of a file.
  ///
  /// @param sha256 the expected checksum in hex
  /// @param verified when the content last matched it
  /// @param corruptSha256 a different checksum read while size and modification time were
  ///   unchanged, or null
  public record FileRecord(
      String originId,
      String path,
      Fingerprint fingerprint,
      String sha256,
      Instant verified,
      @Nullable String corruptSha256) {}

  /// Stores the checksum of a file that was just read. If only the checksum differs from the
  /// existing record, that record is retained and marked corrupt.
  ///
  /// @param checksums of all blocks, or null if unknown
  public record SaveFileRecord(
      String originId,
      String path,
      Fingerprint fingerprint,
      String sha256,
      @Nullable BlockChecksums checksums) {
    public SaveFileRecord(String originId, String path, Fingerprint fingerprint, String sha256) {
      this(originId, path, fingerprint, sha256, null);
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
