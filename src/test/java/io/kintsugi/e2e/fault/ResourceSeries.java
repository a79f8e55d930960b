package io.kintsugi.e2e.fault;

import java.util.ArrayList;
import java.util.List;
import java.util.Locale;

/// Evenly spaced samples of one resource, and the decision whether they have levelled off.
///
/// The first third of the samples is warm-up. The level of the last third may exceed that of the
/// middle third only by a tolerance. Steady growth from zero exceeds it by at least 50 %.
final class ResourceSeries {
  /// How the samples of a third are reduced to its level.
  enum Level {
    /// For a value that fluctuates with the requests in progress.
    MEDIAN,
    /// For a value that grows until it is cut back.
    PEAK
  }

  private final String name;
  private final Level level;
  private final int tolerancePercent;
  private final List<Double> samples = new ArrayList<>();

  ResourceSeries(String name, Level level, int tolerancePercent) {
    this.name = name;
    this.level = level;
    this.tolerancePercent = tolerancePercent;
  }

  String name() {
    return name;
  }

  void add(double sample) {
    samples.add(sample);
  }

  double latest() {
    return samples.getLast();
  }

  boolean hasLevelledOff() {
    return levelOfThird(2) <= levelOfThird(1) * (100 + tolerancePercent) / 100;
  }

  private double levelOfThird(int index) {
    var sorted =
        samples.subList(index * samples.size() / 3, (index + 1) * samples.size() / 3).stream()
            .sorted()
            .toList();
    return level == Level.PEAK ? sorted.getLast() : sorted.get(sorted.size() / 2);
  }

  @Override
  public String toString() {
    return String.format(
        Locale.ROOT,
        "%s: %s by third %.1f, %.1f, %.1f (%+.1f %%, at most +%d %%)",
        name,
        level.name().toLowerCase(Locale.ROOT),
        levelOfThird(0),
        levelOfThird(1),
        levelOfThird(2),
        100 * (levelOfThird(2) / levelOfThird(1) - 1),
        tolerancePercent);
  }
}
