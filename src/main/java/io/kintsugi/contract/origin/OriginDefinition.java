package io.kintsugi.contract.origin;

import java.util.Map;
import org.jspecify.annotations.Nullable;

/// The operator's configuration of one origin. It contains no credentials.
///
/// @param kind local, nfs, smb, sftp or s3
/// @param settings the connection settings listed in [OriginKind]
/// @param priority lower values are preferred
/// @param domain the failure domain; no two shards of a segment share one
/// @param reserveBytes free space that shard writes must not use
/// @param capacityBytes the most data to store on the origin, or 0 for no limit
/// @param costPerGb the monthly cost, in the same currency for all origins
/// @param sizeThresholdBytes the smallest shard that SizeBased places here; null for the lowest
///     tier
/// @param weight the origin's relative share under ConsistentHash
/// @param role `files` for an origin that exposes user files unchanged; `shards` or null for one
///     that stores shards
public record OriginDefinition(
    String id,
    String kind,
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
    @Nullable String role) {
  public static final String SHARDS = "shards";
  public static final String FILES = "files";
  public static final int DEFAULT_PRIORITY = 100;

  /// Leaves space for markers, the journal and heals.
  public static final long DEFAULT_RESERVE_BYTES = 64L << 20;

  public OriginDefinition {
    settings = Map.copyOf(settings);
  }

  public boolean holdsFiles() {
    return FILES.equals(role);
  }

  /// Creates a definition with default values.
  public static OriginDefinition of(String id, String kind, Map<String, String> settings) {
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
        null);
  }

  public OriginDefinition as(String newRole) {
    return draft().role(newRole).done();
  }

  public Draft draft() {
    return new Draft(this);
  }

  /// Builds a modified definition. Passing null to a setter keeps the current value.
  public static final class Draft {
    private final String id;
    private final String kind;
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
    private @Nullable String role;

    private Draft(OriginDefinition from) {
      id = from.id;
      kind = from.kind;
      settings = from.settings;
      priority = from.priority;
      domain = from.domain;
      enabled = from.enabled;
      readEnabled = from.readEnabled;
      writeEnabled = from.writeEnabled;
      reserveBytes = from.reserveBytes;
      capacityBytes = from.capacityBytes;
      costPerGb = from.costPerGb;
      sizeThresholdBytes = from.sizeThresholdBytes;
      weight = from.weight;
      role = from.role;
    }

    public Draft settings(@Nullable Map<String, String> said) {
      settings = said == null ? settings : said;
      return this;
    }

    public Draft priority(@Nullable Integer said) {
      priority = said == null ? priority : said;
      return this;
    }

    public Draft domain(@Nullable String said) {
      domain = said == null ? domain : said;
      return this;
    }

    public Draft enabled(@Nullable Boolean said) {
      enabled = said == null ? enabled : said;
      return this;
    }

    public Draft readEnabled(@Nullable Boolean said) {
      readEnabled = said == null ? readEnabled : said;
      return this;
    }

    public Draft writeEnabled(@Nullable Boolean said) {
      writeEnabled = said == null ? writeEnabled : said;
      return this;
    }

    public Draft reserveBytes(@Nullable Long said) {
      reserveBytes = said == null ? reserveBytes : said;
      return this;
    }

    public Draft capacityBytes(@Nullable Long said) {
      capacityBytes = said == null ? capacityBytes : said;
      return this;
    }

    public Draft costPerGb(@Nullable Double said) {
      costPerGb = said == null ? costPerGb : said;
      return this;
    }

    /// A negative value removes the threshold.
    public Draft sizeThresholdBytes(@Nullable Long said) {
      if (said != null) {
        sizeThresholdBytes = said < 0 ? null : said;
      }
      return this;
    }

    public Draft weight(@Nullable Double said) {
      weight = said == null ? weight : said;
      return this;
    }

    public Draft role(@Nullable String said) {
      role = said == null ? role : said;
      return this;
    }

    public OriginDefinition done() {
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
          role);
    }
  }
}
