package io.kintsugi.metadata.access;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Map;
import java.util.TreeMap;
import java.util.zip.ZipEntry;
import java.util.zip.ZipOutputStream;

/// Builds archives from the files that a real `mc admin cluster iam export` has written.
public final class MinioIamFixture {
  private static final Path DIRECTORY = Path.of("src/test/resources/minio/iam-assets");

  private MinioIamFixture() {}

  /// Returns the content by entry name.
  public static Map<String, String> files() {
    var files = new TreeMap<String, String>();
    try (var paths = Files.list(DIRECTORY)) {
      for (var path : paths.toList()) {
        files.put("iam-assets/" + path.getFileName(), Files.readString(path));
      }
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
    return files;
  }

  public static byte[] zip(Map<String, String> files) {
    var bytes = new ByteArrayOutputStream();
    try (var zip = new ZipOutputStream(bytes)) {
      for (var file : files.entrySet()) {
        zip.putNextEntry(new ZipEntry(file.getKey()));
        zip.write(file.getValue().getBytes(UTF_8));
      }
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
    return bytes.toByteArray();
  }
}
