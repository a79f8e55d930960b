package io.kintsugi.tool.cli.command.bucket;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.fasterxml.jackson.databind.JsonNode;
import io.kintsugi.tool.cli.command.Subcommand;
import io.kintsugi.tool.cli.connection.AdminApiClient;
import io.kintsugi.tool.cli.output.UnitFormat;
import io.kintsugi.tool.cli.support.CliException;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.Callable;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.ArgGroup;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;
import picocli.CommandLine.ParentCommand;

/// `kintsugi import hidden`: copies the objects that MinIO serves but does not list.
@Command(
    name = "hidden",
    description = {
      "Copies the objects that MinIO serves but does not list, such as a/b beside a.",
      "Their names come from MinIO's drives or from a list, and their data through S3."
    })
public final class ImportHiddenCommand extends Subcommand implements Callable<Integer> {
  private static final String METADATA_FILE = "xl.meta";

  /// A batch must fit in one request.
  private static final int BATCH_SIZE = 2_000;

  private static final int BATCH_BYTES = 400_000;

  @ParentCommand private ImportCommand imports = new ImportCommand();

  @Parameters(paramLabel = "ID")
  private String id = "";

  @ArgGroup(exclusive = false, multiplicity = "1")
  private NameSources sources = new NameSources();

  static final class NameSources {
    @Option(
        names = "--names",
        paramLabel = "FILE",
        description = "Has BUCKET/KEY on each line; - for stdin.")
    @Nullable Path file;

    @Option(
        names = "--drive",
        paramLabel = "DIRECTORY",
        description = "A directory that MinIO serves. Repeat it for each of its drives.")
    List<Path> drives = new ArrayList<>();
  }

  @Override
  public Integer call() {
    var buckets =
        api()
            .get(ImportCommand.path(id))
            .path("buckets")
            .valueStream()
            .map(JsonNode::asText)
            .toList();
    var names = new TreeSet<String>();
    if (sources.file != null) {
      ImportCommand.read("--names", sources.file.toString())
          .lines()
          .filter(line -> !line.isEmpty())
          .forEach(names::add);
    }
    sources.drives.forEach(drive -> search(drive, buckets, names));
    err().println("Found " + UnitFormat.count(names.size(), "hidden name") + ".");
    int exitCode;
    do {
      var body = AdminApiClient.object();
      var batch = body.putArray("hidden_keys");
      for (int bytes = 0; !names.isEmpty() && batch.size() < BATCH_SIZE && bytes < BATCH_BYTES; ) {
        bytes += names.first().getBytes(UTF_8).length;
        batch.add(names.pollFirst());
      }
      var changed = api().patch(ImportCommand.path(id), body);
      exitCode =
          imports.await(
              batch.isEmpty() ? changed : imports.control(id, "sync"), false, batch.isEmpty());
    } while (!names.isEmpty() && exitCode == 0);
    return exitCode;
  }

  private static void search(Path drive, List<String> buckets, Set<String> names) {
    try (var entries = Files.list(drive)) {
      if (!Files.isDirectory(drive.resolve(".minio.sys"))) {
        throw new CliException("USAGE", drive + " is not a drive of MinIO: it has no .minio.sys");
      }
      for (var bucket : entries.filter(Files::isDirectory).toList()) {
        var name = bucket.getFileName().toString();
        if (!name.startsWith(".")
            && !name.equals("lost+found")
            && (buckets.isEmpty() || buckets.contains(name))) {
          search(bucket, name, false, names);
        }
      }
    } catch (IOException e) {
      throw CliException.fileError("USAGE", "read", drive, e);
    }
  }

  /// An object is a directory with a metadata file, and MinIO's listing does not look inside it.
  private static void search(Path directory, String name, boolean insideObject, Set<String> names)
      throws IOException {
    boolean object = Files.exists(directory.resolve(METADATA_FILE));
    if (object && insideObject) {
      names.add(name.replaceFirst("__XLDIR__$", "/"));
    }
    try (var entries = Files.newDirectoryStream(directory, Files::isDirectory)) {
      for (var entry : entries) {
        search(entry, name + "/" + entry.getFileName(), insideObject || object, names);
      }
    } catch (NoSuchFileException _) {
      // MinIO has deleted it meanwhile.
    }
  }
}
