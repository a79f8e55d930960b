package io.kintsugi.tool.extract;

import com.fasterxml.jackson.annotation.JsonFormat;
import io.kintsugi.common.encryption.EncryptionMetadata;
import io.kintsugi.contract.model.object.ObjectInfo;
import io.kintsugi.core.format.WriteId;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/// An object version or delete marker.
///
/// @param id names the owner of the segments, unless there are `partIds`
/// @param partIds the owners of the segments: parts, or the version whose data this one shares
/// @param order sorts the versions of a key from oldest to newest
@JsonFormat(shape = JsonFormat.Shape.ARRAY)
record IndexedVersion(
    WriteId id,
    List<WriteId> partIds,
    long order,
    Instant committed,
    long sizeBytes,
    String etag,
    long createdMillis,
    Attributes attributes,
    boolean marker,
    boolean nullVersion,
    boolean uncertain) {

  @JsonFormat(shape = JsonFormat.Shape.ARRAY)
  record Attributes(
      @Nullable String type, Map<String, String> headers, Map<String, String> metadata) {}

  static IndexedVersion of(
      WriteId id,
      List<WriteId> partIds,
      long order,
      Instant committed,
      ObjectInfo info,
      boolean marker,
      boolean nullVersion) {
    var headers = new TreeMap<>(info.headers());
    headers.keySet().removeIf(name -> name.startsWith("x-amz-checksum-"));
    var attributes = new Attributes(info.contentType(), headers, new TreeMap<>(info.metadata()));
    return new IndexedVersion(
        id,
        List.copyOf(partIds),
        order,
        committed,
        info.sizeBytes(),
        info.etag(),
        info.created().toEpochMilli(),
        attributes,
        marker,
        nullVersion,
        false);
  }

  /// Returns this version as one that the journal does not confirm.
  IndexedVersion asUncertain(long newOrder, boolean isNull) {
    return new IndexedVersion(
        id, partIds, newOrder, committed, sizeBytes, etag, createdMillis, attributes, marker, isNull, true);
  }

  IndexedVersion withDataKey(String wrapped) {
    var info = info();
    var headers = new TreeMap<>(info.headers());
    headers.put(EncryptionMetadata.KEY_HEADER, wrapped);
    return of(id, partIds, order, committed, info.withHeaders(headers), marker, nullVersion);
  }

  ObjectInfo info() {
    return new ObjectInfo(
        sizeBytes,
        etag,
        attributes.type(),
        attributes.headers(),
        attributes.metadata(),
        Instant.ofEpochMilli(createdMillis));
  }
}
