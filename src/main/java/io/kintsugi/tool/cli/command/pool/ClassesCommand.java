package io.kintsugi.tool.cli.command.pool;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import io.kintsugi.common.units.LayoutFormat;
import io.kintsugi.common.units.ValueFormatException;
import io.kintsugi.tool.cli.command.CollectionCommand;
import io.kintsugi.tool.cli.connection.AdminApiClient;
import io.kintsugi.tool.cli.output.TextTable;
import io.kintsugi.tool.cli.output.ValueFormat;
import io.kintsugi.tool.cli.support.CliException;
import java.util.List;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/// `kintsugi classes`: manages storage classes.
@Command(name = "classes", description = "Manages storage classes: sets of origins with a layout.")
public final class ClassesCommand extends CollectionCommand {
  public ClassesCommand() {
    super("/api/v1/storage-classes");
  }

  @Override
  @Command(description = "Lists storage classes (the default).")
  protected int list() {
    var data = api().get(path());
    return printTable(data, table(data.path("storage_classes")));
  }

  @Command(description = "Shows a storage class.")
  int show(@Parameters(paramLabel = "CLASS") String name) {
    return printFields(api().get(path(name)));
  }

  @Command(description = "Creates a storage class: 'create fast ssd-1 ssd-2 ssd-3'.")
  int create(
      @Parameters(index = "0", paramLabel = "CLASS") String name,
      @Parameters(index = "1..*", arity = "1..*", paramLabel = "ORIGIN", split = ",")
          List<String> origins,
      @Mixin ClassSettings settings,
      @Option(
              names = "--s3-name",
              paramLabel = "NAME",
              split = ",",
              description =
                  "A name of S3 that stands for it, such as STANDARD_IA. With STANDARD, it holds"
                      + " the data that names no class.")
          @Nullable List<String> s3Names,
      @Option(
              names = "--user",
              paramLabel = "USER",
              split = ",",
              description = "Who may choose it besides administrators, or '*' for every user.")
          @Nullable List<String> users) {
    var body = settings.toJson().put("name", name);
    putList(body, "origins", origins);
    putList(body, "s3_names", s3Names);
    putList(body, "users", users);
    var data = api().post(path(), body);
    return printTable(data, table(List.of(data)));
  }

  @Command(description = "Changes a storage class. Its data follows in the background.")
  int set(
      @Parameters(paramLabel = "CLASS") String name,
      @Mixin ClassSettings settings,
      @Mixin ListOptions lists) {
    var body = settings.toJson();
    putList(body, "add_origins", lists.addedOrigins);
    putList(body, "remove_origins", lists.removedOrigins);
    putList(body, "add_s3_names", lists.addedS3Names);
    putList(body, "remove_s3_names", lists.removedS3Names);
    putList(body, "add_users", lists.addedUsers);
    putList(body, "remove_users", lists.removedUsers);
    var data = api().patch(path(name), body);
    return printTable(data, table(List.of(data)));
  }

  @Command(description = "Removes a storage class that is not in use. Its origins join STANDARD.")
  int remove(@Parameters(paramLabel = "CLASS") String name) {
    var data = api().delete(path(name));
    return printMessage(data, "Removed storage class " + data.path("name").asText());
  }

  @Command(description = "Proposes classes from the measured service times. Changes nothing.")
  int propose() {
    var data = api().get("/api/v1/storage-class-proposals");
    return printResult(data, () -> printProposals(data));
  }

  private void printProposals(JsonNode data) {
    TextTable.of(data.path("origins"))
        .column("ORIGIN", "id")
        .column("STORAGE CLASS", "storage_class")
        .column("SPEED", "speed")
        .column("SERVICE TIME", field("service_time_ms"))
        .print(out(), "");
    println("");
    for (var proposal : data.path("proposals")) {
      var s3Names = ValueFormat.join(proposal.path("s3_names"));
      println(
          "kintsugi classes create %s %s --layout %s%s"
              .formatted(
                  proposal.path("name").asText(),
                  ValueFormat.join(proposal.path("origins")).replace(",", ""),
                  ValueFormat.format("layout", proposal.path("layout")),
                  s3Names.isEmpty() ? "" : " --s3-name " + s3Names));
    }
    if (!data.path("unmeasured").isEmpty()) {
      println(
          "Not measured yet: %s. A scan measures the disks that hold data ('kintsugi scan start --mode Deep')."
              .formatted(ValueFormat.join(data.path("unmeasured"))));
    } else if (data.path("proposals").isEmpty()) {
      println("Nothing to propose.");
    }
  }

  private static void putList(ObjectNode body, String field, @Nullable List<String> values) {
    if (values != null) {
      values.forEach(body.putArray(field)::add);
    }
  }

  private static Function<JsonNode, String> field(String name) {
    return row -> ValueFormat.format(name, row.path(name));
  }

  private static TextTable table(Iterable<JsonNode> classes) {
    return TextTable.of(classes)
        .column(
            "CLASS",
            each ->
                each.path("name").asText() + (each.path("default").asBoolean() ? " (default)" : ""))
        .column(
            "LAYOUT",
            each ->
                each.path("built_in").asBoolean()
                    ? "per bucket"
                    : ValueFormat.format("layout", each.path("layout")))
        .column("ORIGINS", field("origins"))
        .column("S3 NAMES", field("s3_names"))
        .column(
            "OVERFLOW",
            each ->
                each.hasNonNull("overflow")
                    ? "%s at %s%%"
                        .formatted(each.path("overflow").asText(), each.path("overflow_percent"))
                    : "-")
        .column("USERS", field("users"));
  }

  /// The options of `create` and `set`.
  static final class ClassSettings {
    @Option(
        names = "--layout",
        paramLabel = "K+M",
        description = "Data and parity shards. A new class gets the default for its origins.")
    private @Nullable String layout;

    @Option(
        names = "--overflow",
        paramLabel = "CLASS",
        description = "The class that takes what does not fit, or 'none'.")
    private @Nullable String overflow;

    @Option(
        names = "--overflow-percent",
        paramLabel = "PERCENT",
        description = "How full it may be before its oldest data moves on; 80 by default.")
    private @Nullable Integer overflowPercent;

    ObjectNode toJson() {
      var body = AdminApiClient.object().put("overflow", overflow);
      body.put("overflow_percent", overflowPercent);
      try {
        if (layout != null) {
          var parsed = LayoutFormat.parse(layout);
          body.putObject("layout").put("k", parsed.k()).put("m", parsed.m());
        }
      } catch (ValueFormatException e) {
        throw new CliException("USAGE", "--layout " + e.text());
      }
      return body.removeNulls();
    }
  }

  /// The options of `set` that edit a list.
  static final class ListOptions {
    @Option(names = "--add-origin", paramLabel = "ORIGIN", split = ",", description = "Adds it.")
    private @Nullable List<String> addedOrigins;

    @Option(
        names = "--remove-origin",
        paramLabel = "ORIGIN",
        split = ",",
        description = "Returns it to STANDARD.")
    private @Nullable List<String> removedOrigins;

    @Option(
        names = "--add-s3-name",
        paramLabel = "NAME",
        split = ",",
        description = "Lets a name of S3 stand for the class.")
    private @Nullable List<String> addedS3Names;

    @Option(
        names = "--remove-s3-name",
        paramLabel = "NAME",
        split = ",",
        description = "Ends that.")
    private @Nullable List<String> removedS3Names;

    @Option(
        names = "--add-user",
        paramLabel = "USER",
        split = ",",
        description = "Lets a user choose the class, or '*' every user.")
    private @Nullable List<String> addedUsers;

    @Option(names = "--remove-user", paramLabel = "USER", split = ",", description = "Ends that.")
    private @Nullable List<String> removedUsers;
  }
}
