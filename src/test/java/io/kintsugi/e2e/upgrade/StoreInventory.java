package io.kintsugi.e2e.upgrade;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import java.security.MessageDigest;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.concurrent.Callable;
import org.jspecify.annotations.Nullable;
import software.amazon.awssdk.core.ResponseBytes;
import software.amazon.awssdk.core.SdkPojo;
import software.amazon.awssdk.services.s3.S3Client;
import software.amazon.awssdk.services.s3.model.ChecksumMode;
import software.amazon.awssdk.services.s3.model.S3Exception;

/// Records what clients see of a store as one value per path, so that two builds can be compared.
final class StoreInventory {
  private static final ObjectMapper JSON = new ObjectMapper();

  private final SortedMap<String, String> values = new TreeMap<>();
  private final Set<String> ignoredFields;

  StoreInventory(Set<String> ignoredFields) {
    this.ignoredFields = ignoredFields;
  }

  SortedMap<String, String> values() {
    return values;
  }

  /// Returns the values of `earlier` that are missing or different here. New fields do not count,
  /// but new elements of a list do.
  List<String> differencesFrom(StoreInventory earlier) {
    return earlier.values.entrySet().stream()
        .filter(entry -> !entry.getValue().equals(values.get(entry.getKey())))
        .map(entry -> entry + " is now " + values.get(entry.getKey()))
        .toList();
  }

  /// Records a response, or the code of its S3 error.
  void add(String path, Callable<?> request) throws Exception {
    try {
      flatten(path, request.call());
    } catch (S3Exception e) {
      values.put(path, e.awsErrorDetails().errorCode());
    }
  }

  /// Records the settings of a regular bucket, and each of its versions and open uploads.
  void addBucket(S3Client s3, String name) throws Exception {
    add(name + " versioning", () -> s3.getBucketVersioning(b -> b.bucket(name)));
    add(name + " lock", () -> s3.getObjectLockConfiguration(b -> b.bucket(name)));
    add(name + " encryption", () -> s3.getBucketEncryption(b -> b.bucket(name)));
    add(name + " lifecycle", () -> s3.getBucketLifecycleConfiguration(b -> b.bucket(name)));
    add(name + " policy", () -> s3.getBucketPolicy(b -> b.bucket(name)));
    add(name + " acl", () -> s3.getBucketAcl(b -> b.bucket(name)));
    add(name + " cors", () -> s3.getBucketCors(b -> b.bucket(name)));
    add(name + " tags", () -> s3.getBucketTagging(b -> b.bucket(name)));
    var listing = s3.listObjectVersions(b -> b.bucket(name));
    flatten(name + " listing", listing);
    for (var version : listing.versions()) {
      var key = version.key();
      var id = version.versionId();
      var path = name + "/" + key + "?" + id;
      add(
          path,
          () ->
              s3.getObjectAsBytes(
                  b -> b.bucket(name).key(key).versionId(id).checksumMode(ChecksumMode.ENABLED)));
      add(path + " tags", () -> s3.getObjectTagging(b -> b.bucket(name).key(key).versionId(id)));
      add(path + " acl", () -> s3.getObjectAcl(b -> b.bucket(name).key(key).versionId(id)));
    }
    var uploads = s3.listMultipartUploads(b -> b.bucket(name)).uploads();
    flatten(name + " uploads", uploads);
    for (var upload : uploads) {
      add(
          name + "/" + upload.key() + " parts",
          () -> s3.listParts(b -> b.bucket(name).key(upload.key()).uploadId(upload.uploadId())));
    }
  }

  private void flatten(String path, @Nullable Object value) throws Exception {
    switch (value) {
      case null -> {}
      case ResponseBytes<?> object -> {
        var digest = MessageDigest.getInstance("SHA-256").digest(object.asByteArrayUnsafe());
        values.put(path + " sha256", HexFormat.of().formatHex(digest));
        flatten(path, object.response());
      }
      case SdkPojo pojo -> {
        for (var field : pojo.sdkFields()) {
          flatten(path + "." + field.memberName(), field.getValueOrDefault(pojo));
        }
      }
      case JsonNode json -> flatten(path, JSON.treeToValue(json, Object.class));
      case Map<?, ?> map -> {
        for (var entry : map.entrySet()) {
          if (!ignoredFields.contains(entry.getKey().toString())) {
            flatten(path + "." + entry.getKey(), entry.getValue());
          }
        }
      }
      case List<?> list -> {
        values.put(path + " size", Integer.toString(list.size()));
        for (int i = 0; i < list.size(); i++) {
          // The order of origins changes with a restart.
          var id = list.get(i) instanceof Map<?, ?> element ? element.get("id") : null;
          flatten(path + "[" + (id == null ? i : id) + "]", list.get(i));
        }
      }
      default -> values.put(path, value.toString());
    }
  }
}
