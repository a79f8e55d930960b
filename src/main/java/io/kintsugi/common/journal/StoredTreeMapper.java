package io.kintsugi.common.journal;

import io.kintsugi.contract.model.LabeledEnum;
import io.kintsugi.contract.origin.OriginFileReadContract.Fingerprint;
import io.kintsugi.contract.tree.CatalogTreeObjectContract.TreeObject;
import io.kintsugi.contract.tree.CatalogWriteIntentContract.PendingReplica;
import io.kintsugi.contract.tree.CatalogWriteIntentContract.WriteIntent;
import io.kintsugi.contract.tree.TreeContract.Source;
import io.kintsugi.contract.tree.TreeMaintenanceContract.MaintenancePolicy;
import io.kintsugi.contract.tree.TreeMaintenanceContract.MirrorMode;
import io.kintsugi.core.Pure;
import io.kintsugi.core.changelog.TreeChanges.IntentRetained;
import io.kintsugi.core.changelog.TreeChanges.StoredFingerprint;
import io.kintsugi.core.changelog.TreeChanges.StoredMaintenance;
import io.kintsugi.core.changelog.TreeChanges.StoredReplica;
import io.kintsugi.core.changelog.TreeChanges.StoredSource;
import io.kintsugi.core.changelog.TreeChanges.StoredTreeObject;
import java.util.List;
import org.jspecify.annotations.Nullable;

/// Converts trees, their file metadata and their write intents to and from their stored form.

@Pure
public final class StoredTreeMapper {
  private StoredTreeMapper() {}

  public static StoredSource toStored(Source source) {
    return new StoredSource(source.originId(), source.path(), source.priority());
  }

  public static Source fromStored(StoredSource source) {
    return new Source(source.originId(), source.path(), source.priority());
  }

  public static @Nullable StoredMaintenance toStored(@Nullable MaintenancePolicy policy) {
    return policy == null
        ? null
        : new StoredMaintenance(
            policy.mirror().label(), policy.verifyEveryMillis(), policy.bytesPerSecond());
  }

  public static @Nullable MaintenancePolicy fromStored(@Nullable StoredMaintenance policy) {
    return policy == null
        ? null
        : new MaintenancePolicy(
            LabeledEnum.parse(MirrorMode.class, policy.mirror()),
            policy.verifyEveryMillis(),
            policy.bytesPerSecond());
  }

  public static StoredTreeObject toStored(TreeObject object) {
    return new StoredTreeObject(
        object.key(),
        StoredObjectMapper.toStored(object.info()),
        object.sha256(),
        object.modifiedTimes(),
        object.pending());
  }

  public static TreeObject fromStored(StoredTreeObject object) {
    return new TreeObject(
        object.key(),
        StoredObjectMapper.fromStored(object.info()),
        object.sha256(),
        object.modifiedTimes(),
        object.pending());
  }

  public static IntentRetained toStored(WriteIntent intent) {
    return new IntentRetained(
        intent.id(),
        intent.tree(),
        intent.key(),
        intent.kind().label(),
        intent.sha256(),
        intent.sizeBytes(),
        intent.createdAt(),
        intent.open(),
        toStored(intent.pendingReplicas()),
        toStored(intent.previousReplicas()),
        intent.previousCreatedAt());
  }

  public static List<StoredReplica> toStored(List<PendingReplica> replicas) {
    return replicas.stream().map(StoredTreeMapper::toStored).toList();
  }

  public static List<PendingReplica> fromStored(List<StoredReplica> replicas) {
    return replicas.stream().map(StoredTreeMapper::fromStored).toList();
  }

  private static StoredReplica toStored(PendingReplica replica) {
    var seen = replica.fingerprint();
    return new StoredReplica(
        replica.originId(),
        replica.path(),
        replica.observed(),
        seen == null ? null : new StoredFingerprint(seen.sizeBytes(), seen.modified(), seen.tag()),
        replica.target());
  }

  private static PendingReplica fromStored(StoredReplica replica) {
    var seen = replica.fingerprint();
    return new PendingReplica(
        replica.originId(),
        replica.path(),
        replica.observed(),
        seen == null ? null : new Fingerprint(seen.sizeBytes(), seen.modified(), seen.tag()),
        replica.target());
  }
}
