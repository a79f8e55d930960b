package io.kintsugi.tool.provision;

import com.fasterxml.jackson.core.JsonProcessingException;
import com.fasterxml.jackson.databind.json.JsonMapper;
import io.kintsugi.common.config.SecretFile;
import io.kintsugi.common.config.StartupException;
import io.kintsugi.common.filesystem.OwnerOnlyFiles;
import io.kintsugi.core.BuildVersion;
import io.kintsugi.tool.provision.ClusterPlan.Machine;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.time.Instant;
import java.time.LocalDate;
import java.time.ZoneOffset;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.function.Function;
import java.util.stream.Collectors;

/// The output directory of `cluster init`.
///
/// The subdirectory `secrets` appears atomically in the first run and is only read afterwards.
/// Everything else is derived from it and rewritten by each run, so an interrupted run can be
/// repeated.
public final class ClusterDirectory {
  /// The outcome of a run.
  ///
  /// @param created whether the secrets are new
  public record Result(Path directory, boolean created, String nextSteps, List<String> warnings) {}

  static final String SECRETS = "secrets";
  private static final String SECRETS_DRAFT = "secrets.draft";
  private static final String PLAN = "cluster.json";

  private final Path directory;
  private final Path home;
  private final JsonMapper json = new JsonMapper();

  /// Creates a handle without touching the directory.
  ///
  /// @param home the release or checkout, whose `deploy/kintsugi.service` the node's unit extends
  public ClusterDirectory(Path directory, Path home) {
    this.directory = directory.toAbsolutePath().normalize();
    this.home = home;
  }

  /// Returns the plan of the previous run, or one with the defaults.
  public ClusterPlan readPlan() {
    var file = directory.resolve(PLAN);
    try {
      return Files.exists(file)
          ? json.readValue(SecretFile.read(file), ClusterPlan.class)
          : ClusterPlan.NONE;
    } catch (JsonProcessingException e) {
      throw new StartupException(
          file + " is damaged. Delete it, and repeat the options of the first run.", e);
    }
  }

  public Result write(ClusterPlan plan, Instant now) throws IOException {
    var unit = SecretFile.read(home.resolve("deploy/kintsugi.service")).strip();
    var warnings = findWarnings(plan);
    boolean created = Files.notExists(directory.resolve(SECRETS));
    if (created) {
      createSecrets();
    }
    var secrets = ClusterSecrets.load(directory.resolve(SECRETS));
    var template = describe(plan).with(secrets.values()).with(Map.of("singleNodeUnit", unit));
    for (var machine : plan.machines()) {
      new MachineFileWriter(directory.resolve(machine.name()), machine, plan, secrets)
          .write(template, now);
    }

    var quotedDirectory = directory.toString().replace("'", "'\\''");
    OwnerOnlyFiles.write(
        directory.resolve("client.env"),
        template
            .with(MachineFileWriter.describe(plan.machines().getFirst()))
            .with(Map.of("directory", quotedDirectory))
            .render("client.env"));
    var authorityFile = directory.resolve("ca.pem");
    OwnerOnlyFiles.write(authorityFile, secrets.https().certificatePem());
    Files.setPosixFilePermissions(authorityFile, PosixFilePermissions.fromString("rw-r--r--"));
    OwnerOnlyFiles.write(
        directory.resolve(PLAN),
        json.writerWithDefaultPrettyPrinter().writeValueAsString(plan) + "\n");
    return new Result(directory, created, describeNextSteps(plan, created, now), warnings);
  }

  private void createSecrets() throws IOException {
    OwnerOnlyFiles.createDirectory(directory);
    var draft = directory.resolve(SECRETS_DRAFT);
    try (var entries = Files.list(directory)) {
      if (entries.anyMatch(entry -> !entry.equals(draft))) {
        throw new StartupException(
            "%s is not empty and has no subdirectory '%s'. Restore that from your backup, or choose another --output for a new cluster."
                .formatted(directory, SECRETS));
      }
    }
    OwnerOnlyFiles.deleteRecursively(draft);
    ClusterSecrets.generate(draft);
    OwnerOnlyFiles.renameDurably(draft, directory.resolve(SECRETS));
  }

  private static TextTemplate describe(ClusterPlan plan) {
    return new TextTemplate(
        Map.of(
            "databaseHosts", join(plan, machine -> machine.host() + ":5442"),
            "etcdEndpoints", join(plan, machine -> "https://" + machine.host() + ":2479"),
            "etcdMembers",
                join(plan, machine -> machine.name() + "=https://" + machine.host() + ":2480")),
        Map.of("machines", plan.machines().stream().map(MachineFileWriter::describe).toList()));
  }

  private static String join(ClusterPlan plan, Function<Machine, String> format) {
    return plan.machines().stream().map(format).collect(Collectors.joining(","));
  }

  private String describeNextSteps(ClusterPlan plan, boolean created, Instant now)
      throws IOException {
    var expiry = LocalDate.ofInstant(MachineFileWriter.httpsExpiry(now), ZoneOffset.UTC);
    return describe(plan)
        .with(
            Map.of(
                "directory", directory.toString(),
                "version", BuildVersion.TEXT,
                "expiry", expiry.toString()))
        .withList("created", created ? List.of(Map.of()) : List.of())
        .withList("reused", created ? List.of() : List.of(Map.of()))
        .render("next-steps.txt");
  }

  private List<String> findWarnings(ClusterPlan plan) {
    var warnings = new ArrayList<String>();
    int count = plan.machines().size();
    if (count % 2 == 0) {
      warnings.add(
          "the database needs more than half of the machines, so %d survive no more losses than %d"
              .formatted(count, count - 1));
    }
    var names = plan.machines().stream().map(Machine::name).toList();
    for (var machine : readPlan().machines()) {
      if (!names.contains(machine.name())) {
        warnings.add(
            "%s is no longer listed; delete %s"
                .formatted(machine.name(), directory.resolve(machine.name())));
      }
    }
    return warnings;
  }
}
