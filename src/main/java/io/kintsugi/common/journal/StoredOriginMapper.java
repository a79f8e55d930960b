package io.kintsugi.common.journal;

import io.kintsugi.contract.catalog.CatalogOriginContract.OriginRow;
import io.kintsugi.contract.model.LabeledEnum;
import io.kintsugi.contract.origin.CatalogRegistryContract.DefinitionRow;
import io.kintsugi.contract.origin.OriginDefinition;
import io.kintsugi.contract.origin.OriginKind;
import io.kintsugi.contract.origin.OriginRole;
import io.kintsugi.contract.origin.TrafficLimits;
import io.kintsugi.core.Pure;
import io.kintsugi.core.changelog.OriginChanges.OriginSaved;
import io.kintsugi.core.changelog.OriginChanges.StoredDefinitionRow;
import io.kintsugi.core.changelog.OriginChanges.StoredOriginDefinition;

/// Converts origins and their definitions to and from their stored form.

@Pure
public final class StoredOriginMapper {
  private StoredOriginMapper() {}

  public static OriginSaved toStored(OriginRow row) {
    return new OriginSaved(
        row.originId(),
        row.kind().label(),
        row.path(),
        row.state().label(),
        row.incarnation(),
        row.created(),
        row.encrypted());
  }

  public static StoredDefinitionRow toStored(DefinitionRow row) {
    return new StoredDefinitionRow(toStored(row.definition()), row.wrappedSecrets(), row.version());
  }

  public static DefinitionRow fromStored(StoredDefinitionRow row) {
    return new DefinitionRow(fromStored(row.definition()), row.wrappedSecrets(), row.version());
  }

  public static StoredOriginDefinition toStored(OriginDefinition origin) {
    return new StoredOriginDefinition(
        origin.id(),
        origin.kind().label(),
        origin.settings(),
        origin.priority(),
        origin.domain(),
        origin.enabled(),
        origin.readEnabled(),
        origin.writeEnabled(),
        origin.reserveBytes(),
        origin.capacityBytes(),
        origin.costPerGb(),
        origin.sizeThresholdBytes(),
        origin.weight(),
        origin.role() == null ? null : origin.role().label(),
        origin.remoteOverride(),
        origin.limitsOrDefault().bytesPerSecond(),
        origin.limitsOrDefault().monthlyRequests(),
        origin.limitsOrDefault().monthlyDownloadBytes());
  }

  public static OriginDefinition fromStored(StoredOriginDefinition origin) {
    return new OriginDefinition(
        origin.id(),
        LabeledEnum.parse(OriginKind.class, origin.kind()),
        origin.settings(),
        origin.priority(),
        origin.domain(),
        origin.enabled(),
        origin.readEnabled(),
        origin.writeEnabled(),
        origin.reserveBytes(),
        origin.capacityBytes(),
        origin.costPerGb(),
        origin.sizeThresholdBytes(),
        origin.weight(),
        origin.role() == null ? null : LabeledEnum.parse(OriginRole.class, origin.role()),
        origin.remote(),
        new TrafficLimits(
            origin.bandwidthBytesPerSecond(),
            origin.monthlyRequests(),
            origin.monthlyDownloadBytes()));
  }
}
