package io.kintsugi.gateway.rest;

import io.kintsugi.contract.origin.OriginFileReadContract.Fingerprint;
import io.kintsugi.contract.origin.OriginFileReadContract.UnreadablePath;
import io.kintsugi.contract.tree.TreeMaintenanceContract.CorruptReplica;
import io.kintsugi.contract.tree.TreeMaintenanceContract.MaintenanceStatus;
import io.kintsugi.contract.tree.TreeMaintenanceContract.MirrorProgress;
import io.kintsugi.contract.tree.TreeMaintenanceContract.ReplicaHealState;
import io.kintsugi.contract.tree.TreeMaintenanceContract.SourceProgress;
import io.kintsugi.contract.tree.TreeMaintenanceContract.Verification;
import java.time.Instant;
import java.util.List;

/// A sample maintenance status that exercises every part of the response.
final class TreeMaintenanceSamples {
  private static final Instant AT = Instant.parse("2026-01-02T03:04:05Z");

  static final MaintenanceStatus ALL =
      new MaintenanceStatus(
          new Verification(
              "photos",
              AT,
              null,
              List.of(
                  new SourceProgress(
                      "nas",
                      "photos",
                      "a/b.jpg",
                      false,
                      7,
                      700,
                      600,
                      1,
                      1,
                      null,
                      List.of(new UnreadablePath("lost+found/", "permission denied: lost+found")),
                      List.of()),
                  new SourceProgress(
                      "box",
                      "",
                      "",
                      false,
                      0,
                      0,
                      0,
                      0,
                      0,
                      "does not answer",
                      List.of(),
                      List.of())),
              null),
          AT.plusSeconds(60),
          List.of(
              new CorruptReplica(
                  "nas",
                  "photos/a.jpg",
                  new Fingerprint(5, AT, null),
                  "1".repeat(64),
                  "2".repeat(64),
                  ReplicaHealState.UNRECOVERABLE,
                  "No other replica has the expected content")),
          new MirrorProgress(AT, AT, 9, 2, 1000, 100, 1200, 1, "nas: full"),
          null,
          List.of());

  private TreeMaintenanceSamples() {}
}
