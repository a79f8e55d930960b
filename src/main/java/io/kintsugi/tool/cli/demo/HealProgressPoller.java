package io.kintsugi.tool.cli.demo;

import io.kintsugi.tool.cli.connection.AdminApiClient;

/// Tracks the demo's heal phase by counting fully redundant objects in the durability report.
final class HealProgressPoller {
  /// The healer may be idle briefly between two heals.
  private static final int REQUIRED_IDLE_POLLS = 4;

  private final AdminApiClient api;
  private final long lost;
  private long total;
  private long fullyRedundant;
  private int idlePolls;

  /// @param lost how many objects cannot be healed
  HealProgressPoller(AdminApiClient api, long lost) {
    this.api = api;
    this.lost = lost;
  }

  /// Refreshes the counts and returns true once all recoverable objects are healed.
  boolean poll() {
    total = 0;
    fullyRedundant = 0;
    for (var bucket : api.get("/api/v1/durability").path("buckets")) {
      for (var spare : bucket.path("objects_by_spare").properties()) {
        total += spare.getValue().asLong();
        if (Integer.parseInt(spare.getKey()) >= bucket.at("/layout/m").asInt()) {
          fullyRedundant += spare.getValue().asLong();
        }
      }
    }
    boolean idle =
        fullyRedundant + lost >= total
            && api.get("/status/health").at("/subsystems/heal/status").asText().equals("Idle");
    idlePolls = idle ? idlePolls + 1 : 0;
    return idlePolls >= REQUIRED_IDLE_POLLS;
  }

  double fraction() {
    return total == 0 ? 0 : (double) fullyRedundant / total;
  }

  String detail() {
    return "%d of %d objects intact".formatted(fullyRedundant, total);
  }
}
