package io.kintsugi.storage.driver;

import java.io.PrintWriter;
import java.io.StringWriter;

/// Renders an exception as it would appear in a log.
public final class StackTraces {
  private StackTraces() {}

  public static String render(Throwable thrown) {
    var text = new StringWriter();
    thrown.printStackTrace(new PrintWriter(text));
    return text.toString();
  }
}
