package io.kintsugi.tool.cli.output;

import java.io.Console;
import java.io.PrintStream;
import java.util.Locale;
import java.util.Optional;

/// A progress bar that redraws in place on a terminal and otherwise prints a line every 10%.
public final class ProgressBar {
  private static final int WIDTH = 30;
  private static final int LINE_WIDTH = 100;
  private static final int STEPS = 10;

  private final PrintStream out;
  private final boolean terminal;
  private final String label;
  private int lastStep = -1;
  private String lastLine = "";
  private String lastWait = "";

  public ProgressBar(PrintStream out, String label) {
    this(out, label, onTerminal());
  }

  public ProgressBar(PrintStream out, String label, boolean terminal) {
    this.out = out;
    this.label = label;
    this.terminal = terminal;
  }

  private static boolean onTerminal() {
    return Optional.ofNullable(System.console()).map(Console::isTerminal).orElse(false);
  }

  public synchronized void show(double fraction, String detail) {
    double bounded = Math.clamp(fraction, 0, 1);
    int filled = (int) (bounded * WIDTH);
    var line =
        String.format(
            Locale.ROOT,
            "%s [%s%s] %3d%% %s",
            label,
            "#".repeat(filled),
            ".".repeat(WIDTH - filled),
            (int) (bounded * 100),
            detail);
    int step = (int) (bounded * STEPS);
    if (terminal) {
      out.write('\r');
      out.print(line + " ".repeat(Math.max(0, LINE_WIDTH - line.length())));
      out.flush();
    } else if (step != lastStep && !line.equals(lastLine)) {
      out.println(line);
    }
    lastStep = step;
    lastLine = line;
  }

  /// Shows why the work stands still. A new reason gets a line; new figures in it do not.
  public synchronized void showWait(double fraction, String reason) {
    var words = reason.replaceAll("[\\d.]", "");
    lastStep = words.equals(lastWait) ? lastStep : -1;
    lastWait = words;
    show(fraction, reason);
  }

  public synchronized void end() {
    if (terminal && !lastLine.isEmpty()) {
      out.println();
    }
  }
}
