package io.kintsugi;

import static java.util.stream.Collectors.toSet;
import static org.assertj.core.api.Assertions.assertThat;

import io.kintsugi.common.config.NodeOptions;
import io.kintsugi.contract.model.LabeledEnum;
import io.kintsugi.contract.risk.Risk;
import io.kintsugi.gateway.s3.protocol.S3Operation;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Map;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import picocli.CommandLine;

/// Checks reference pages against the code.
class DocumentationTest {
  private static final Pattern CLASS_NAME = Pattern.compile("`([A-Z][a-z0-9]\\w+)`");

  /// The names that the AWS API reference has for operations whose records are named differently.
  private static final Map<String, String> AWS_OPERATION_NAMES =
      Map.ofEntries(
          Map.entry("ListObjectsV1", "ListObjects"),
          Map.entry("ListUploads", "ListMultipartUploads"),
          Map.entry("CreateUpload", "CreateMultipartUpload"),
          Map.entry("CompleteUpload", "CompleteMultipartUpload"),
          Map.entry("AbortUpload", "AbortMultipartUpload"),
          Map.entry("GetBucketLifecycle", "GetBucketLifecycleConfiguration"),
          Map.entry("PutBucketLifecycle", "PutBucketLifecycleConfiguration"),
          Map.entry("GetBucketNotification", "GetBucketNotificationConfiguration"),
          Map.entry("PutBucketNotification", "PutBucketNotificationConfiguration"),
          Map.entry("GetOwnershipControls", "GetBucketOwnershipControls"),
          Map.entry("PutOwnershipControls", "PutBucketOwnershipControls"),
          Map.entry("DeleteOwnershipControls", "DeleteBucketOwnershipControls"));

  @Test
  void s3ReferenceListsExactlyTheSupportedOperations() throws IOException {
    var documented =
        Files.readAllLines(Path.of("docs/reference/s3.md")).stream()
            .dropWhile(line -> !line.startsWith("| Operation |"))
            .takeWhile(line -> line.startsWith("|"))
            .skip(2)
            .flatMap(line -> Arrays.stream(line.split("\\|", -1)[1].strip().split(", ", -1)));
    var parsed =
        Arrays.stream(S3Operation.class.getDeclaredClasses())
            .filter(type -> type.isRecord() && S3Operation.class.isAssignableFrom(type))
            .filter(type -> type != S3Operation.GetBucketSetting.class)
            .map(type ->
                AWS_OPERATION_NAMES.getOrDefault(type.getSimpleName(), type.getSimpleName()));
    // HeadObject and PostObject are parsed as GetObject and PutObject.
    assertThat(documented)
        .containsExactlyInAnyOrderElementsOf(
            Stream.concat(parsed, Stream.of("HeadObject", "PostObject")).toList());
  }

  @ParameterizedTest
  @ValueSource(strings = {"docs/reference/requirements.md", "docs/design/fault-testing.md"})
  void namedClassesExist(String page) throws IOException {
    try (var files = Files.walk(Path.of("src"))) {
      var sources = files.map(file -> file.getFileName().toString()).collect(toSet());
      var names = CLASS_NAME.matcher(Files.readString(Path.of(page))).results();
      assertThat(names.map(name -> name.group(1) + ".java"))
          .isNotEmpty()
          .filteredOn(name -> !sources.contains(name))
          .isEmpty();
    }
  }

  @Test
  void inputsInTheSecurityPolicyNameExistingTests() throws IOException {
    try (var files = Files.walk(Path.of("src/test/java"))) {
      var sources = files.map(file -> file.getFileName().toString()).collect(toSet());
      var names = CLASS_NAME.matcher(Files.readString(Path.of("SECURITY.md"))).results();

      assertThat(names.map(name -> name.group(1) + ".java"))
          .filteredOn(name -> name.matches(".*(Test|IT)\\.java"))
          .isNotEmpty()
          .isSubsetOf(sources);
    }
  }

  @Test
  void riskReferenceListsExactlyTheRisks() throws IOException {
    var documented =
        Files.readAllLines(Path.of("docs/reference/risks.md")).stream()
            .dropWhile(line -> !line.startsWith("| Risk |"))
            .takeWhile(line -> line.startsWith("|"))
            .skip(2)
            .map(line -> line.split("`", -1)[1]);
    assertThat(documented).containsExactlyInAnyOrderElementsOf(LabeledEnum.labels(Risk.class));
  }

  @Test
  void configurationReferenceListsEveryFlag() throws IOException {
    var flags =
        new CommandLine(new NodeOptions())
            .getCommandSpec().options().stream()
                .filter(option -> !option.usageHelp() && !option.versionHelp())
                .map(option -> "`" + option.longestName() + "`")
                .toList();
    assertThat(Files.readString(Path.of("docs/reference/configuration.md"))).contains(flags);
  }

  @Test
  void upgradeChecklistListsExactlyTheUsersOfVertxInternals() throws IOException {
    var internal = Pattern.compile("io\\.vertx\\.[a-z0-9.]*\\b(impl|internal)\\.");
    var users = new ArrayList<String>();
    try (var files = Files.walk(Path.of("src/main/java"))) {
      for (var file : files.filter(Files::isRegularFile).toList()) {
        if (internal.matcher(Files.readString(file)).find()) {
          users.add(file.getFileName().toString().replace(".java", ""));
        }
      }
    }
    var adr = Path.of("docs/design/adr/0008-libraries.md");
    var listed = Pattern.compile("(?m)^\\| `(\\w+)` \\|").matcher(Files.readString(adr)).results();
    assertThat(listed.map(row -> row.group(1)))
        .as("The classes that use Vert.x internals, as listed in %s", adr)
        .containsExactlyInAnyOrderElementsOf(users);
  }
}
