package io.kintsugi.node;

import static org.assertj.core.api.Assertions.assertThat;

import io.kintsugi.contract.origin.OriginDefinition;
import io.kintsugi.contract.origin.OriginKind;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

class LayoutReportTest {
  /// Treats the first element of each path as its device.
  private static List<String> describe(String... paths) {
    var origins =
        Stream.of(paths)
            .map(path ->
                OriginDefinition.of(path.replace("/", ""), OriginKind.LOCAL, Map.of("path", path)))
            .toList();
    return LayoutReport.describe(
        paths.length,
        LayoutReport.locate(origins, path -> Optional.of(path.getName(0).toString()), true));
  }

  @Test
  void saysHowManyLossesTheLayoutSurvives() {
    assertThat(describe("/a")).singleElement().asString().contains("1+0", "no redundancy");
    assertThat(describe("/a", "/b", "/c"))
        .containsExactly("layout 2+1 on 3 origins: new buckets survive the loss of 1 origin");
  }

  @Test
  void clusterNodeReportsSharedDevicesButClaimsNoLayout(@TempDir Path directory) {
    var origins =
        Stream.of("a", "b")
            .map(id ->
                OriginDefinition.of(
                    id, OriginKind.LOCAL, Map.of("path", directory.resolve(id).toString())))
            .toList();
    assertThat(String.join("\n", LayoutReport.describeClusterNode(origins)))
        .contains("depends on the whole cluster", "count as one failure domain")
        .doesNotContain("survive");
  }

  @Test
  void countsOriginsOnOneDeviceAsOne() {
    assertThat(describe("/a/1", "/b", "/a/2", "/c", "/a/3"))
        .containsExactly(
            "layout 2+1 on 5 origins: new buckets survive the loss of 1 of 3 failure domains",
            "warning: /a/1, /a/2, /a/3 are on the same device, and count as one failure domain");
    assertThat(String.join("\n", describe("/a/1", "/a/2", "/a/3", "/a/4")))
        .contains("layout 2+2", "single point of failure")
        .doesNotContain("survive");
  }

  @Test
  @Timeout(value = 30, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
  void omitsAMountThatHangs() {
    var origins =
        Stream.of("/a", "/hung", "/b")
            .map(path ->
                OriginDefinition.of(path.replace("/", ""), OriginKind.LOCAL, Map.of("path", path)))
            .toList();
    var hung = new CompletableFuture<Optional<String>>();
    var lines =
        LayoutReport.describe(
            3,
            LayoutReport.locate(
                origins, path -> path.endsWith("hung") ? hung.join() : Optional.of("sda"), true));
    hung.complete(Optional.empty());
    assertThat(lines.getLast()).startsWith("warning: /a, /b are on the same device");
  }
}
