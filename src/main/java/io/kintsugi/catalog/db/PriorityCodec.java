package io.kintsugi.catalog.db;

import io.kintsugi.contract.model.Priority;
import io.kintsugi.contract.model.Severity;
import io.kintsugi.core.Pure;
import java.util.List;

/// Converts priorities and severities to and from the integers stored in the database.
@Pure
public final class PriorityCodec {
  private static final List<Priority> ALL = List.of(Priority.values());
  private static final List<Severity> SEVERITIES = List.of(Severity.values());

  private PriorityCodec() {}

  public static int number(Priority priority) {
    return ALL.indexOf(priority);
  }

  public static Priority of(int number) {
    return ALL.get(number);
  }

  public static int number(Severity severity) {
    return SEVERITIES.indexOf(severity);
  }

  public static Severity severity(int number) {
    return SEVERITIES.get(number);
  }
}
