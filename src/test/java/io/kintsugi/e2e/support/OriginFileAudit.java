package io.kintsugi.e2e.support;

import io.kintsugi.core.format.JournalFileName;
import io.kintsugi.core.format.OriginMarker;
import io.kintsugi.core.format.PackName;
import io.kintsugi.core.format.SealedKeyRing;
import io.kintsugi.core.format.StoragePaths;
import io.kintsugi.core.format.WriteId;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.sql.SQLException;
import java.time.Instant;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.Set;

/// Finds leaked files on origins: files that nothing references and that GC would never delete.
///
/// A file is accounted for if it is one of the following:
/// - the origin marker or a journal file
/// - referenced by a location or garbage row
/// - an orphan: its write session is closed, expired or from a dead process, or its id is below the
///   session's low-water mark
/// - quarantined, marked for deletion and unreferenced
public final class OriginFileAudit {
  /// Selects the origin and name of each file that the rows of a table refer to.
  private static final String FILES_OF_TABLE =
      "SELECT DISTINCT origin_id || ' ' || coalesce(container, replace(write_id::text, '-', '')"
          + " || '.' || lpad(shard_index::text, 2, '0') || '.'"
          + " || replace(attempt_id::text, '-', '')) FROM ";

  private static final String MARKED_FOR_DELETION =
      "SELECT origin_id || ' ' || name FROM orphan_candidate WHERE state <> 'seen'";

  private static final String QUARANTINE = "quarantine";

  private final Path origins;
  private final Set<String> live;
  private final Set<String> referenced = new HashSet<>();
  private final Set<String> markedForDeletion;
  private final Set<String> endedSessions;
  private final Map<String, Long> lowWaters = new HashMap<>();
  private final boolean rebuilt;
  private int orphans;

  private OriginFileAudit(Path data, Instant crashedAt, boolean rebuilt)
      throws IOException, SQLException {
    this.rebuilt = rebuilt;
    origins = data.resolve("origins");
    var rows = new NodeDatabase(data);
    live =
        Set.copyOf(
            rows.query(
                FILES_OF_TABLE
                    + "location WHERE write_id IN (SELECT write_id FROM segment WHERE live)"));
    referenced.addAll(rows.query(FILES_OF_TABLE + "location"));
    referenced.addAll(rows.query(FILES_OF_TABLE + "garbage_shard"));
    markedForDeletion = Set.copyOf(rows.query(MARKED_FOR_DELETION));
    endedSessions =
        Set.copyOf(
            rows.query(
                "SELECT session_id FROM write_session WHERE closed IS NOT NULL"
                    + " OR lease_until < now() OR opened < '"
                    + crashedAt
                    + "'"));
    for (var session : rows.query("SELECT session_id || ' ' || low_watermark FROM write_session")) {
      var fields = session.split(" ", 2);
      lowWaters.put(fields[0], Long.parseLong(fields[1]));
    }
  }

  /// What an audit has found.
  ///
  /// @param orphans number of unreferenced files that GC can delete
  public record Result(List<String> leakedFiles, int orphans) {}

  /// Audits a node that is not writing.
  ///
  /// @param crashedAt when the previous node process exited
  /// @param rebuilt whether the catalog was rebuilt. It may then lack old sessions, which can no
  ///   longer commit
  public static Result run(Path data, Instant crashedAt, boolean rebuilt)
      throws IOException, SQLException {
    // List the files before reading rows, so that a concurrent write is not reported as a leak.
    List<Path> files;
    try (var paths = Files.walk(data.resolve("origins"))) {
      files = paths.filter(Files::isRegularFile).toList();
    }
    var audit = new OriginFileAudit(data, crashedAt, rebuilt);
    var leakedFiles = new ArrayList<String>();
    for (var file : files) {
      if (!audit.isAccountedFor(audit.origins.relativize(file))) {
        leakedFiles.add(file.toString());
      }
    }
    return new Result(leakedFiles, audit.orphans);
  }

  private boolean isAccountedFor(Path file) {
    var origin = file.getName(0).toString();
    var name = file.subpath(1, file.getNameCount()).toString();
    if (name.equals(OriginMarker.FILE_NAME)
        || name.equals(JournalFileName.MEMBERSHIP_PATH)
        || name.equals(JournalFileName.SPARE_MEMBERSHIP_PATH)
        || name.equals(SealedKeyRing.SPARE_PATH)
        || name.equals("journal/move")
        || name.equals("journal/ballast")) {
      return true;
    }
    if (file.getName(1).toString().equals(QUARANTINE)) {
      return isMarkedForDeletion(origin, file.getFileName().toString());
    }
    var shard = StoragePaths.parse(name);
    if (shard.isPresent()) {
      return referenced.contains(origin + " " + file.getFileName())
          || isOrphan(shard.get().attemptId());
    }
    var pack = PackName.parse(name);
    if (pack.isPresent()) {
      return referenced.contains(origin + " " + name)
          || isOrphan(new WriteId(pack.get().session(), pack.get().number()));
    }
    return name.startsWith(JournalFileName.DIRECTORY + "/")
        && JournalFileName.parse(file.getFileName().toString()).isPresent();
  }

  /// A rebuilt catalog only learns of quarantined files in the next GC pass. It may also have
  /// garbage or deleted segments in them again, because deletions are not journaled; GC then
  /// restores the files and deletes them once more.
  private boolean isMarkedForDeletion(String origin, String fileName) {
    var shard = StoragePaths.parseFileName(fileName).map(StoragePaths.ShardName::path);
    var path = shard.isPresent() ? shard : PackName.parseFileName(fileName).map(PackName::path);
    var references = rebuilt ? live : referenced;
    return path.isPresent()
        && (rebuilt || markedForDeletion.contains(origin + " " + path.get()))
        && !references.contains(origin + " " + fileName)
        && !references.contains(origin + " " + path.get());
  }

  private boolean isOrphan(WriteId writer) {
    var session = HexFormat.of().toHexDigits(writer.session());
    var lowWater = lowWaters.get(session);
    boolean orphan =
        lowWater == null ? rebuilt : endedSessions.contains(session) || writer.counter() < lowWater;
    orphans += orphan ? 1 : 0;
    return orphan;
  }
}
