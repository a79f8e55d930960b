package io.kintsugi;

import static java.util.stream.Collectors.toSet;
import static org.assertj.core.api.Assertions.assertThat;

import io.kintsugi.config.NodeOptions;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.regex.Pattern;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import picocli.CommandLine;

/// Checks reference pages against the code.
class DocumentationTest {
  private static final Pattern CLASS_NAME = Pattern.compile("`([A-Z][a-z0-9]\\w+)`");

  @ParameterizedTest
  @ValueSource(strings = {"docs/reference/requirements.md", "docs/design/fault-testing.md"})
  void namedClassesExist(String page) throws IOException {
    try (var files = Files.walk(Path.of("src"))) {
      var sources = files.map(file -> file.getFileName().toString()).collect(toSet());
      var names = CLASS_NAME.matcher(Files.readString(Path.of(page))).results();
      assertThat(names.map(name -> name.group(1) + ".java"))
          .isNotEmpty()
          .filteredOn(name -> !sources.contains(name))
          .isEmpty();
    }
  }

  @Test
  void configurationReferenceListsEveryFlag() throws IOException {
    var flags =
        new CommandLine(new NodeOptions())
            .getCommandSpec().options().stream()
                .filter(option -> !option.usageHelp() && !option.versionHelp())
                .map(option -> "`" + option.longestName() + "`")
                .toList();
    assertThat(Files.readString(Path.of("docs/reference/configuration.md"))).contains(flags);
  }
}
