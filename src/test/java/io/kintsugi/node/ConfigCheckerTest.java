package io.kintsugi.node;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.kintsugi.common.config.SecretFile;
import io.kintsugi.common.config.ServeOptions;
import io.kintsugi.common.config.VerticleDeploymentConfig;
import io.kintsugi.core.format.ClusterKey;
import io.kintsugi.core.format.OriginMarker;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.OutputStream;
import java.io.PrintStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Instant;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import picocli.CommandLine;

class ConfigCheckerTest {
  private static final String KEY = "5a".repeat(32);

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      textBlock =
          """
          kintsugi.toml             | health.check_interval_secs = 90000 | 100ms to 24h
          kintsugi.toml             | origins = [{id = "b", path = "/b", encrypt_at_rest = 2}] | encrypt_at_rest
          data/cluster.key          | damaged                            | Invalid cluster key
          disk/kintsugi-origin.json | {}                                 | cluster key
          """)
  void refusesWhatAStartWouldRefuse(String name, String text, String error, @TempDir Path directory)
      throws IOException {
    var file = Files.writeString(directory.resolve("kintsugi.toml"), "");
    Files.createDirectories(directory.resolve(name).getParent());
    Files.writeString(directory.resolve(name), text);
    var config =
        new ServeOptions()
            .resolve(
                Map.of(
                    "KINTSUGI_CONFIG", file.toString(),
                    "KINTSUGI_POSTGRES", "postgres://ann:secret@127.0.0.1/store",
                    "KINTSUGI_DATA", directory.resolve("data").toString(),
                    "KINTSUGI_DISKS", directory.resolve("disk").toString()));
    var out = new PrintStream(OutputStream.nullOutputStream());
    assertThatThrownBy(() -> ConfigChecker.run(config, /* offline= */ true, out))
        .hasMessageContaining(error);
  }

  @ParameterizedTest
  @CsvSource({
    "3, 3, 3, true",
    "4, 5, 5, true",
    "5, 4, 4, true",
    "5, 4, 5, false",
    "5, 5, 5, false"
  })
  void saysThatAStartUpgradesAnEarlierStore(
      int dataFormat, int firstFormat, int secondFormat, boolean expected, @TempDir Path directory)
      throws IOException {
    var data = Files.createDirectory(directory.resolve("data"));
    Files.createFile(data.resolve("format-" + dataFormat));
    SecretFile.write(data.resolve("cluster.key"), KEY);
    var options = new ServeOptions();
    new CommandLine(options)
        .parseArgs(
            "--data=" + data,
            "--postgres=postgres://ann@127.0.0.1/store",
            writeDisk(directory.resolve("a"), firstFormat),
            writeDisk(directory.resolve("b"), secondFormat));
    var out = new ByteArrayOutputStream();

    assertThat(
            ConfigChecker.run(
                options.resolve(Map.of()), /* offline= */ true, new PrintStream(out, true, UTF_8)))
        .isTrue();
    assertThat(out.toString(UTF_8).contains("warning: A start upgrades the store for good"))
        .isEqualTo(expected);
  }

  private static String writeDisk(Path disk, int format) throws IOException {
    var marker =
        new OriginMarker("store", "disk", "0".repeat(16), Instant.EPOCH, false, null, format);
    Files.write(
        Files.createDirectory(disk).resolve(OriginMarker.FILE_NAME),
        marker.encode(ClusterKey.parse(KEY)));
    return disk.toString();
  }

  @Test
  void refusesAPolicyThatANewStoreCannotHave(@TempDir Path directory) throws IOException {
    var file =
        Files.writeString(
            directory.resolve("kintsugi.toml"),
            "users = [{name = \"app\", policies = [\"ReadWrite\"]}]");
    var config =
        new ServeOptions()
            .resolve(
                Map.of(
                    "KINTSUGI_CONFIG", file.toString(),
                    "KINTSUGI_DATA", directory.resolve("data").toString(),
                    "KINTSUGI_DISKS", directory.resolve("disk").toString()));
    var out = new PrintStream(OutputStream.nullOutputStream());
    assertThatThrownBy(() -> ConfigChecker.run(config, /* offline= */ true, out))
        .hasMessageContaining("a new store has only [readonly, readwrite, writeonly]");
  }

  @Test
  void namesOnlyTheMisspelledKeysOfAVerticle(@TempDir Path directory) throws IOException {
    var file =
        Files.writeString(
            directory.resolve("verticles.json"),
            """
            {"verticles": {"alert": {"class": "io.kintsugi.monitoring.alert.AlertVerticle",
              "config": {"evaluationMillis": 1000, "repaetMillis": 1000}}}}
            """);
    var entry = VerticleDeploymentConfig.read(file).entries().getFirst();
    assertThatThrownBy(() -> ConfigChecker.requireKnownKeys(entry))
        .hasMessage("Verticle alert has no settings [repaetMillis]");
  }
}
