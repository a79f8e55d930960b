package io.kintsugi.contract.model.bucket;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class BucketNamesTest {
  @ParameterizedTest
  @CsvSource({
    "abc,        true,  true,  false",
    "a.b-c,      true,  true,  false",
    "a..b,       true,  false, false",
    "a-.b,       true,  false, false",
    "10.0.0.1,   true,  false, false",
    "ab,         false, false, false",
    "abc-,       false, false, false",
    "Abc,        false, false, false",
    ".blocks,    false, false, true",
    ".trees-a@b, false, false, true",
    ".other,     false, false, false"
  })
  void classifiesNames(String name, boolean wellFormed, boolean valid, boolean system) {
    assertThat(BucketNames.isWellFormed(name)).isEqualTo(wellFormed);
    assertThat(BucketNames.isValid(name)).isEqualTo(valid);
    assertThat(BucketNames.isSystem(name)).isEqualTo(system);
  }

  @Test
  void nameHasAtMost63Characters() {
    assertThat(BucketNames.isValid("a".repeat(63))).isTrue();
    assertThat(BucketNames.isWellFormed("a".repeat(64))).isFalse();
  }

  @Test
  void minioScriptSelectsDirectoriesByTheSamePattern() throws IOException {
    assertThat(Files.readAllLines(Path.of("bin/minio.sh")))
        .filteredOn(line -> line.contains("[[ $name =~ ^[a-z0-9]"))
        .singleElement()
        .asString()
        .contains("^" + BucketNames.WELL_FORMED.pattern() + "$ ");
  }
}
