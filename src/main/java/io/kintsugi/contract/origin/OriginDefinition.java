package io.kintsugi.contract.origin;

import java.util.Map;
import org.jspecify.annotations.Nullable;

/// The operator's configuration of one origin. It contains no credentials.
///
/// @param settings the connection settings listed in [OriginKind]
/// @param priority lower values are preferred
/// @param domain the failure domain; no two shards of a segment share one
/// @param reserveBytes free space that shard writes must not use
/// @param capacityBytes the most data to store on the origin, or 0 for no limit
/// @param costPerGb the monthly cost, in the same currency for all origins
/// @param sizeThresholdBytes the smallest shard that SizeBased places here; null for the lowest
///   tier
/// @param weight the origin's relative share under ConsistentHash
/// @param role `files` for an origin that exposes user files unchanged; `shards` or null for one
///   that stores shards
/// @param remoteOverride the operator's choice for [#remote], or null for the default of the kind
/// @param limits null if all have their default
public record OriginDefinition(
    String id,
    OriginKind kind,
    Map<String, String> settings,
    int priority,
    String domain,
    boolean enabled,
    boolean readEnabled,
    boolean writeEnabled,
    long reserveBytes,
    long capacityBytes,
    double costPerGb,
    @Nullable Long sizeThresholdBytes,
    double weight,
    @Nullable OriginRole role,
    @Nullable Boolean remoteOverride,
    @Nullable TrafficLimits limits) {
  public static final int DEFAULT_PRIORITY = 100;

  /// Describes a [valid id][#isValidId] in an error message.
  public static final String ID_RULE = "1 to 63 characters from a-z, 0-9 and -";

  /// Leaves space for markers, the journal and heals.
  public static final long DEFAULT_RESERVE_BYTES = 64L << 20;

  public OriginDefinition {
    settings = Map.copyOf(settings);
    limits = TrafficLimits.DEFAULT.equals(limits) ? null : limits;
  }

  public static boolean isValidId(String id) {
    return id.matches("[a-z0-9][a-z0-9-]{0,62}");
  }

  public TrafficLimits limitsOrDefault() {
    return limits == null ? TrafficLimits.DEFAULT : limits;
  }

  public boolean holdsFiles() {
    return role == OriginRole.FILES;
  }

  /// Returns whether the origin is slow or metered, so that traffic to it is to be avoided.
  public boolean remote() {
    return remoteOverride == null ? kind.isRemoteByDefault() : remoteOverride;
  }

  /// Returns whether everything on the origin is to be encrypted. By default, all shard origins but
  /// local disks are.
  public boolean encryptsAtRest() {
    var setting = settings.get(OriginKind.ENCRYPT_AT_REST);
    return !holdsFiles() && (setting == null ? kind.isShared() : setting.equals("true"));
  }

  /// Returns whether each request is assumed to cost money.
  public boolean billsRequests() {
    return kind == OriginKind.S3 && remote();
  }

  /// Returns whether the origin may serve fewer reads or take fewer shards as `next` defines it.
  public boolean mayBeRestrictedBy(OriginDefinition next) {
    return enabled
        && (!next.enabled
            || (readEnabled && !next.readEnabled)
            || (writeEnabled && !next.writeEnabled)
            || next.reserveBytes > reserveBytes
            || (next.capacityBytes > 0 && next.capacityBytes != capacityBytes)
            || !next.domain.equals(domain));
  }

  /// Creates a definition with default values.
  public static OriginDefinition of(String id, OriginKind kind, Map<String, String> settings) {
    return new OriginDefinition(
        id,
        kind,
        settings,
        DEFAULT_PRIORITY,
        id,
        true,
        true,
        true,
        DEFAULT_RESERVE_BYTES,
        0,
        0,
        null,
        1,
        null,
        null,
        null);
  }

  /// Returns this definition under another id. A default failure domain follows the id.
  public OriginDefinition withId(String newId) {
    var builder = toBuilder().domain(domain.equals(id) ? newId : domain);
    builder.id = newId;
    return builder.build();
  }

  public Builder toBuilder() {
    return new Builder(this);
  }

  /// Builds a modified definition. Passing null to a setter keeps the current value.
  public static final class Builder {
    private String id;
    private final OriginKind kind;
    private Map<String, String> settings;
    private int priority;
    private String domain;
    private boolean enabled;
    private boolean readEnabled;
    private boolean writeEnabled;
    private long reserveBytes;
    private long capacityBytes;
    private double costPerGb;
    private @Nullable Long sizeThresholdBytes;
    private double weight;
    private @Nullable OriginRole role;
    private @Nullable Boolean remoteOverride;
    private TrafficLimits limits;

    private Builder(OriginDefinition source) {
      id = source.id;
      kind = source.kind;
      settings = source.settings;
      priority = source.priority;
      domain = source.domain;
      enabled = source.enabled;
      readEnabled = source.readEnabled;
      writeEnabled = source.writeEnabled;
      reserveBytes = source.reserveBytes;
      capacityBytes = source.capacityBytes;
      costPerGb = source.costPerGb;
      sizeThresholdBytes = source.sizeThresholdBytes;
      weight = source.weight;
      role = source.role;
      remoteOverride = source.remoteOverride;
      limits = source.limitsOrDefault();
    }

    public Builder settings(@Nullable Map<String, String> value) {
      settings = value == null ? settings : value;
      return this;
    }

    public Builder priority(@Nullable Integer value) {
      priority = value == null ? priority : value;
      return this;
    }

    public Builder domain(@Nullable String value) {
      domain = value == null ? domain : value;
      return this;
    }

    public Builder enabled(@Nullable Boolean value) {
      enabled = value == null ? enabled : value;
      return this;
    }

    public Builder readEnabled(@Nullable Boolean value) {
      readEnabled = value == null ? readEnabled : value;
      return this;
    }

    public Builder writeEnabled(@Nullable Boolean value) {
      writeEnabled = value == null ? writeEnabled : value;
      return this;
    }

    public Builder reserveBytes(@Nullable Long value) {
      reserveBytes = value == null ? reserveBytes : value;
      return this;
    }

    public Builder capacityBytes(@Nullable Long value) {
      capacityBytes = value == null ? capacityBytes : value;
      return this;
    }

    public Builder costPerGb(@Nullable Double value) {
      costPerGb = value == null ? costPerGb : value;
      return this;
    }

    /// A negative value removes the threshold.
    public Builder sizeThresholdBytes(@Nullable Long value) {
      if (value != null) {
        sizeThresholdBytes = value < 0 ? null : value;
      }
      return this;
    }

    public Builder weight(@Nullable Double value) {
      weight = value == null ? weight : value;
      return this;
    }

    public Builder role(@Nullable OriginRole value) {
      role = value == null ? role : value;
      return this;
    }

    public Builder remote(@Nullable Boolean value) {
      remoteOverride = value == null ? remoteOverride : value;
      return this;
    }

    /// See [TrafficLimits#merge].
    public Builder limits(@Nullable TrafficLimits change) {
      limits = change == null ? limits : limits.merge(change);
      return this;
    }

    public OriginDefinition build() {
      return new OriginDefinition(
          id,
          kind,
          settings,
          priority,
          domain,
          enabled,
          readEnabled,
          writeEnabled,
          reserveBytes,
          capacityBytes,
          costPerGb,
          sizeThresholdBytes,
          weight,
          role,
          remoteOverride,
          limits);
    }
  }
}
