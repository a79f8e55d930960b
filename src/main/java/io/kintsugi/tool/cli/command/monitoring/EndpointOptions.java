package io.kintsugi.tool.cli.command.monitoring;

import io.kintsugi.tool.cli.support.CliException;
import io.kintsugi.tool.cli.support.InputFiles;
import java.nio.file.Path;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Option;

/// The URL of an alert channel or a notification target.
abstract class EndpointOptions {
  @Option(names = "--endpoint", paramLabel = "URL", description = "The receiver's URL.")
  private @Nullable String endpoint;

  @Option(
      names = "--endpoint-file",
      paramLabel = "FILE",
      description = "Reads the URL from a file; use it if the URL contains a token.")
  private @Nullable Path endpointFile;

  final @Nullable String url() {
    if (endpoint != null && endpointFile != null) {
      throw new CliException("USAGE", "--endpoint and --endpoint-file exclude each other");
    }
    return endpointFile == null ? endpoint : InputFiles.readSecret(endpointFile);
  }
}
