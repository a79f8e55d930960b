package io.kintsugi.common.journal;

import io.kintsugi.contract.catalog.CatalogHealContract.MoveShards;
import io.kintsugi.contract.catalog.CatalogHealContract.ShardMove;
import io.kintsugi.contract.catalog.CatalogMultipartContract.CommitPart;
import io.kintsugi.contract.catalog.CatalogMultipartContract.ReferencePart;
import io.kintsugi.contract.model.checksum.BodyChecksum;
import io.kintsugi.contract.model.checksum.ChecksumAlgorithm;
import io.kintsugi.contract.model.checksum.ObjectChecksum;
import io.kintsugi.contract.model.object.ObjectInfo;
import io.kintsugi.contract.model.shard.ErasureLayout;
import io.kintsugi.contract.model.shard.PackLocation;
import io.kintsugi.contract.model.shard.Segment;
import io.kintsugi.contract.model.shard.ShardLocation;
import io.kintsugi.contract.model.shard.StorageClass;
import io.kintsugi.core.Pure;
import io.kintsugi.core.changelog.ObjectChanges.PartChecksum;
import io.kintsugi.core.changelog.ObjectChanges.PartCommitted;
import io.kintsugi.core.changelog.ObjectChanges.PartSource;
import io.kintsugi.core.changelog.ObjectChanges.StoredChecksum;
import io.kintsugi.core.changelog.ShardChanges.LocationsMoved;
import io.kintsugi.core.changelog.ShardChanges.MovedShard;
import io.kintsugi.core.changelog.StoredLayout;
import io.kintsugi.core.changelog.StoredLocation;
import io.kintsugi.core.changelog.StoredLocation.PackRange;
import io.kintsugi.core.changelog.StoredObjectInfo;
import io.kintsugi.core.changelog.StoredSegment;
import java.util.List;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/// Converts the metadata, segments and shard locations of objects to and from their stored form.

@Pure
public final class StoredObjectMapper {
  private StoredObjectMapper() {}

  public static StoredObjectInfo toStored(ObjectInfo info) {
    return new StoredObjectInfo(
        info.sizeBytes(),
        info.etag(),
        info.contentType(),
        info.headers(),
        info.metadata(),
        info.created(),
        info.attributes());
  }

  public static ObjectInfo fromStored(StoredObjectInfo info) {
    return new ObjectInfo(
        info.sizeBytes(),
        info.etag(),
        info.contentType(),
        info.headers(),
        info.metadata(),
        info.created(),
        info.attributes());
  }

  public static List<StoredSegment> toStored(List<Segment> segments) {
    return segments.stream().map(StoredObjectMapper::toStored).toList();
  }

  public static List<Segment> fromStored(List<StoredSegment> segments) {
    return segments.stream().map(StoredObjectMapper::fromStored).toList();
  }

  public static StoredSegment toStored(Segment segment) {
    return new StoredSegment(
        segment.ordinal(),
        segment.writeId(),
        segment.offset(),
        segment.sizeBytes(),
        new StoredLayout(segment.layout().k(), segment.layout().m()),
        segment.footerBytes(),
        segment.footerSha256(),
        segment.shardSha256(),
        segment.shardBytes(),
        segment.locations().stream().map(StoredObjectMapper::toStored).toList(),
        segment.storageClass().equals(StorageClass.STANDARD) ? null : segment.storageClass());
  }

  public static Segment fromStored(StoredSegment segment) {
    return new Segment(
        segment.ordinal(),
        segment.writeId(),
        segment.offset(),
        segment.sizeBytes(),
        new ErasureLayout(segment.layout().k(), segment.layout().m()),
        segment.footerBytes(),
        segment.footerSha256(),
        segment.shardSha256(),
        segment.shardBytes(),
        segment.locations().stream().map(StoredObjectMapper::fromStored).toList(),
        Objects.requireNonNullElse(segment.storageClass(), StorageClass.STANDARD));
  }

  private static StoredLocation toStored(ShardLocation location) {
    var packed = location.packed();
    return new StoredLocation(
        location.index(),
        location.attemptId(),
        location.originId(),
        location.incarnation(),
        location.durable(),
        packed == null ? null : new PackRange(packed.pack(), packed.offset(), packed.sizeBytes()));
  }

  private static ShardLocation fromStored(StoredLocation location) {
    var packed = location.packed();
    return new ShardLocation(
        location.index(),
        location.attemptId(),
        location.originId(),
        location.incarnation(),
        location.durable(),
        packed == null
            ? null
            : new PackLocation(packed.pack(), packed.offset(), packed.sizeBytes()));
  }

  public static PartCommitted toStored(CommitPart part) {
    return new PartCommitted(
        part.sessionId(),
        part.bucket(),
        part.key(),
        part.uploadId(),
        part.number(),
        part.sizeBytes(),
        part.etag(),
        toStored(part.segments()),
        toPartChecksum(part.checksum()),
        null);
  }

  public static PartCommitted toStored(ReferencePart part, PartSource source) {
    return new PartCommitted(
        "",
        part.upload().bucket(),
        part.upload().key(),
        part.upload().uploadId(),
        part.number(),
        part.sizeBytes(),
        part.etag(),
        List.of(),
        toPartChecksum(part.checksum()),
        source);
  }

  private static @Nullable PartChecksum toPartChecksum(@Nullable BodyChecksum body) {
    return body == null
        ? null
        : new PartChecksum(
            new StoredChecksum(body.checksum().algorithm().name(), body.checksum().value()),
            body.lengthBytes());
  }

  public static @Nullable BodyChecksum fromStored(@Nullable PartChecksum body) {
    return body == null
        ? null
        : new BodyChecksum(
            new ObjectChecksum(
                ChecksumAlgorithm.valueOf(body.checksum().algorithm()), body.checksum().value()),
            body.lengthBytes());
  }

  public static LocationsMoved toStored(MoveShards moved) {
    return new LocationsMoved(
        moved.sessionId(),
        moved.taskId(),
        moved.attempt(),
        moved.writeId(),
        moved.moves().stream()
            .map(move -> new MovedShard(move.oldAttemptId(), toStored(move.location())))
            .toList());
  }

  public static ShardMove fromStored(MovedShard move) {
    return new ShardMove(move.oldAttemptId(), fromStored(move.location()));
  }
}
