package io.kintsugi.contract.tree;

import io.kintsugi.contract.model.EmptyResponse;
import io.kintsugi.contract.model.bucket.BucketEventType;
import io.kintsugi.contract.model.object.ObjectInfo;
import io.kintsugi.contract.tree.CatalogTreeContract.FileName;
import io.kintsugi.contract.tree.CatalogTreeContract.FileRecord;
import io.kintsugi.contract.tree.CatalogWriteIntentContract.WriteIntent;
import io.kintsugi.core.bus.RpcMethod;
import java.time.Instant;
import java.util.List;
import org.jspecify.annotations.Nullable;

/// Catalog RPCs for the S3 metadata of keys in trees, which plain files cannot store.
public final class CatalogTreeObjectContract {
  /// Returns the metadata and the write intents of at most 20,000 keys, and the records of as many
  /// files, as of one moment.
  public static final RpcMethod<FindTreeObjects, TreeObjects> FIND_TREE_OBJECTS =
      new RpcMethod<>(
          "catalog.call.find-tree-objects.v1", FindTreeObjects.class, TreeObjects.class);

  /// Replaces or removes the metadata of a key. Fails with UNAVAILABLE (`what=lease`) after a
  /// takeover of the tree writer lease.
  public static final RpcMethod<SaveTreeObject, EmptyResponse> SAVE_TREE_OBJECT =
      new RpcMethod<>(
          "catalog.call.save-tree-object.v1", SaveTreeObject.class, EmptyResponse.class);

  /// The metadata of a file, or of a directory marker if the key ends in `/`.
  ///
  /// It applies only while the file has the content that it was recorded for, because other
  /// programs may change the file.
  ///
  /// @param sha256 the hash of that content, or null if it is unknown
  /// @param modifiedTimes the modification times of the replicas with that content; if `pending`,
  ///   those of the replicas being replaced
  /// @param pending whether it belongs to a write that may not have been published
  public record TreeObject(
      String key,
      ObjectInfo info,
      @Nullable String sha256,
      List<Instant> modifiedTimes,
      boolean pending) {
    public TreeObject {
      modifiedTimes = List.copyOf(modifiedTimes);
    }
  }

  public record FindTreeObjects(String tree, List<String> keys, List<FileName> files) {
    public FindTreeObjects {
      keys = List.copyOf(keys);
      files = List.copyOf(files);
    }

    public FindTreeObjects(String tree, List<String> keys) {
      this(tree, keys, List.of());
    }
  }

  /// What the catalog has for some keys.
  ///
  /// @param objects the stored metadata, and that of the open intents
  public record TreeObjects(
      List<TreeObject> objects, List<WriteIntent> intents, List<FileRecord> records) {
    public TreeObjects {
      objects = List.copyOf(objects);
      intents = List.copyOf(intents);
      records = List.copyOf(records);
    }
  }

  /// Sets the metadata of a key.
  ///
  /// @param object null to remove it
  /// @param event the bucket event that this causes; null unless a client has changed the key
  public record SaveTreeObject(
      String tree,
      String key,
      @Nullable TreeObject object,
      long epoch,
      @Nullable BucketEventType event) {}

  private CatalogTreeObjectContract() {}
}
