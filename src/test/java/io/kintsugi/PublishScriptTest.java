package io.kintsugi;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.dataformat.yaml.YAMLMapper;
import io.kintsugi.core.BuildVersion;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.regex.Matcher;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/// Tests what `bin/publish` refuses before it needs a registry, and what `src/assembly/stamp`
/// writes into the sources of a release. `src/test/release/publish` tests the uploads.
class PublishScriptTest {
  private static final String CHART = "deploy/helm/kintsugi/Chart.yaml";
  private static final String VALUES = "deploy/helm/kintsugi/values.yaml";
  private static final String OPENAPI = "src/main/resources/openapi/openapi.yaml";
  private static final String CONTROL = "src/assembly/debian/control";
  private static final String MAN_PAGE = "src/assembly/kintsugi.1";
  private static final List<String> COMPOSE_FILES =
      List.of(
          "deploy/compose.yaml",
          "deploy/compose.smart.yaml",
          "deploy/minio/compose.yaml",
          "deploy/analytics/compose.yaml");

  @TempDir private Path home;
  private final Map<String, String> environment = new HashMap<>();

  private record Result(int status, String output) {}

  /// Makes a checkout that can be published as `v1.2.3`.
  @BeforeEach
  void copySources() throws IOException {
    var names = new ArrayList<>(COMPOSE_FILES);
    names.addAll(List.of("bin/publish", "pom.xml", CHART, VALUES, OPENAPI, CONTROL, MAN_PAGE));
    for (var name : names) {
      write(name, Files.readString(Path.of(name)).replace(BuildVersion.TEXT, "1.2.3"));
    }
    write(
        "CHANGELOG.md",
        "# Changelog\n\n## 1.2.3 (2027-03-01)\n\n- New.\n\n## 1.2.2 (2027-02-01)\n\n- Old.\n");
    write(
        "publisher.conf",
        """
        SECURITY_CONTACT="security@acme.org"
        MAINTAINER_NAME="Ann & Zoë"
        MAINTAINER_EMAIL="ann@acme.org"
        REPOSITORY_URL="https://github.com/Acme/kintsugi"
        REGISTRY="ghcr.io/acme"
        """);
  }

  private void write(String name, String text) throws IOException {
    Files.createDirectories(home.resolve(name).getParent());
    Files.writeString(home.resolve(name), text);
  }

  private void replace(String name, String regex, String replacement) throws IOException {
    var text = Files.readString(home.resolve(name));
    assertThat(text).containsPattern(regex);
    write(name, text.replaceFirst(regex, Matcher.quoteReplacement(replacement)));
  }

  private Result run(Path script, String... arguments) throws Exception {
    var command = new ArrayList<>(List.of("bash", script.toAbsolutePath().toString()));
    command.addAll(List.of(arguments));
    var builder = new ProcessBuilder(command).directory(home.toFile()).redirectErrorStream(true);
    builder.environment().remove("GITHUB_REPOSITORY");
    builder.environment().putAll(environment);
    var process = builder.start();
    var output = new String(process.getInputStream().readAllBytes(), UTF_8);
    return new Result(process.waitFor(), output);
  }

  private Result publish(String... arguments) throws Exception {
    return run(home.resolve("bin/publish"), arguments);
  }

  private void assertRefused(String tag, String reason) throws Exception {
    var result = publish(tag, "files");
    assertThat(result.output()).contains(reason);
    assertThat(result.status()).isEqualTo(1);
  }

  private JsonNode readYaml(String name) throws IOException {
    return new YAMLMapper().readTree(home.resolve(name).toFile());
  }

  @Test
  void completeCheckoutPassesTheCheck() throws Exception {
    environment.put("GITHUB_SERVER_URL", "https://github.com");
    environment.put("GITHUB_REPOSITORY", "acme/kintsugi");

    assertThat(publish("--check", "v1.2.3"))
        .isEqualTo(new Result(0, "publish: this checkout can be published as v1.2.3\n"));
    assertThat(publish("--check", "v1.2.4").status()).isEqualTo(1);
  }

  @ParameterizedTest
  @CsvSource({
    "SECURITY_CONTACT, security@kintsugi.invalid, is still a placeholder",
    "SECURITY_CONTACT, https://www.example.org/security, is still a placeholder",
    "SECURITY_CONTACT, the maintainers, in publisher.conf must be",
    "MAINTAINER_NAME, '', is still a placeholder",
    "MAINTAINER_NAME, Ann <ann@acme.org>, in publisher.conf must be",
    "MAINTAINER_EMAIL, ann@example.com, is still a placeholder",
    "REPOSITORY_URL, https://github.com/OWNER/NAME, is still a placeholder",
    "REPOSITORY_URL, https://github.com/acme, in publisher.conf must be",
    "REPOSITORY_URL, https://github.com/acme/kintsugi.git, in publisher.conf must end",
    "REPOSITORY_URL, https://github.com/acme/NAME, in publisher.conf must end",
    "REGISTRY, kintsugi.invalid/acme, is still a placeholder",
    "REGISTRY, ghcr.io/Acme, in publisher.conf must be",
    "REGISTRY, acme/images, in publisher.conf must be"
  })
  void placeholdersAndMalformedSettingsAreRefused(String name, String value, String reason)
      throws Exception {
    replace("publisher.conf", name + "=.*", name + "=\"" + value + "\"");

    assertRefused("v1.2.3", name + " " + reason);
  }

  @Test
  void workflowOfAnotherRepositoryIsRefused() throws Exception {
    environment.put("GITHUB_SERVER_URL", "https://github.com");
    environment.put("GITHUB_REPOSITORY", "fork/kintsugi");

    assertRefused("v1.2.3", "runs in https://github.com/fork/kintsugi");
  }

  @Test
  void snapshotIsRefused() throws Exception {
    replace("pom.xml", ">1.2.3<", ">1.2.3-SNAPSHOT<");

    assertRefused("v1.2.3-SNAPSHOT", "is a snapshot");
  }

  @Test
  void tagOfAnotherVersionIsRefused() throws Exception {
    assertRefused("v1.2.3-rc.1", "needs the tag v1.2.3");
  }

  @ParameterizedTest
  @CsvSource({CHART + ", version", CHART + ", appVersion", OPENAPI + ", version"})
  void fileWithAnotherVersionIsRefused(String file, String key) throws Exception {
    replace(file, "\\b" + key + ": .*", key + ": 1.2.2");

    assertRefused("v1.2.3", key + " in " + file + " is not 1.2.3");
  }

  @ParameterizedTest
  @CsvSource({"2027-03-01, unreleased", "1.2.3, 1.2.3-rc.1", "- New., ''"})
  void undatedMissingOrEmptyChangelogSectionIsRefused(String from, String to) throws Exception {
    replace("CHANGELOG.md", from, to);

    assertRefused("v1.2.3", "CHANGELOG.md needs a section");
  }

  @Test
  void missingOrAlteredFileIsRefused() throws Exception {
    assertRefused("v1.2.3", "amd64/kintsugi_1.2.3_amd64.deb is missing");

    write("files/amd64/kintsugi_1.2.3_amd64.deb", "altered");
    write("files/amd64/SHA256SUMS", "0".repeat(64) + "  kintsugi_1.2.3_amd64.deb\n");
    assertRefused("v1.2.3", "amd64/kintsugi_1.2.3_amd64.deb does not match SHA256SUMS");
  }

  @Test
  void stampedSourcesNameThePublisherAndThePublishedImage() throws Exception {
    assertThat(run(Path.of("src/assembly/stamp"), ".")).isEqualTo(new Result(0, ""));

    assertThat(Files.readString(home.resolve(CONTROL)))
        .contains("\nMaintainer: Ann & Zoë <ann@acme.org>\n")
        .contains("\nHomepage: https://github.com/Acme/kintsugi\n");
    assertThat(Files.readString(home.resolve(MAN_PAGE)))
        .contains("https://github.com/Acme/kintsugi/issues", "security@acme.org");
    assertThat(readYaml(CHART).at("/maintainers/0/name").asText()).isEqualTo("Ann & Zoë");
    assertThat(readYaml(VALUES).at("/image/repository").asText())
        .isEqualTo("ghcr.io/acme/kintsugi");
    for (var name : COMPOSE_FILES) {
      var compose = readYaml(name);
      assertThat(compose.findValuesAsText("image"))
          .as(name)
          .contains("ghcr.io/acme/kintsugi:1.2.3")
          .doesNotContain("kintsugi");
      assertThat(compose.findValues("build")).as(name).isEmpty();
    }
  }

  @Test
  void stampedDocumentationLinksToTheSourcesOfItsTag() throws Exception {
    write("docs/reference/api.md", "[API](../../src/main/api.proto), [guide](../guide.md)\n");

    assertThat(run(Path.of("src/assembly/stamp"), ".")).isEqualTo(new Result(0, ""));

    assertThat(home.resolve("docs/reference/api.md"))
        .hasContent(
            "[API](https://github.com/Acme/kintsugi/blob/v1.2.3/src/main/api.proto),"
                + " [guide](../guide.md)");
  }

  @Test
  void stampFailsIfItsTextHasChanged() throws Exception {
    replace(VALUES, "repository: kintsugi", "name: kintsugi");

    var result = run(Path.of("src/assembly/stamp"), ".");

    assertThat(result.output()).contains(VALUES + " no longer contains");
    assertThat(result.status()).isEqualTo(1);
  }
}
