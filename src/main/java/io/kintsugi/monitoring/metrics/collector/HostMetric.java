package io.kintsugi.monitoring.metrics.collector;

/// The gauges that [HostCollector]s report.
public enum HostMetric {
  CPU_USAGE("cpu_usage_ratio", "host_cpu_usage_ratio", "Busy fraction of the host's CPUs"),
  MEMORY_USED("memory_used_bytes", "host_memory_used_bytes", "Host memory that is not available"),
  MEMORY_TOTAL("memory_total_bytes", "host_memory_size_bytes", "Physical memory of the host"),
  DISK_USED(
      "disk_used_bytes",
      "host_disk_used_bytes",
      "Unavailable space on the data directory's file system"),
  DISK_TOTAL(
      "disk_total_bytes", "host_disk_size_bytes", "Size of the data directory's file system"),
  UPTIME("uptime_seconds", "host_uptime_seconds", "Time since the host booted"),
  SCST_TARGETS("total_targets", "scst_targets", "SCST targets"),
  SCST_ACTIVE_TARGETS("active_targets", "scst_targets_active", "Enabled SCST targets"),
  SCST_LUNS("total_luns", "scst_luns", "LUNs of all SCST targets and initiator groups"),
  SCST_INITIATORS(
      "total_initiators",
      "scst_initiators",
      "Distinct initiators that are configured or logged in"),
  SCST_SESSIONS("sessions", "scst_sessions", "Open SCST sessions"),
  TAPE_LIBRARIES("total_libraries", "tape_libraries", "Physical medium changers"),
  TAPE_DRIVES("total_drives", "tape_drives", "Physical tape drives"),
  TAPE_SLOTS("total_slots", "tape_slots", "Slots of the physical libraries"),
  TAPE_OCCUPIED_SLOTS("occupied_slots", "tape_slots_occupied", "Slots that hold a tape"),
  VTL_LIBRARIES("total_libraries", "vtl_libraries", "Configured virtual libraries"),
  VTL_DRIVES("total_drives", "vtl_drives", "Configured virtual drives"),
  VTL_TAPES("total_tapes", "vtl_tapes", "Virtual tapes in the libraries"),
  VTL_ACTIVE_DRIVES("active_drives", "vtl_drives_active", "Virtual drives whose daemon is running"),
  VTL_LOADED_TAPES("loaded_tapes", "vtl_tapes_loaded", "Virtual tapes that are in a drive");

  private final String key;
  private final String metricName;
  private final String help;

  HostMetric(String key, String metricName, String help) {
    this.key = key;
    this.metricName = metricName;
    this.help = help;
  }

  /// Returns the name within the group of a snapshot.
  String key() {
    return key;
  }

  /// Returns the Prometheus name without its prefix.
  public String metricName() {
    return metricName;
  }

  public String help() {
    return help;
  }
}
