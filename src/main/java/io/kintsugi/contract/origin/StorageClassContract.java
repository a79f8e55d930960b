package io.kintsugi.contract.origin;

import io.kintsugi.contract.model.EmptyResponse;
import io.kintsugi.contract.model.shard.ErasureLayout;
import io.kintsugi.contract.model.shard.StorageClass;
import io.kintsugi.contract.risk.AcceptedRisks;
import io.kintsugi.core.bus.RpcMethod;
import java.util.List;
import org.jspecify.annotations.Nullable;

/// Changes of storage classes. The `origin` verticle judges them and passes them to the catalog,
/// under the lock that changes of origins take.
///
/// An invalid definition is an INVALID_REQUEST, and a change that the pool or its data cannot
/// follow a CONFLICT.
public final class StorageClassContract {
  public static final RpcMethod<ChangeClass, StorageClass> CREATE_CLASS =
      new RpcMethod<>("origin.call.create-class.v1", ChangeClass.class, StorageClass.class, 60_000);
  public static final RpcMethod<ChangeClass, StorageClass> CHANGE_CLASS =
      new RpcMethod<>("origin.call.change-class.v1", ChangeClass.class, StorageClass.class, 60_000);
  public static final RpcMethod<RemoveClass, EmptyResponse> REMOVE_CLASS =
      new RpcMethod<>(
          "origin.call.remove-class.v1", RemoveClass.class, EmptyResponse.class, 150_000);

  /// A partial update of a class, or of an empty one. Null fields are unchanged.
  ///
  /// @param layout for a new class, null is the default for its origins
  /// @param overflow a class, or `none`
  public record ChangeClass(
      String name,
      ListEdit origins,
      @Nullable ErasureLayout layout,
      ListEdit s3Names,
      @Nullable String overflow,
      @Nullable Integer overflowPercent,
      ListEdit users,
      AcceptedRisks accepted) {}

  public record ListEdit(List<String> added, List<String> removed) {
    public static final ListEdit NONE = adding(List.of());

    public ListEdit {
      added = List.copyOf(added);
      removed = List.copyOf(removed);
    }

    public static ListEdit adding(List<String> added) {
      return new ListEdit(added, List.of());
    }

    public static ListEdit between(List<String> before, List<String> after) {
      return new ListEdit(
          after.stream().filter(entry -> !before.contains(entry)).toList(),
          before.stream().filter(entry -> !after.contains(entry)).toList());
    }
  }

  public record RemoveClass(String name) {}

  private StorageClassContract() {}
}
