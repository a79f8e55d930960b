package io.kintsugi.testing;

import io.kintsugi.common.placement.StorageClasses;
import io.kintsugi.contract.catalog.CatalogStorageClassContract;
import io.kintsugi.contract.catalog.CatalogStorageClassContract.StorageClassList;
import io.kintsugi.contract.model.EmptyResponse;
import io.kintsugi.contract.model.shard.StorageClass;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.FailureReason;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.bus.MessageBus;
import io.vertx.core.Future;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.function.Predicate;

/// The storage classes of [InMemoryCatalog].
public final class FakeCatalogStorageClasses {
  private final Map<String, StorageClass> classes = new TreeMap<>();
  private final Predicate<String> isInUse;

  public FakeCatalogStorageClasses(Predicate<String> isInUse) {
    this.isInUse = isInUse;
  }

  public void register(MessageBus bus) {
    bus.handle(
        CatalogStorageClassContract.LIST_STORAGE_CLASSES, _ -> Future.succeededFuture(list()));
    bus.handle(
        CatalogStorageClassContract.PUT_STORAGE_CLASS,
        request -> announce(bus, put(request.storageClass())));
    bus.handle(
        CatalogStorageClassContract.REMOVE_STORAGE_CLASS,
        request -> announce(bus, remove(StorageClass.normalize(request.name()))));
  }

  private <T> Future<T> announce(MessageBus bus, T response) {
    bus.publish(CatalogStorageClassContract.STORAGE_CLASSES_CHANGED, list());
    return Future.succeededFuture(response);
  }

  public synchronized StorageClasses all() {
    return new StorageClasses(List.copyOf(classes.values()));
  }

  private StorageClassList list() {
    return new StorageClassList(all().defined());
  }

  /// Stores a class without an event.
  public synchronized StorageClass put(StorageClass wanted) {
    var stored = classes.get(wanted.name());
    if ((stored == null ? 0 : stored.version()) != wanted.version()) {
      throw KintsugiException.of(FailureCode.PRECONDITION_FAILED, "it has another version");
    }
    var saved = wanted.withVersion(wanted.version() + 1);
    classes.put(saved.name(), saved);
    return saved;
  }

  private EmptyResponse remove(String name) {
    var all = all();
    if (all.find(name) == null) {
      throw KintsugiException.notFound("there is no such class", FailureReason.STORAGE_CLASS);
    }
    if (isInUse.test(name)
        || all.defined().stream()
            .anyMatch(each -> all.overflowChain(each.name()).indexOf(name) > 0)) {
      throw KintsugiException.conflict("it is in use", FailureReason.STORAGE_CLASS);
    }
    synchronized (this) {
      classes.remove(name);
    }
    return new EmptyResponse();
  }
}
