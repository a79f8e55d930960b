package io.kintsugi.common.journal;

import io.kintsugi.contract.metadata.RuntimeSettingsContract.HealPolicy;
import io.kintsugi.contract.metadata.RuntimeSettingsContract.ScanPolicy;
import io.kintsugi.contract.metadata.RuntimeSettingsContract.SystemState;
import io.kintsugi.contract.model.LabeledEnum;
import io.kintsugi.contract.model.bucket.ObjectLockConfiguration;
import io.kintsugi.contract.model.bucket.ObjectLockConfiguration.DefaultRetention;
import io.kintsugi.contract.model.heal.Priority;
import io.kintsugi.contract.model.object.ObjectRetention;
import io.kintsugi.contract.model.scan.ScanMode;
import io.kintsugi.contract.model.scan.ScanSchedule;
import io.kintsugi.contract.model.task.RunState;
import io.kintsugi.contract.origin.PlacementStrategy;
import io.kintsugi.contract.origin.PoolConfig;
import io.kintsugi.contract.retention.LifecycleDocument;
import io.kintsugi.contract.retention.RetentionFilter;
import io.kintsugi.contract.retention.RetentionPolicy;
import io.kintsugi.contract.retention.RetentionRule;
import io.kintsugi.contract.retention.StorageTransition;
import io.kintsugi.core.JsonCodec;
import io.kintsugi.core.Pure;
import io.kintsugi.core.changelog.PolicyDocuments.StoredHealPolicy;
import io.kintsugi.core.changelog.PolicyDocuments.StoredLifecycleDocument;
import io.kintsugi.core.changelog.PolicyDocuments.StoredLockPeriod;
import io.kintsugi.core.changelog.PolicyDocuments.StoredObjectLock;
import io.kintsugi.core.changelog.PolicyDocuments.StoredPoolConfig;
import io.kintsugi.core.changelog.PolicyDocuments.StoredRetentionFilter;
import io.kintsugi.core.changelog.PolicyDocuments.StoredRetentionPolicy;
import io.kintsugi.core.changelog.PolicyDocuments.StoredRetentionRule;
import io.kintsugi.core.changelog.PolicyDocuments.StoredScanPolicy;
import io.kintsugi.core.changelog.PolicyDocuments.StoredSystemState;
import io.kintsugi.core.changelog.PolicyDocuments.StoredTransition;
import java.util.EnumSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.function.Function;
import java.util.stream.Collectors;

/// Converts policies to and from the JSON of their [PolicyDocuments]. The decoding methods throw
/// [IllegalArgumentException] for a malformed document.
@Pure
public final class StoredPolicyCodec {
  private StoredPolicyCodec() {}

  public static String encode(ScanPolicy policy) {
    return JsonCodec.encodeToString(
        new StoredScanPolicy(
            policy.version(),
            policy.defaultScanMode().label(),
            policy.defaultScanIntervalMillis(),
            policy.deepScanProbability(),
            policy.bandwidthLimitMbps(),
            Objects.requireNonNullElse(
                policy.concurrentScanners(), StoredPolicyUpgrade.AUTO_SCANNERS),
            policy.skipSystemObjects(),
            policy.priorityBuckets(),
            policy.scanWindows(),
            policy.maxVerificationAgeMillis(),
            policy.schedule().label()));
  }

  public static String encode(HealPolicy policy) {
    return JsonCodec.encodeToString(
        new StoredHealPolicy(
            policy.version(),
            policy.maxConcurrentHeals(),
            policy.emergencyHealTimeoutMillis(),
            policy.autoHealEnabled(),
            policy.healVerificationRequired(),
            mapValues(policy.priorityMapping(), Priority::name),
            policy.maxWorkers(),
            policy.queueCapacity(),
            policy.rebuildAfterMillis(),
            policy.throttleMbps(),
            policy.restripePaused(),
            policy.favorRepairs()));
  }

  public static String encode(SystemState state) {
    return JsonCodec.encodeToString(
        new StoredSystemState(
            state.version(),
            state.systemId(),
            state.status().toString(),
            state.startedAt(),
            state.eventBufferSize(),
            state.maxConcurrentOperations()));
  }

  public static String encode(PoolConfig config) {
    return JsonCodec.encodeToString(
        new StoredPoolConfig(
            config.strategy().label(),
            config.replicationFactor(),
            config.healthCheckIntervalMillis(),
            config.autoFailover(),
            config.minHealthyBackends()));
  }

  public static String encode(RetentionPolicy policy) {
    var document = policy.document();
    return JsonCodec.encodeToString(
        new StoredRetentionPolicy(
            policy.version(),
            policy.rules().stream().map(StoredPolicyCodec::toStored).toList(),
            policy.tasksMillis(),
            policy.alertsMillis(),
            policy.auditMillis(),
            policy.metricsMillis(),
            document == null
                ? null
                : new StoredLifecycleDocument(document.xml(), document.transitionMinimumSize())));
  }

  public static String encode(ObjectLockConfiguration lock) {
    var period = lock.defaultRetention();
    return JsonCodec.encodeToString(
        new StoredObjectLock(
            period == null
                ? null
                : new StoredLockPeriod(period.mode().name(), period.days(), period.years())));
  }

  public static ScanPolicy decodeScanPolicy(String json) {
    var policy = StoredPolicyUpgrade.upgrade(JsonCodec.decode(json, StoredScanPolicy.class));
    int scanners = policy.concurrentScanners();
    return new ScanPolicy(
        policy.version(),
        LabeledEnum.parse(ScanMode.class, policy.defaultScanMode()),
        policy.defaultScanIntervalMillis(),
        policy.deepScanProbability(),
        policy.bandwidthLimitMbps(),
        scanners == StoredPolicyUpgrade.AUTO_SCANNERS ? null : scanners,
        policy.skipSystemObjects(),
        policy.priorityBuckets(),
        policy.scanWindows(),
        policy.maxVerificationAgeMillis(),
        LabeledEnum.parse(ScanSchedule.class, Objects.requireNonNull(policy.schedule())));
  }

  public static HealPolicy decodeHealPolicy(String json) {
    var policy = StoredPolicyUpgrade.upgrade(JsonCodec.decode(json, StoredHealPolicy.class));
    return new HealPolicy(
        policy.version(),
        policy.maxConcurrentHeals(),
        policy.emergencyHealTimeoutMillis(),
        policy.autoHealEnabled(),
        policy.healVerificationRequired(),
        mapValues(policy.priorityMapping(), Priority::valueOf),
        policy.maxWorkers(),
        policy.queueCapacity(),
        policy.rebuildAfterMillis(),
        policy.throttleMbps(),
        policy.restripePaused(),
        Objects.requireNonNull(policy.favorRepairs()));
  }

  public static SystemState decodeSystemState(String json) {
    var state = JsonCodec.decode(json, StoredSystemState.class);
    var status =
        EnumSet.allOf(RunState.class).stream()
            .filter(value -> value.toString().equals(state.status()))
            .findFirst()
            .orElseThrow(
                () -> new IllegalArgumentException("Unknown run state: " + state.status()));
    return new SystemState(
        state.version(),
        state.systemId(),
        status,
        state.startedAt(),
        state.eventBufferSize(),
        state.maxConcurrentOperations());
  }

  public static PoolConfig decodePoolConfig(String json) {
    var config = JsonCodec.decode(json, StoredPoolConfig.class);
    return new PoolConfig(
        LabeledEnum.parse(PlacementStrategy.class, config.strategy()),
        config.replicationFactor(),
        config.healthCheckIntervalMillis(),
        config.autoFailover(),
        config.minHealthyBackends());
  }

  public static RetentionPolicy decodeRetentionPolicy(String json) {
    var policy = JsonCodec.decode(json, StoredRetentionPolicy.class);
    var document = policy.document();
    return new RetentionPolicy(
        policy.version(),
        policy.rules().stream().map(StoredPolicyCodec::fromStored).toList(),
        policy.tasksMillis(),
        policy.alertsMillis(),
        policy.auditMillis(),
        policy.metricsMillis(),
        document == null
            ? null
            : new LifecycleDocument(document.xml(), document.transitionMinimumSize()));
  }

  public static ObjectLockConfiguration decodeObjectLock(String json) {
    var period = JsonCodec.decode(json, StoredObjectLock.class).defaultRetention();
    return new ObjectLockConfiguration(
        period == null
            ? null
            : new DefaultRetention(
                ObjectRetention.Mode.valueOf(period.mode()), period.days(), period.years()));
  }

  private static StoredRetentionRule toStored(RetentionRule rule) {
    var filter = rule.filter();
    return new StoredRetentionRule(
        rule.id(),
        rule.enabled(),
        rule.prefix(),
        rule.expireAfterMillis(),
        rule.noncurrentAfterMillis(),
        rule.keepNoncurrent(),
        rule.removeDeleteMarkers(),
        rule.abortUploadsAfterMillis(),
        filter == null
            ? null
            : new StoredRetentionFilter(
                filter.tags(), filter.largerThanBytes(), filter.smallerThanBytes()),
        rule.expireAt(),
        rule.plainPrefix(),
        rule.transitions().stream()
            .map(move ->
                new StoredTransition(
                    move.storageClass(),
                    move.noncurrent(),
                    move.afterMillis(),
                    move.at(),
                    move.keepNoncurrent()))
            .toList());
  }

  private static RetentionRule fromStored(StoredRetentionRule rule) {
    var filter = rule.filter();
    return new RetentionRule(
        rule.id(),
        rule.enabled(),
        rule.prefix(),
        rule.expireAfterMillis(),
        rule.noncurrentAfterMillis(),
        rule.keepNoncurrent(),
        rule.removeDeleteMarkers(),
        rule.abortUploadsAfterMillis(),
        filter == null
            ? null
            : new RetentionFilter(
                filter.tags(), filter.largerThanBytes(), filter.smallerThanBytes()),
        rule.expireAt(),
        rule.plainPrefix(),
        Objects.requireNonNullElse(rule.transitions(), List.<StoredTransition>of()).stream()
            .map(move ->
                new StorageTransition(
                    move.storageClass(),
                    move.noncurrent(),
                    move.afterMillis(),
                    move.at(),
                    move.keepNoncurrent()))
            .toList());
  }

  private static <A, B> Map<String, B> mapValues(Map<String, A> map, Function<A, B> convert) {
    return map.entrySet().stream()
        .collect(Collectors.toMap(Map.Entry::getKey, entry -> convert.apply(entry.getValue())));
  }
}
