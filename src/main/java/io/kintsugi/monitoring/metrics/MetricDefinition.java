package io.kintsugi.monitoring.metrics;

import io.kintsugi.core.Pure;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Optional;

/// Name, type, unit and help text of the node-wide metrics that can be queried over a period.
@Pure
enum MetricDefinition {
  OBJECTS("objects_total", "objects", Kind.GAUGE, "count", "Total number of objects in the system"),
  SCAN_RATE("scan_rate_objects_per_second", "scan_rate", Kind.GAUGE, "ops", "Object scanning rate"),
  HEAL_SUCCESS_RATE(
      "heal_success_rate", "heal_success", Kind.GAUGE, "ratio", "Healing operation success rate"),
  ISSUES_CRITICAL("critical"),
  ISSUES_HIGH("high"),
  ISSUES_MEDIUM("medium"),
  ISSUES_LOW("low"),
  BYTES("stored_bytes", "bytes", Kind.GAUGE, "bytes", "Total size of all objects"),
  BUCKETS("buckets", "buckets", Kind.GAUGE, "count", "Total number of buckets"),
  OBJECTS_UNREADABLE(
      "objects_unreadable",
      "objects_lost",
      Kind.GAUGE,
      "count",
      "Objects that are unreadable because too many shards are unavailable"),
  OBJECTS_WITHOUT_SPARE(
      "objects_without_spare",
      "objects_bare",
      Kind.GAUGE,
      "count",
      "Objects that would not survive the loss of another shard, or of one of several disks or servers"),
  SCANS_RUNNING("scans_running", "scans", Kind.GAUGE, "count", "Running scans"),
  SCAN_BYTES_RATE(
      "scan_rate_bytes_per_second", "scan_bytes_rate", Kind.GAUGE, "bps", "Byte scanning rate"),
  SCANS_COMPLETED(
      "scans_completed_total",
      "scans_completed",
      Kind.COUNTER,
      "count",
      "Scans completed since this node started"),
  HEALS_DUE("heal_queue_due", "heal_queue", Kind.GAUGE, "count", "Heal tasks ready to run"),
  HEALS_WAITING(
      "heal_queue_waiting", "heal_waiting", Kind.GAUGE, "count", "Heal tasks waiting for a retry"),
  HEALS_RUNNING("heal_queue_running", "heals_running", Kind.GAUGE, "count", "Running heal tasks"),
  HEALS_UNRECOVERABLE(
      "heal_queue_unrecoverable",
      "heals_unrecoverable",
      Kind.GAUGE,
      "count",
      "Segments that currently cannot be reconstructed"),
  HEALS_COMPLETED(
      "heals_completed_total",
      "heals_completed",
      Kind.COUNTER,
      "count",
      "Segments healed since the catalog was created"),
  HEALS_FAILED(
      "heals_failed_total",
      "heals_failed",
      Kind.COUNTER,
      "count",
      "Failed heal attempts since the catalog was created"),
  SHARDS_REPAIRED(
      "shards_repaired_total",
      "shards_repaired",
      Kind.COUNTER,
      "count",
      "Shards repaired since this node started"),
  BYTES_REPAIRED(
      "repaired_bytes_total",
      "repaired_bytes",
      Kind.COUNTER,
      "bytes",
      "Bytes written by heals since this node started"),
  COLLECTED_BYTES(
      "collected_bytes_total",
      "collected_bytes",
      Kind.COUNTER,
      "bytes",
      "Bytes reclaimed by garbage collection since this node started"),
  ORPHANS(
      "orphans", "orphans", Kind.GAUGE, "count", "Unreferenced files that are not yet quarantined"),
  QUARANTINE_BYTES(
      "quarantine_bytes", "quarantine", Kind.GAUGE, "bytes", "Bytes in quarantine on the origins"),
  ORIGINS("origins", "origins", Kind.GAUGE, "count", "Registered origins"),
  ORIGINS_HEALTHY("origins_healthy", "healthy_origins", Kind.GAUGE, "count", "Healthy origins"),
  ORIGIN_BYTES(
      "origins_capacity_bytes",
      "origins_capacity",
      Kind.GAUGE,
      "bytes",
      "Total capacity of all origins"),
  ORIGIN_FREE_BYTES(
      "origins_free_bytes", "origins_free", Kind.GAUGE, "bytes", "Free space of all origins"),
  CATALOG_FREE_BYTES(
      "catalog_free_bytes",
      "catalog_free",
      Kind.GAUGE,
      "bytes",
      "Free space on the embedded database's file system");

  enum Kind {
    GAUGE,
    COUNTER
  }

  static final String PREFIX = "kintsugi_";

  private final String metricName;
  private final String alias;
  private final Kind kind;
  private final String unit;
  private final String help;
  private final String severity;

  MetricDefinition(String metricName, String alias, Kind kind, String unit, String help) {
    this.metricName = metricName;
    this.alias = alias;
    this.kind = kind;
    this.unit = unit;
    this.help = help;
    severity = "";
  }

  /// Defines the issue counter for one severity.
  MetricDefinition(String severity) {
    metricName = "health_issues_total";
    alias = "health_issues";
    kind = Kind.COUNTER;
    unit = "count";
    help = "Total health issues detected";
    this.severity = severity;
  }

  /// Returns the name used in REST responses; Prometheus adds [#PREFIX].
  String metricName() {
    return metricName;
  }

  Kind kind() {
    return kind;
  }

  String unit() {
    return unit;
  }

  String help() {
    return help;
  }

  Map<String, String> labels() {
    return severity.isEmpty() ? Map.of() : Map.of("severity", severity);
  }

  /// Finds the series with this name or alias. The prefix is optional.
  static Optional<List<MetricDefinition>> findByName(String name) {
    var unprefixed = HistoryRecorder.withoutPrefix(name);
    var matches =
        Arrays.stream(values())
            .filter(definition ->
                definition.metricName.equals(unprefixed) || definition.alias.equals(unprefixed))
            .toList();
    return matches.isEmpty() ? Optional.empty() : Optional.of(matches);
  }

  static List<String> names() {
    return Arrays.stream(values()).map(MetricDefinition::metricName).distinct().toList();
  }
}
