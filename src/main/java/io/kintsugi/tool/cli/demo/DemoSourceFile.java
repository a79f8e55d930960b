package io.kintsugi.tool.cli.demo;

import io.kintsugi.tool.cli.connection.CliS3Client;
import io.kintsugi.tool.cli.support.CliException;
import java.io.IOException;
import java.nio.file.FileVisitOption;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;

/// A local file that the demo uploads, with its target bucket and key.
record DemoSourceFile(Path path, String bucket, String key, long bytes) {
  static final String LARGE_BUCKET = "demo-data";
  static final String SMALL_BUCKET = "demo-small";

  /// Objects up to this size are replicated; larger ones are erasure-coded.
  private static final long MAX_SMALL_BYTES = 131_072;

  private static final long MAX_PUT_BYTES = 5L * 1024 * 1024 * 1024;

  /// Returns the readable regular files under a directory, sorted by key.
  static List<DemoSourceFile> listAll(Path root) {
    if (!Files.isDirectory(root)) {
      throw new CliException("USAGE", root + " is not a directory");
    }
    var files = new ArrayList<DemoSourceFile>();
    try (var paths = Files.walk(root, FileVisitOption.FOLLOW_LINKS)) {
      for (var path : (Iterable<Path>) paths::iterator) {
        if (Files.isRegularFile(path) && Files.isReadable(path)) {
          long bytes = Files.size(path);
          if (bytes <= MAX_PUT_BYTES) {
            var bucket = bytes <= MAX_SMALL_BYTES ? SMALL_BUCKET : LARGE_BUCKET;
            files.add(new DemoSourceFile(path, bucket, root.relativize(path).toString(), bytes));
          }
        }
      }
    } catch (IOException | java.io.UncheckedIOException e) {
      throw new CliException("FAILED", "cannot read " + root + ": " + e.getMessage(), e);
    }
    if (files.isEmpty()) {
      throw new CliException("USAGE", root + " contains no readable files");
    }
    files.sort(Comparator.comparing(DemoSourceFile::key));
    return files;
  }

  String sha256() {
    try (var in = Files.newInputStream(path)) {
      return CliS3Client.digest(in).sha256();
    } catch (IOException e) {
      throw new CliException("FAILED", "cannot read " + path + ": " + e.getMessage(), e);
    }
  }

  /// Returns `bucket/key`, the form used in scan results.
  String name() {
    return bucket + "/" + key;
  }
}
