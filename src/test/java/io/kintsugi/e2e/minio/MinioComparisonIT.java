package io.kintsugi.e2e.minio;

import static org.assertj.core.api.Assertions.assertThat;

import io.kintsugi.e2e.minio.ComparisonEpisode.Call;
import io.kintsugi.e2e.minio.ComparisonEpisode.Difference;
import io.kintsugi.e2e.support.NodeLogs;
import io.kintsugi.e2e.support.RunningMinio;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.concurrent.FutureTask;
import java.util.regex.Pattern;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;

/// Sends the same random sequences of S3 and `mc` calls, under several identities, to MinIO and to
/// a node, and compares the responses and the resulting state (F6).
///
/// The calls, the identities and the accepted differences are in `s3/comparison`. To repeat a
/// failure, run Maven with `-Dkintsugi.seed=N` for the seed that it names.
@ExtendWith(NodeLogs.class)
@Tag("long")
class MinioComparisonIT {
  private static final Path RESOURCES = Path.of("src/test/resources/s3/comparison");
  private static final Path TABLE = Path.of("docs/reference/minio-differences.md");
  private static final long FIRST_SEED = Long.getLong("kintsugi.seed", 1);
  private static final int SEEDS = Boolean.getBoolean("kintsugi.long") ? 8 : 1;
  private static final int EPISODES_PER_SEED = 6;
  private static final int MAX_SEQUENCES_SHOWN = 3;

  @TempDir private Path work;

  @Test
  void everyAcceptedDifferenceIsARowOfTheTable() throws IOException {
    var rows =
        Pattern.compile("(?m)^\\| \\*\\*(.+?)\\*\\*").matcher(Files.readString(TABLE)).results();

    assertThat(rows.map(row -> row.group(1)))
        .containsExactlyElementsOf(readSections("accepted.txt").keySet());
  }

  @Test
  void sameCallsHaveTheSameResults() throws Exception {
    var calls = readCalls();
    var accepted =
        readSections("accepted.txt").values().stream()
            .flatMap(String::lines)
            .filter(line -> !line.isBlank())
            .map(Pattern::compile)
            .toList();
    var unexpected = new ArrayList<Difference>();
    var minioHome = Files.createDirectory(work.resolve("minio"));
    var nodeHome = Files.createDirectory(work.resolve("kintsugi"));
    try (var minio = new RunningMinio(minioHome);
        var node = RunningMinio.startReplacement(work.resolve("node"), 0)) {
      var preparing = new FutureTask<>(() -> prepare(minioHome, minio.url()));
      Thread.startVirtualThread(preparing);
      var ours = prepare(nodeHome, node.s3Url());
      var theirs = preparing.get();
      for (long seed = FIRST_SEED; seed < FIRST_SEED + SEEDS; seed++) {
        var random = new Random(seed);
        int steps = 0;
        theirs.replaceUser("changing");
        ours.replaceUser("changing");
        for (int i = 0; i < EPISODES_PER_SEED; i++) {
          var name = "seed" + seed + "-" + i;
          var episode = new ComparisonEpisode(theirs, ours, calls, name, random.nextLong());
          episode.run().stream()
              .filter(each -> accepted.stream().noneMatch(p -> p.matcher(each.text()).matches()))
              .forEach(unexpected::add);
          steps += episode.stepCount();
        }
        System.out.printf("Compared seed=%d calls=%d%n", seed, steps);
      }
    }
    assertThat(unexpected.size()).withFailMessage(() -> describe(unexpected)).isZero();
  }

  private static ComparedServer prepare(Path home, String url) throws Exception {
    RunningMinio.administer(home, url, Files.readString(RESOURCES.resolve("identities.sh")));
    return new ComparedServer(home, url);
  }

  private static String describe(List<Difference> differences) {
    var text = new StringBuilder("MinIO => Kintsugi; the names of the buckets hold the seed:\n");
    differences.forEach(each -> text.append(each.text()).append('\n'));
    for (var each : differences.stream().limit(MAX_SEQUENCES_SHOWN).toList()) {
      text.append("\nSteps to ").append(each.text()).append('\n');
      each.steps().forEach(step -> text.append("  ").append(step).append('\n'));
    }
    return text.toString();
  }

  private static List<Call> readCalls() throws IOException {
    return readSections("calls.txt").entrySet().stream()
        .map(section -> {
          var title = section.getKey().split(" ", -1);
          return new Call(
              title[0], Integer.parseInt(title[1]), title[2].equals("root"), section.getValue());
        })
        .toList();
  }

  /// Returns the text under each line that starts with `== `, by the rest of that line.
  private static Map<String, String> readSections(String file) throws IOException {
    var result = new LinkedHashMap<String, String>();
    var sections = List.of(Files.readString(RESOURCES.resolve(file)).split("\n== ", -1));
    for (var section : sections.subList(1, sections.size())) {
      var titleAndText = (section + "\n").split("\n", 2);
      result.put(titleAndText[0], titleAndText[1]);
    }
    return result;
  }
}
