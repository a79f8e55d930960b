package io.kintsugi.metadata.catalog.bucket;

import io.kintsugi.contract.catalog.CatalogContract.CreateBucket;
import io.kintsugi.contract.catalog.CatalogContract.UpdateBucket;
import io.kintsugi.contract.model.LabeledEnum;
import io.kintsugi.contract.model.bucket.LayoutMode;
import io.kintsugi.contract.model.bucket.RemoteWritePolicy;
import io.kintsugi.contract.model.shard.StorageClass;
import io.vertx.core.json.JsonObject;
import java.util.Map;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/// The column `bucket.settings`, which holds the settings that no query filters on. An absent key
/// stands for the default. The journal copies the map whole, so a new setting needs only a new key.
record BucketSettings(Map<String, String> values) {
  private static final String REGION = "region";
  private static final String LAYOUT_MODE = "layout_mode";
  private static final String ON_SHORTAGE = "on_shortage";
  private static final String REMOTE_WRITES = "remote_writes";
  private static final String REMOTE_BACKLOG_BYTES = "remote_backlog_bytes";
  private static final String STORAGE_CLASS = "storage_class";

  static BucketSettings parse(String json) {
    var values = new TreeMap<String, String>();
    new JsonObject(json).forEach(entry -> values.put(entry.getKey(), (String) entry.getValue()));
    return new BucketSettings(values);
  }

  static BucketSettings of(CreateBucket request) {
    return new BucketSettings(Map.of())
        .with(REGION, request.region())
        .with(LAYOUT_MODE, request.layout() == null ? null : LayoutMode.FIXED);
  }

  /// Keeps the settings that the request does not name, including those of a later release.
  BucketSettings updatedBy(UpdateBucket request) {
    var remote = request.remoteWrites();
    return with(LAYOUT_MODE, request.layout() == null ? null : LayoutMode.FIXED)
        .with(LAYOUT_MODE, request.layoutMode())
        .with(ON_SHORTAGE, request.onShortage())
        .with(REMOTE_WRITES, remote == null ? null : remote.mode())
        .with(REMOTE_BACKLOG_BYTES, remote == null ? null : remote.maxBacklogBytes());
  }

  /// Takes a name as it is stored, or null to keep the class.
  BucketSettings withStorageClass(@Nullable String name) {
    if (!StorageClass.STANDARD.equals(name)) {
      return with(STORAGE_CLASS, name);
    }
    var next = new TreeMap<>(values);
    next.remove(STORAGE_CLASS);
    return new BucketSettings(next);
  }

  String storageClass() {
    return values.getOrDefault(STORAGE_CLASS, StorageClass.STANDARD);
  }

  /// A null value changes nothing.
  private BucketSettings with(String key, @Nullable Object value) {
    var next = new TreeMap<>(values);
    if (value != null) {
      next.put(key, value instanceof LabeledEnum labeled ? labeled.label() : value.toString());
    }
    return new BucketSettings(next);
  }

  LayoutMode layoutMode() {
    var label = values.getOrDefault(LAYOUT_MODE, LayoutMode.AUTO.label());
    return LabeledEnum.parse(LayoutMode.class, label);
  }

  String onShortage() {
    return values.getOrDefault(ON_SHORTAGE, "degrade");
  }

  RemoteWritePolicy remoteWrites() {
    var backlog = values.get(REMOTE_BACKLOG_BYTES);
    return RemoteWritePolicy.of(
        values.get(REMOTE_WRITES), backlog == null ? null : Long.valueOf(backlog));
  }
}
