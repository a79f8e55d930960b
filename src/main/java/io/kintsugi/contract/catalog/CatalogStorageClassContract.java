package io.kintsugi.contract.catalog;

import io.kintsugi.contract.model.EmptyResponse;
import io.kintsugi.contract.model.shard.StorageClass;
import io.kintsugi.core.bus.RpcMethod;
import io.kintsugi.core.bus.Topic;
import java.util.List;

/// Catalog RPCs for the definitions of storage classes. Changes respond once they are journaled.
public final class CatalogStorageClassContract {
  /// Published with all classes after one was changed.
  public static final Topic<StorageClassList> STORAGE_CLASSES_CHANGED =
      new Topic<>("catalog.event.storage-classes-changed.v1", StorageClassList.class);

  /// Also responds while the catalog is fenced.
  public static final RpcMethod<ListStorageClasses, StorageClassList> LIST_STORAGE_CLASSES =
      new RpcMethod<>(
          "catalog.call.list-storage-classes.v1", ListStorageClasses.class, StorageClassList.class);

  public static final RpcMethod<PutStorageClass, StorageClass> PUT_STORAGE_CLASS =
      new RpcMethod<>(
          "catalog.call.put-storage-class.v1", PutStorageClass.class, StorageClass.class);

  /// Has a long timeout, because it reads all segments.
  public static final RpcMethod<RemoveStorageClass, EmptyResponse> REMOVE_STORAGE_CLASS =
      new RpcMethod<>(
          "catalog.call.remove-storage-class.v1",
          RemoveStorageClass.class,
          EmptyResponse.class,
          120_000);

  public record ListStorageClasses() {}

  /// The defined classes, in the order of their names.
  public record StorageClassList(List<StorageClass> classes) {
    public StorageClassList {
      classes = List.copyOf(classes);
    }
  }

  /// Creates or replaces a class. Fails with PRECONDITION_FAILED unless its version is the stored
  /// one, or 0 for a new class.
  public record PutStorageClass(StorageClass storageClass) {}

  /// Removes a class. Fails with NOT_FOUND (`what=storage-class`), or with CONFLICT if it holds
  /// data, is the class of a bucket or takes the overflow of another class.
  public record RemoveStorageClass(String name) {}

  private CatalogStorageClassContract() {}
}
