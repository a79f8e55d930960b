package io.kintsugi.tool.cli.command.bucket;

import com.fasterxml.jackson.databind.JsonNode;
import io.kintsugi.common.units.DurationFormat;
import io.kintsugi.tool.cli.command.CollectionCommand;
import io.kintsugi.tool.cli.command.monitoring.NotificationsCommand;
import io.kintsugi.tool.cli.connection.AdminApiClient;
import io.kintsugi.tool.cli.output.ClassMovePrinter;
import io.kintsugi.tool.cli.output.QuotaFormat;
import io.kintsugi.tool.cli.output.TextTable;
import io.kintsugi.tool.cli.output.UnitFormat;
import io.kintsugi.tool.cli.output.ValueFormat;
import io.kintsugi.tool.cli.support.CliException;
import java.util.List;
import java.util.stream.StreamSupport;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/// `kintsugi buckets`: lists, creates, configures and removes buckets.
@Command(
    name = "buckets",
    subcommands = {
      BucketRestoreCommand.class,
      BucketUsageCommand.class,
      BurstsCommand.class,
      MoveCommand.class,
      RetainedVersionsCommand.class,
      ExplainCommand.class,
      NotificationsCommand.class
    },
    description = "Manages buckets.")
public final class BucketsCommand extends CollectionCommand {
  public BucketsCommand() {
    super("/api/v1/buckets");
  }

  @Override
  protected int list() {
    return list(false);
  }

  @Command(description = "Lists buckets (the default).")
  int list(@Option(names = "--deleted", description = "Lists deleted buckets.") boolean deleted) {
    var data = api().get(path() + (deleted ? "?deleted=true" : ""));
    if (!deleted) {
      return printBuckets(data, data.path("buckets"));
    }
    var table =
        TextTable.of(data.path("buckets"))
            .column("BUCKET", "name")
            .column("ID", bucket -> bucket.path("deleted_id").asText())
            .column("CREATED", "created_at")
            .column("DELETED", "deleted_at")
            .column("SOFT DELETE", BucketsCommand::formatSoftDelete);
    return printTable(data, table, "No deleted buckets.");
  }

  @Command(description = "Shows a bucket's usage and settings.")
  int show(@Parameters(paramLabel = "BUCKET") String name) {
    return printFields(api().get(path(name)));
  }

  @Command(description = "Creates a bucket.")
  int add(@Parameters(paramLabel = "BUCKET") String name, @Mixin BucketSettings settings) {
    var body = settings.toJson();
    try {
      api().get(path(name));
    } catch (CliException e) {
      if (e.code().equals("NOT_FOUND")) {
        return put(name, body);
      }
      throw e;
    }
    throw new CliException(
        "CONFLICT", "bucket " + name + " already exists; change it with 'buckets set'");
  }

  @Command(description = "Changes a bucket's settings.")
  int set(
      @Parameters(paramLabel = "BUCKET") String name,
      @Mixin BucketSettings settings,
      @Option(
              names = "--dry-run",
              description = "Shows what --storage-class would move, and changes nothing.")
          boolean dryRun) {
    var body = settings.toJson();
    if (dryRun) {
      return previewStorageClass(name, body);
    }
    // A mistyped name must not create a bucket. The label of a deleted one cannot.
    try {
      if (!name.contains("~")) {
        api().get(path(name));
      }
    } catch (CliException e) {
      var setting = body.has("quota") ? "quotas" : "soft delete";
      throw e.code().equals("NOT_FOUND") && (body.has("quota") || body.has("soft_delete"))
          ? new CliException(
              e.code(), e.getMessage() + ". Only buckets have " + setting + ", trees do not.")
          : e;
    }
    return put(name, body);
  }

  private int previewStorageClass(String name, JsonNode change) {
    long given = change.valueStream().filter(value -> !value.isNull()).count();
    if (given != 1 || !change.has("storage_class")) {
      throw new CliException("USAGE", "--dry-run needs --storage-class, and no other setting");
    }
    var moves =
        api()
            .get(
                "/admin/storage-class-preview?bucket=%s&storage_class=%s"
                    .formatted(
                        AdminApiClient.escape(name),
                        AdminApiClient.escape(change.path("storage_class").asText())));
    err().println("Dry run: nothing was changed or moved.");
    return moves.path("classes").isEmpty()
        ? printMessage(moves, "No data would move.")
        : printResult(moves, () -> ClassMovePrinter.print(out(), moves, /* dryRun= */ true));
  }

  @Command(description = "Lets others than administrators use a restored bucket.")
  int open(@Parameters(paramLabel = "BUCKET") String name) {
    var settings = api().get(path(name) + "/settings");
    if (!settings.path("closed").asBoolean()) {
      return printMessage(settings, "Bucket " + name + " is open already");
    }
    var saved = api().put(path(name) + "/policy", settings.path("policy"), null);
    return printMessage(saved, "Opened bucket " + name + " to the grants for its name");
  }

  @Command(description = "Removes an empty bucket.")
  int remove(@Parameters(paramLabel = "BUCKET") String name) {
    return printMessage(api().delete(path(name)), "Removed bucket " + name);
  }

  @Command(description = "Destroys what soft delete retains, also of a deleted bucket.")
  int purge(
      @Parameters(paramLabel = "BUCKET") String name,
      @Option(names = "--before", paramLabel = "TIME", description = "Only earlier deletions.")
          @Nullable String before,
      @Option(names = "--deleted", paramLabel = "ID", description = "Selects a deleted bucket.")
          @Nullable Long id,
      @Option(names = "--confirm-purge", description = "Accepts the loss.") boolean confirmed) {
    var body = AdminApiClient.object().put("before", before).put("deleted_id", id);
    var data = api().post(path(name) + "/purge", body.put("confirm_purge", confirmed));
    var size = UnitFormat.bytes(data.path("purged_bytes").asLong());
    for (var left : data.path("deleted_ids_left")) {
      err().println("kintsugi: note: a deleted bucket of this name remains: --deleted " + left);
    }
    var rest = data.path("done").asBoolean() ? "" : " so far; the node continues";
    return printMessage(
        data, "Purged %s versions (%s)%s".formatted(data.path("purged_versions"), size, rest));
  }

  private int put(String name, JsonNode body) {
    var data = api().put(path(name), body, null);
    int exitCode = printBuckets(data, List.of(data));
    var effect = data.at("/remote_writes/effect");
    if (effect.isTextual()) {
      err().println("kintsugi: note: " + effect.asText());
    }
    return exitCode;
  }

  private int printBuckets(JsonNode data, Iterable<JsonNode> buckets) {
    var table =
        TextTable.of(buckets)
            .column("BUCKET", "name")
            .column("VERSIONS", BucketsCommand::formatObjects)
            .column("SIZE", QuotaFormat::formatSize)
            .column(
                "LAYOUT",
                bucket ->
                    ValueFormat.format("layout", bucket.path("layout"))
                        + (bucket.path("layout_mode").asText().equals("auto") ? " (auto)" : ""))
            .column("CLASS", "class");
    if (StreamSupport.stream(buckets.spliterator(), false).anyMatch(ValueFormat::hasStorageClass)) {
      table.column("STORAGE CLASS", "storage_class");
    }
    table
        .column("STRATEGY", "strategy")
        .column("VERSIONING", "versioning")
        .column("SOFT DELETE", BucketsCommand::formatSoftDelete)
        .column("WARNING", "warning");
    return printTable(data, table, "No buckets. Create one with 'buckets add'.");
  }

  private static String formatSoftDelete(JsonNode bucket) {
    long millis = bucket.at("/soft_delete/seconds").asLong() * 1000;
    long bytes = bucket.at("/usage/retained_bytes").asLong();
    return DurationFormat.formatSoftDelete(millis)
        + (bytes == 0 ? "" : ", retains " + UnitFormat.bytes(bytes));
  }

  private static String formatObjects(JsonNode bucket) {
    var limit = bucket.at("/quota/max_objects");
    long count = bucket.at(limit.isNumber() ? "/usage/counted_objects" : "/usage/objects").asLong();
    return QuotaFormat.formatUsage(count, limit, Long::toString);
  }

  /// The options of `add` and `set`.
  static final class BucketSettings {
    @Option(
        names = "--layout",
        paramLabel = "K+M",
        description =
            "Data and parity shards, or 'auto' to follow the pool. Existing objects are re-encoded.")
    private @Nullable String layout;

    @Option(
        names = "--confirm-lower-protection",
        description = "Accepts that existing objects survive fewer losses.")
    private boolean confirmLowerProtection;

    @Option(names = "--class", description = "critical, important or standard.")
    private @Nullable String bucketClass;

    @Option(
        names = "--storage-class",
        paramLabel = "CLASS",
        description = "The storage class of objects that name none. Existing ones move there.")
    private @Nullable String storageClass;

    @Option(names = "--strategy", description = "Placement strategy, such as RoundRobin.")
    private @Nullable String strategy;

    @Option(
        names = "--versioning",
        description = "Enabled (keeps overwritten and deleted objects) or Suspended.")
    private @Nullable String versioning;

    @Option(
        names = "--soft-delete",
        paramLabel = "DURATION",
        description =
            "How long deleted and overwritten data can be restored, such as 7d, or 'off'.")
    private @Nullable String softDelete;

    @Option(names = "--confirm-purge", description = "Accepts that retained data is purged sooner.")
    private boolean confirmPurge;

    @Option(
        names = "--on-shortage",
        description =
            "When too few origins are available: degrade (use fewer data shards) or refuse.")
    private @Nullable String onShortage;

    @Option(
        names = "--remote-writes",
        paramLabel = "MODE",
        description =
            "When to upload shards to remote origins after the write: defer (the default; if local"
                + " origins hold a spare shard), wait (never) or defer-without-spare (even if one"
                + " failed disk would lose the object until then).")
    private @Nullable String remoteWrites;

    @Option(
        names = "--remote-backlog",
        paramLabel = "SIZE",
        description = "Writes wait for remote origins beyond this backlog; 10GB by default.")
    private @Nullable String remoteBacklog;

    @Option(
        names = "--quota",
        paramLabel = "SIZE",
        description = "Limit on the size of all versions, such as 500GB or 2TiB, or 'none'.")
    private @Nullable String quotaBytes;

    @Option(
        names = "--quota-objects",
        paramLabel = "COUNT",
        description = "Limit on the number of versions, delete markers and uploads, or 'none'.")
    private @Nullable String quotaObjects;

    JsonNode toJson() {
      var body = AdminApiClient.object();
      if (confirmLowerProtection) {
        body.put("confirm_lower_protection", true);
      }
      if ("auto".equals(layout)) {
        body.put("layout", layout);
      } else if (layout != null) {
        var parts = layout.split("\\+", -1);
        if (parts.length != 2 || !parts[0].matches("\\d{1,2}") || !parts[1].matches("\\d{1,2}")) {
          throw new CliException(
              "USAGE", "invalid layout '" + layout + "'; expected K+M, such as 6+2, or auto");
        }
        body.putObject("layout")
            .put("k", Integer.parseInt(parts[0]))
            .put("m", Integer.parseInt(parts[1]));
      }
      body.put("class", bucketClass).put("strategy", strategy);
      body.put("versioning", versioning).put("on_shortage", onShortage);
      if (storageClass != null) {
        body.put("storage_class", storageClass);
      }
      if (softDelete != null) {
        body.put("soft_delete", softDelete).put("confirm_purge", confirmPurge);
      }
      if (remoteWrites != null) {
        body.withObjectProperty("remote_writes").put("mode", remoteWrites);
      }
      if (remoteBacklog != null) {
        body.withObjectProperty("remote_writes").put("max_backlog_bytes", remoteBacklog);
      }
      QuotaFormat.putSize(body, quotaBytes);
      QuotaFormat.putCount(body, "max_objects", quotaObjects);
      return body;
    }
  }
}
