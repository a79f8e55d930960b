package io.kintsugi.extract;

import static org.assertj.core.api.Assertions.assertThat;

import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/// Extracts the data that earlier builds wrote, and compares it with what they served.
@Tag("slow")
class ExtractCompatibilityTest {
  @TempDir private Path directory;

  @Test
  void extractsEveryStoredFixture() throws Exception {
    try (var fixtures = Files.list(Path.of("src/test/resources/compatibility"))) {
      for (var fixture :
          fixtures.filter(path -> Files.exists(path.resolve("objects.tsv"))).toList()) {
        verify(fixture, Files.createDirectory(directory.resolve(fixture.getFileName())));
      }
    }
  }

  private static void verify(Path fixture, Path data) throws Exception {
    assertThat(
            new ProcessBuilder(
                    "tar",
                    "--no-same-owner",
                    "-C",
                    data.toString(),
                    "-xzf",
                    fixture.resolve("data.tar.gz").toString())
                .start()
                .waitFor())
        .isZero();
    List<Path> disks;
    try (var origins = Files.list(data.resolve("origins"))) {
      disks = origins.sorted().toList();
    }
    var run =
        ExtractRun.of(
                disks,
                data.resolve("out"),
                Map.of(),
                "--versions",
                "--key-file",
                data.resolve("cluster.key").toString())
            .expectExit(0);
    var lines = new ArrayList<String>();
    for (var entry : run.manifest()) {
      var name =
          String.join(
              "\t", entry.bucket(), entry.key(), entry.version(), String.valueOf(entry.current()));
      lines.add(
          entry.deleteMarker()
              ? "marker\t" + name
              : String.join(
                  "\t",
                  "version",
                  name,
                  '"' + entry.etag() + '"',
                  run.sha256(entry),
                  entry.contentType(),
                  entry.headers().get("cache-control"),
                  entry.metadata().get("owner")));
    }
    assertThat(lines)
        .containsExactlyInAnyOrderElementsOf(
            Files.readAllLines(fixture.resolve("objects.tsv")).stream()
                .filter(line -> line.matches("(version|marker)\t.*"))
                .toList());
  }
}
