package io.kintsugi.upgrade;

import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.fasterxml.jackson.annotation.JsonProperty;
import com.fasterxml.jackson.annotation.JsonSetter;
import com.fasterxml.jackson.annotation.Nulls;
import com.hazelcast.instance.BuildInfoProvider;
import io.kintsugi.common.sql.CompatibilityLevel;
import io.kintsugi.contract.ContractReflection;
import io.kintsugi.core.JsonCodec;
import io.kintsugi.core.bus.RpcMethod;
import io.kintsugi.core.bus.Topic;
import io.kintsugi.core.changelog.ChangeKind;
import io.kintsugi.core.format.FormatMismatch;
import io.kintsugi.core.format.ShardHeader;
import io.kintsugi.core.stream.StreamFrame;
import io.kintsugi.metadata.catalog.recovery.SnapshotRepository;
import io.kintsugi.monitoring.analytics.store.PartitionCommand;
import io.kintsugi.upgrade.PreviousRelease.Incompatibility;
import io.vertx.core.json.JsonObject;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.Set;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/// Checks that this build and the previous release can read each other's bus messages and stored
/// records (F3).
class MessageCompatibilityTest {
  /// Records that pass between builds, but neither through an address nor as a journaled change.
  /// They are named without their package, and may be private.
  private static final List<String> OTHER_RECORDS =
      List.of(
          "DatabaseReplacer$State",
          "BrowserSessionCodec$Content",
          "IamFollowPlan$SourceState",
          "NodeDeclarations$StoredDeclaration",
          "Notification",
          "PolicyDocuments$StoredHealPolicy",
          "PolicyDocuments$StoredObjectLock",
          "PolicyDocuments$StoredPoolConfig",
          "PolicyDocuments$StoredRetentionPolicy",
          "PolicyDocuments$StoredScanPolicy",
          "PolicyDocuments$StoredSystemState",
          "StoredChange",
          "StoredSnapshotRow",
          "TreeChanges$StoredReplicas",
          "TreeChanges$StoredTreeDefinition",
          "TreeMaintenanceContract$Verification",
          "CatalogDirectoryContract$OriginReport",
          "CatalogHealContract$HealResult",
          "BucketTags",
          "OriginContract$PartitionSummary",
          "OriginContract$ShardFinding",
          "OriginFileSyncContract$ChunkIndexStats",
          "OriginFileSyncContract$SyncProgress",
          "FailureBody",
          "Heartbeat",
          "PoolMembership",
          "ScanCheckpoint",
          "ScanSpec");

  @Test
  void previousReleaseAndThisBuildReadEachOthersMessagesAndFormats() throws Exception {
    var describer = new MessageDescriber();
    addAddresses(describer);
    addFormats(describer);
    for (var name : OTHER_RECORDS) {
      var type = findClass(name);
      describer.addRoot("stored " + type.getSimpleName(), type);
    }
    PreviousRelease.assertCompatible(
        "messages.txt", describer.entries(), MessageCompatibilityTest::compare);
  }

  /// After a full stop, no bus message passes between the releases. Stored records still do.
  private static Set<Incompatibility> compare(
      Map<String, String> previous, Map<String, String> current) {
    var shared = new TreeMap<>(previous);
    int level = Integer.parseInt(requireNonNull(previous.get("level")));
    if (CompatibilityLevel.isTooOld(level, CompatibilityLevel.CURRENT)) {
      shared.keySet().removeIf(key -> key.matches("root (?!stored |journal ).*"));
    }
    return MessageComparison.compare(shared, current);
  }

  private static Class<?> findClass(String name) throws IOException, ClassNotFoundException {
    var root = Path.of("src/main/java");
    var source = name.replaceFirst("\\$.*", "") + ".java";
    try (var files = Files.walk(root)) {
      var found = files.filter(file -> file.endsWith(source)).toList();
      assertThat(found).as(source).hasSize(1);
      var path = root.relativize(found.getFirst().resolveSibling(name));
      return Class.forName(path.toString().replace('/', '.'));
    }
  }

  /// Omits what never leaves a node. That includes the catalog's calls, because every node runs it.
  private static void addAddresses(MessageDescriber describer) throws IllegalAccessException {
    for (var field : ContractReflection.addressFields()) {
      switch (field.get(null)) {
        case RpcMethod<?, ?> call
            when call.scope() != RpcMethod.Scope.ALL_LOCAL
                && !call.address().startsWith("catalog.") ->
            describer.addRoot(call.address(), call.requestType(), call.responseType());
        case Topic<?> topic when topic.broadcast() ->
            describer.addRoot(topic.address(), topic.type());
        default -> {}
      }
    }
  }

  private static void addFormats(MessageDescriber describer) throws ReflectiveOperationException {
    var kinds = Arrays.stream(ChangeKind.values()).filter(k -> k != ChangeKind.UNKNOWN).toList();
    kinds.forEach(kind -> describer.addRoot("journal " + kind.storedName(), kind.bodyType()));
    describer.addValues("journal kinds", kinds.stream().map(ChangeKind::storedName).toList());
    var tables = SnapshotRepository.class.getDeclaredField("TABLES");
    tables.setAccessible(true);
    describer.addValues("snapshot tables", (List<?>) requireNonNull(tables.get(null)));
    describer.addValues("store format", List.of(FormatMismatch.CURRENT));
    describer.addValues("shard format", List.of(ShardHeader.FORMAT));
    describer.addValues("stream frames", List.of(StreamFrame.Kind.values()));
    describer.addValues(
        "Raft commands",
        Arrays.stream(PartitionCommand.class.getPermittedSubclasses())
            .map(Class::getSimpleName)
            .sorted()
            .toList());
    // Members of the open-source edition join only those of the same minor version.
    var hazelcast = BuildInfoProvider.getBuildInfo().getVersion();
    describer.addValues("Hazelcast version", List.of(hazelcast.replaceFirst("\\.\\d+$", "")));
  }

  @Test
  void everyMessageIsDecodedDespiteAnUnknownMember() throws IllegalAccessException {
    for (var field : ContractReflection.addressFields()) {
      List<Class<?>> types =
          field.get(null) instanceof RpcMethod<?, ?> call
              ? List.of(call.requestType(), call.responseType())
              : List.of(((Topic<?>) field.get(null)).type());
      for (var type : types) {
        var sent = (Record) ContractReflection.randomValue(type, new Random(1));
        var json = new JsonObject(JsonCodec.encodeToString(sent)).put("later", JsonObject.of());
        assertThat(JsonCodec.decode(json.encode(), type)).as(type.getName()).isEqualTo(sent);
      }
    }
  }

  @Test
  void changeAfterAReleaseNeedsTheNextLevelAndAReason() {
    var reason = Map.of("format gained 2", "Only read so far.");
    assertThatThrownBy(() -> assertAddedFormatIsCompatible("1", reason))
        .hasMessageContaining("Set CompatibilityLevel.CURRENT to 2");
    assertThatThrownBy(() -> assertAddedFormatIsCompatible("2", Map.of("format gained 2", "")))
        .hasMessageContaining("format gained 2");
    assertAddedFormatIsCompatible("2", reason);
  }

  private static void assertAddedFormatIsCompatible(String level, Map<String, String> accepted) {
    PreviousRelease.assertCompatible(
        "messages.txt",
        Map.of("level", "1", "values format", "1"),
        Map.of("level", level, "values format", "1 2"),
        accepted,
        MessageComparison::compare);
  }

  enum Color {
    RED,
    @JsonProperty("gold")
    YELLOW
  }

  record Sample(
      @JsonProperty("id") long number,
      @Nullable String note,
      @JsonSetter(nulls = Nulls.AS_EMPTY) Map<String, List<Color>> colors) {}

  @Test
  void describesTheJsonForm() {
    var describer = new MessageDescriber();
    describer.addRoot("sample", Sample.class);
    assertThat(describer.entries().values())
        .containsExactly(
            "RED gold",
            "id:long note:String? colors:Map<String,List<MessageCompatibilityTest.Color>>!",
            "MessageCompatibilityTest.Sample");
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      textBlock =
          """
          record A = id:long note:String? all:List<E> size:Long? flag:boolean! |
          record A = id:long all:List<E>                                       |
          root x = B; record B = id:long note:String? all:List<E>              |
          root y = C; record C = id:long                                       |
          enum E = a b *                                                       |
          record A = id:long note:String? all:List<E> size:long | A.size is new and required
          record A = note:String? all:List<E>                   | A.id was removed
          record A = id:String note:String? all:List<E>         | A.id changed its type
          record A = id:long note:String? all:List<String>      | A.all changed its type
          record A = id:long note:String all:List<E>            | A.note is no longer nullable
          record A = id:long note:String? all:List<E>?          | A.all became nullable
          enum E = a b c                                        | E gained c
          enum E = a                                            | E lost b
          root x =                                              | x was removed
          values format = 1 2                                   | format gained 2
          """)
  void findsExactlyTheIncompatibleChanges(String edit, @Nullable String expected) {
    var previous =
        PreviousRelease.parse(
            List.of(
                "root x = A",
                "record A = id:long note:String? all:List<E>",
                "enum E = a b",
                "values format = 1"));
    var current = PreviousRelease.parse(List.of(edit.split(";", -1)));
    previous.forEach(current::putIfAbsent);
    assertThat(MessageComparison.compare(previous, current).stream().map(Incompatibility::change))
        .isEqualTo(expected == null ? List.of() : List.of(expected));
  }
}
