package io.kintsugi.testing.generator;

import java.util.function.IntUnaryOperator;

/// What a generated store holds.
///
/// @param objects in one bucket; nine in ten are small
/// @param backups completed multipart uploads, each with `parts` parts of 32 MiB
/// @param tenants each has a user, a key, and a bucket with a quota and four objects
/// @param versions of one key
/// @param days of history, with a restart on each; see [HistoryGenerator]
public record StoreShape(int objects, int backups, int parts, int tenants, int versions, int days) {
  public static StoreShape ofObjects(int objects) {
    return new StoreShape(objects, 0, 0, 0, 0, 0);
  }

  /// Returns a store of `bin/torture aged`.
  public static StoreShape named(String name) {
    return switch (name) {
      case "objects" -> ofObjects(10_000_000);
      case "backups" -> new StoreShape(0, 300, 10_000, 0, 0, 0);
      case "tenants" -> new StoreShape(0, 0, 0, 10_000, 0, 0);
      case "history" -> new StoreShape(0, 0, 0, 0, 100_000, 1_095);
      default -> throw new IllegalArgumentException("Unknown store: " + name);
    };
  }

  /// Scales everything but the size of a backup.
  public StoreShape scaledTo(int percent) {
    IntUnaryOperator scale = count -> Math.toIntExact(Math.ceilDiv((long) count * percent, 100));
    return new StoreShape(
        scale.applyAsInt(objects),
        scale.applyAsInt(backups),
        parts,
        scale.applyAsInt(tenants),
        scale.applyAsInt(versions),
        scale.applyAsInt(days));
  }
}
