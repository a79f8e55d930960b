package io.kintsugi.rest;

import io.kintsugi.contract.TreeMaintenanceContract.Damage;
import io.kintsugi.contract.TreeMaintenanceContract.Mirroring;
import io.kintsugi.contract.TreeMaintenanceContract.SourceVerified;
import io.kintsugi.contract.TreeMaintenanceContract.TreeCare;
import io.kintsugi.contract.TreeMaintenanceContract.Verification;
import io.kintsugi.contract.origin.OriginFileReadContract.FileStamp;
import io.kintsugi.contract.origin.OriginFileReadContract.UnreadPath;
import java.time.Instant;
import java.util.List;

/// A sample maintenance status that exercises every part of the response.
final class TreeCares {
  private static final Instant AT = Instant.parse("2026-01-02T03:04:05Z");

  static final TreeCare ALL =
      new TreeCare(
          new Verification(
              "photos",
              AT,
              null,
              List.of(
                  new SourceVerified(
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
                      List.of(new UnreadPath("lost+found/", "permission denied: lost+found"))),
                  new SourceVerified("box", "", "", false, 0, 0, 0, 0, 0, "does not answer"))),
          AT.plusSeconds(60),
          List.of(
              new Damage(
                  "nas",
                  "photos/a.jpg",
                  new FileStamp(5, AT, null),
                  "1".repeat(64),
                  "2".repeat(64),
                  Damage.UNMENDABLE,
                  "No other replica has the expected content")),
          new Mirroring(AT, AT, 9, 2, 1000, 100, 1200, 1, "nas: full"));

  private TreeCares() {}
}
