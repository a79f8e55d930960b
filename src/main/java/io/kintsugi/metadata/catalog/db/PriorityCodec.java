package io.kintsugi.metadata.catalog.db;

import io.kintsugi.contract.model.heal.Priority;
import io.kintsugi.contract.model.scan.Severity;
import io.kintsugi.core.Pure;
import java.util.List;

/// Converts priorities and severities to and from the integers stored in the database.
@Pure
public final class PriorityCodec {
  private static final List<Priority> PRIORITIES = List.of(Priority.values());
  private static final List<Severity> SEVERITIES = List.of(Severity.values());

  private PriorityCodec() {}

  public static int encode(Priority priority) {
    return PRIORITIES.indexOf(priority);
  }

  public static Priority decodePriority(int number) {
    return PRIORITIES.get(number);
  }

  public static int encode(Severity severity) {
    return SEVERITIES.indexOf(severity);
  }

  public static Severity decodeSeverity(int number) {
    return SEVERITIES.get(number);
  }
}
