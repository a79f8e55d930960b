package io.kintsugi.common.config;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.kintsugi.core.MemoryBudgets;
import io.kintsugi.maintenance.scan.ScanVerticle;
import io.vertx.core.ThreadingModel;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/// Tests parsing and validation of `verticles.json` (F1).
class VerticleDeploymentConfigTest {
  private static final String SCAN = "io.kintsugi.maintenance.scan.ScanVerticle";

  @TempDir private Path directory;

  private VerticleDeploymentConfig read(String json) throws IOException {
    return VerticleDeploymentConfig.read(
        Files.writeString(directory.resolve("verticles.json"), json));
  }

  private void assertRejected(String json, String... messageParts) {
    assertThatThrownBy(() -> read(json))
        .isInstanceOf(StartupException.class)
        .hasMessageContainingAll(messageParts);
  }

  private static String scan(String extraFields) {
    return "{\"verticles\":{\"scan\":{\"class\":\"" + SCAN + "\"" + extraFields + "}}}";
  }

  @Test
  void appliesDefaults() throws IOException {
    assertThat(read(scan("")).entries())
        .containsExactly(
            new VerticleDeploymentConfig.Entry(
                "scan", ScanVerticle.class, true, 1, ThreadingModel.EVENT_LOOP, Map.of()));
  }

  @ParameterizedTest
  @CsvSource({"1, 4096, 2", "16, 4096, 16", "16, 256, 2", "16, 1024, 5", "128, 65536, 64"})
  void sizesDataPathFromCoresAndHeap(int cores, long heapMebibytes, int instances) {
    assertThat(
            VerticleDeploymentConfig.dataPathInstances(
                cores, new MemoryBudgets(heapMebibytes << 20)))
        .isEqualTo(instances);
  }

  @Test
  void parsesAllOptions() throws IOException {
    var extraFields =
        ",\"required\":false,\"instances\":3,\"threadingModel\":\"VIRTUAL_THREAD\","
            + "\"config\":{\"depth\":7}";
    assertThat(read(scan(extraFields).replace("\"scan\"", "\"object\"")).entries())
        .containsExactly(
            new VerticleDeploymentConfig.Entry(
                "object",
                ScanVerticle.class,
                false,
                3,
                ThreadingModel.VIRTUAL_THREAD,
                Map.of("depth", 7)));
  }

  @Test
  void preservesFileOrder() throws IOException {
    var json =
        """
        {"verticles": {
          "scan": {"class": "io.kintsugi.maintenance.scan.ScanVerticle"},
          "catalog": {"class": "io.kintsugi.metadata.catalog.CatalogVerticle"},
          "heal": {"class": "io.kintsugi.maintenance.heal.HealVerticle"}}}
        """;
    assertThat(read(json).entries())
        .extracting(VerticleDeploymentConfig.Entry::name)
        .containsExactly("scan", "catalog", "heal");
  }

  @Test
  void rejectsUnknownKey() {
    assertRejected(scan(",\"instanses\":2"), "verticles.json", "instanses", "instances");
    assertRejected("{\"verticle\":{}}", "verticle", "verticles");
  }

  @Test
  void rejectsMissingOrInvalidClass() {
    assertRejected("{\"verticles\":{\"scan\":{}}}", "scan", "'class' is missing");
    assertRejected(
        "{\"verticles\":{\"scan\":{\"class\":\"io.kintsugi.Nope\"}}}", "class not found", "Nope");
    assertRejected("{\"verticles\":{\"scan\":{\"class\":\"java.lang.String\"}}}", "not a verticle");
  }

  @Test
  void rejectsInvalidThreadingModelOrInstanceCount() {
    assertRejected(scan(",\"threadingModel\":\"GREEN\""), "scan", "threadingModel", "GREEN");
    assertRejected(scan(",\"instances\":0"), "scan", "instances", "0");
    assertRejected(scan(",\"instances\":65"), "65");
    assertRejected(scan(",\"instances\":\"many\""), "cannot be read");
  }

  @Test
  void rejectsMultipleInstancesOfStatefulVerticle() {
    assertRejected(scan(",\"instances\":2"), "scan", "one instance");
    var entry = "\"scan\":{\"class\":\"" + SCAN + "\"}";
    assertRejected("{\"verticles\":{" + entry + "," + entry + "}}", "scan");
  }

  @Test
  void rejectsMissingOrEmptyFile() {
    assertRejected("{}", "missing or empty");
    assertRejected("{\"verticles\":{}}", "missing or empty");
    assertRejected("{", "cannot be read");
    assertRejected("null", "missing or empty");
    assertRejected("{\"verticles\":{\"scan\":null}}", "scan");
    assertThatThrownBy(() -> VerticleDeploymentConfig.read(directory.resolve("none.json")))
        .isInstanceOf(StartupException.class)
        .hasMessageContaining("none.json");
  }
}
