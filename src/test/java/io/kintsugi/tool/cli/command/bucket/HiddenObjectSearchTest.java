package io.kintsugi.tool.cli.command.bucket;

import static org.assertj.core.api.Assertions.assertThat;

import io.kintsugi.tool.cli.connection.AdminApiClient;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class HiddenObjectSearchTest {
  @TempDir private Path work;

  private final HiddenObjectSearch search = new HiddenObjectSearch(AdminApiClient.object());

  private Path createDrive(String id) throws IOException {
    var system = Files.createDirectories(work.resolve(id).resolve(".minio.sys"));
    var format = "{'xl':{'this':'%s','sets':[['a','b'],['c','d']]}}".formatted(id);
    Files.writeString(system.resolve("format.json"), format.replace('\'', '"'));
    return work.resolve(id);
  }

  @Test
  void searchIsPartialUntilItCoversADriveOfEachErasureSet() throws IOException {
    search.searchDrive(createDrive("a"));
    search.searchDrive(createDrive("b"));
    assertThat(search.takeBatch().at("/hidden_search/partial").asBoolean()).isTrue();

    search.searchDrive(createDrive("d"));
    assertThat(search.takeBatch().at("/hidden_search/partial").asBoolean()).isFalse();
  }

  @Test
  void onlyTheLastBatchCompletesTheSearch() {
    IntStream.range(0, 2_001).forEach(i -> search.addName("bucket/" + i));

    assertThat(search.takeBatch().at("/hidden_search/partial").asBoolean()).isTrue();
    assertThat(search.takeBatch().at("/hidden_search/partial").asBoolean()).isFalse();
  }

  @Test
  void objectWithDamagedMetadataIsNamedWithoutVersions() throws IOException {
    var drive = createDrive("a");
    var hidden = Files.createDirectories(drive.resolve("bucket/a/b"));
    Files.writeString(hidden.resolve("xl.meta"), "XL2 ");
    Files.writeString(hidden.resolveSibling("xl.meta"), "");

    search.searchDrive(drive);

    var batch = search.takeBatch();
    assertThat(HiddenObjectSearch.texts(batch.path("hidden_keys"))).containsExactly("bucket/a/b");
    assertThat(batch.at("/hidden_search/versions")).isEmpty();
  }
}
