package io.kintsugi.e2e.s3;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.regex.Pattern;

/// The code blocks of `docs/how-to/use-backup-tools.md`, with the address and the certificate of a
/// test node in place of the page's examples.
record BackupGuide(String page) {
  private static final Pattern BLOCK = Pattern.compile("(?s)```\\w+\n(.*?)```");

  static BackupGuide read(int s3Port, Path certificate) throws IOException {
    return new BackupGuide(
        Files.readString(Path.of("docs/how-to/use-backup-tools.md"))
            .replace("nas:9001", "localhost:" + s3Port)
            .replace("endpoint=nas", "endpoint=localhost")
            .replace("port=9001", "port=" + s3Port)
            .replace("/etc/ssl/kintsugi.pem", certificate.toString()));
  }

  /// Returns the blocks under a heading. Fails unless there are `count`, so that none goes
  /// untested.
  List<String> blocks(String heading, int count) {
    var title = "# " + heading + "\n";
    assertThat(page).containsOnlyOnce(title);
    var section = page.substring(page.indexOf(title)).split("\n##", 2)[0];
    var blocks = BLOCK.matcher(section).results().map(block -> block.group(1)).toList();
    assertThat(blocks)
        .as("the blocks under %s", heading)
        .hasSize(count)
        .noneMatch(Pattern.compile("\\bnas\\b").asPredicate());
    return blocks;
  }
}
