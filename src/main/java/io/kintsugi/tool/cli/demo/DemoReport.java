package io.kintsugi.tool.cli.demo;

import io.kintsugi.tool.cli.output.TextTable;
import io.kintsugi.tool.cli.output.UnitFormat;
import java.io.PrintStream;
import java.time.Duration;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;

/// Collects and prints the demo's final summary of results and phase timings.
final class DemoReport {
  private record Phase(String name, long bytes, Duration time) {}

  private final List<Phase> phases = new ArrayList<>();
  private final Map<String, String> results = new LinkedHashMap<>();

  /// Records a phase that ends now.
  void addPhase(String name, long bytes, long startNanos) {
    phases.add(new Phase(name, bytes, Duration.ofNanos(System.nanoTime() - startNanos)));
  }

  void addResult(String name, String value) {
    results.put(name, value);
  }

  void print(PrintStream out) {
    out.println();
    out.println("Report");
    var table = new TextTable("  RESULT", "");
    results.forEach((name, value) -> table.row("  " + name, value));
    table.print(out, "");
    out.println();
    var times = new TextTable("  PHASE", "TIME", "RATE");
    for (var phase : phases) {
      times.row(
          "  " + phase.name(),
          UnitFormat.seconds(phase.time()),
          phase.bytes() == 0 ? "-" : UnitFormat.rate(phase.bytes(), phase.time()));
    }
    times.print(out, "");
  }
}
