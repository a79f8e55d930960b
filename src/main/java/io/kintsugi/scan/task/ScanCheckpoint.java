package io.kintsugi.scan.task;

import io.kintsugi.core.Pure;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/// The position from which a scan resumes. Stored as JSON in the catalog.
///
/// @param started whether the units have been listed at least once
/// @param priorityUnits units scanned first because they hold data of a priority bucket
/// @param lastUnit the end of the contiguous run of finished units, or null
/// @param inPriorityUnits whether `lastUnit` is a priority unit
/// @param fraction progress from 0 to 1
/// @param incarnations the origin incarnations when the scan started
/// @param reason why the scan ended early, or null
@Pure
public record ScanCheckpoint(
    boolean begun,
    List<String> first,
    @Nullable String leaf,
    boolean inFirst,
    ScanCounters figures,
    long objectsTotal,
    double fraction,
    long activeMillis,
    Map<String, String> incarnations,
    @Nullable String reason) {
  public static final ScanCheckpoint START = start(0);

  public ScanCheckpoint {
    first = List.copyOf(first);
    incarnations = Map.copyOf(incarnations);
  }

  public static ScanCheckpoint start(long objectsTotal) {
    return new ScanCheckpoint(
        false, List.of(), null, false, ScanCounters.NONE, objectsTotal, 0, 0, Map.of(), null);
  }

  ScanCheckpoint because(String why) {
    return new ScanCheckpoint(
        begun,
        first,
        leaf,
        inFirst,
        figures,
        objectsTotal,
        fraction,
        activeMillis,
        incarnations,
        why);
  }
}
