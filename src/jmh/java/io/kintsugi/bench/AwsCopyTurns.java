package io.kintsugi.bench;

import static java.nio.file.StandardOpenOption.CREATE_NEW;
import static java.nio.file.StandardOpenOption.WRITE;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.Path;
import java.time.Duration;
import java.util.concurrent.Callable;
import org.jspecify.annotations.NullMarked;

/// Each turn uploads one file with `aws s3 cp`, and downloads it again.
@NullMarked
final class AwsCopyTurns implements Workload.Turns {
  private final BenchS3Client endpoint;
  private final Path file;
  private final String object;

  /// Creates the file by repeating `content`.
  AwsCopyTurns(ComparedStore store, String bucket, ByteBuffer content, int sizeBytes)
      throws IOException {
    endpoint = store.endpoints().getFirst();
    file = store.disks().resolveSibling(bucket);
    object = "s3://" + bucket + "/file";
    try (var channel = FileChannel.open(file, CREATE_NEW, WRITE)) {
      while (channel.size() < sizeBytes) {
        channel.write(content.duplicate());
      }
    }
  }

  @Override
  public Callable<long[]> prepare(Duration duration) {
    return () -> {
      long startNanos = System.nanoTime();
      copy(file.toString(), object);
      copy(object, file + ".downloaded");
      return new long[] {System.nanoTime() - startNanos};
    };
  }

  private void copy(String from, String to) throws IOException, InterruptedException {
    var url = endpoint.base().toString();
    // Each side has made up its own certificate.
    var builder =
        new ProcessBuilder("aws", "--endpoint-url", url, "--no-verify-ssl", "s3", "cp", from, to)
            .redirectErrorStream(true);
    builder.environment().keySet().removeIf(ClientPrograms.USER_SETTING.asMatchPredicate());
    builder.environment().putAll(ClientPrograms.awsEnvironment(endpoint));
    var process = builder.start();
    var output = process.inputReader().readAllAsString();
    if (process.waitFor() != 0) {
      throw new IllegalStateException("aws s3 cp failed: " + output);
    }
  }
}
