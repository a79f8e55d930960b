package io.kintsugi.tool.extract;

import com.fasterxml.jackson.annotation.JsonFormat;
import io.kintsugi.common.encryption.EncryptionMetadata;
import io.kintsugi.contract.model.object.ObjectInfo;
import io.kintsugi.contract.model.object.StoredHeaders;
import io.kintsugi.core.format.WriteId;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;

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
    ObjectInfo info,
    boolean marker,
    boolean nullVersion,
    boolean uncertain) {

  IndexedVersion {
    info =
        info.withHeaders(StoredHeaders.withChecksum(info.headers(), null)).withAttributes(Map.of());
  }

  /// Returns this version as one that the journal does not confirm.
  IndexedVersion asUncertain(long newOrder, boolean isNull) {
    return new IndexedVersion(id, partIds, newOrder, committed, info, marker, isNull, true);
  }

  IndexedVersion withDataKey(String wrapped) {
    var headers = new TreeMap<>(info.headers());
    headers.put(EncryptionMetadata.KEY_HEADER, wrapped);
    return new IndexedVersion(
        id, partIds, order, committed, info.withHeaders(headers), marker, nullVersion, uncertain);
  }

  long sizeBytes() {
    return info.sizeBytes();
  }

  long createdMillis() {
    return info.created().toEpochMilli();
  }
}
