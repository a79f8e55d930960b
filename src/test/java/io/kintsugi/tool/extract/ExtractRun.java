package io.kintsugi.tool.extract;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import io.kintsugi.core.JsonCodec;
import io.kintsugi.core.format.ShardDigest;
import io.kintsugi.tool.cli.CliResult;
import java.io.IOException;
import java.net.URI;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.Objects;

/// One run of `kintsugi extract` and the files that it produced.
public record ExtractRun(CliResult result, Path target) {
  public static ExtractRun of(
      List<Path> disks, Path target, Map<String, String> environment, String... options) {
    var args = new ArrayList<>(List.of("extract", "--to", target.toString()));
    disks.forEach(disk -> args.add(disk.toString()));
    args.addAll(List.of(options));
    return new ExtractRun(CliResult.run(environment, args.toArray(String[]::new)), target);
  }

  public List<ManifestEntry> manifest() throws IOException {
    return Files.readAllLines(Extractor.manifestPath(target)).stream()
        .map(line -> JsonCodec.decode(line, ManifestEntry.class))
        .toList();
  }

  /// Works in any locale.
  public Path file(ManifestEntry entry) {
    var path = Objects.requireNonNull(entry.path()).getBytes(UTF_8);
    return Path.of(
        URI.create(
            target.toUri() + HexFormat.of().withPrefix("%").formatHex(path).replace("%2f", "/")));
  }

  public String sha256(ManifestEntry entry) throws IOException {
    return ShardDigest.ofFooter(Files.readAllBytes(file(entry)));
  }

  public ExtractRun expectExit(int code) {
    assertThat(result.code()).as("%s", result).isEqualTo(code);
    return this;
  }
}
