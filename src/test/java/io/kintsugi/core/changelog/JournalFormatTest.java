package io.kintsugi.core.changelog;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import io.kintsugi.common.journal.StoredObjectMapper;
import io.kintsugi.common.journal.StoredOriginMapper;
import io.kintsugi.common.journal.StoredPolicyCodec;
import io.kintsugi.common.journal.StoredTreeMapper;
import io.kintsugi.contract.catalog.BucketDocumentKind;
import io.kintsugi.contract.model.LabeledEnum;
import io.kintsugi.contract.model.checksum.ChecksumAlgorithm;
import io.kintsugi.contract.model.heal.Priority;
import io.kintsugi.contract.model.object.ObjectRetention;
import io.kintsugi.contract.model.scan.ScanMode;
import io.kintsugi.contract.model.task.RunState;
import io.kintsugi.contract.origin.DrainState;
import io.kintsugi.contract.origin.OriginKind;
import io.kintsugi.contract.origin.OriginLifecycle;
import io.kintsugi.contract.origin.OriginRole;
import io.kintsugi.contract.origin.PlacementStrategy;
import io.kintsugi.contract.tree.CatalogWriteIntentContract.IntentKind;
import io.kintsugi.contract.tree.TreeContract.ConflictPolicy;
import io.kintsugi.contract.tree.TreeMaintenanceContract.MirrorMode;
import io.kintsugi.core.JsonCodec;
import io.kintsugi.core.changelog.ObjectChanges.ObjectCommitted;
import io.kintsugi.core.changelog.TreeChanges.StoredReplicas;
import io.kintsugi.core.changelog.TreeChanges.StoredTreeDefinition;
import io.kintsugi.metadata.journal.PoolMembership;
import java.io.IOException;
import java.lang.reflect.ParameterizedType;
import java.lang.reflect.Type;
import java.util.Arrays;
import java.util.Map;
import java.util.Objects;
import java.util.function.UnaryOperator;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/// Compares the stored records with the golden files in `format/journal`, which must not be edited
/// once a release has written such journals.
class JournalFormatTest {
  private static final Map<String, Class<? extends Record>> RECORDS =
      Map.of(
          "change", StoredChange.class,
          "snapshot-row", StoredSnapshotRow.class,
          "membership", PoolMembership.class,
          "tree-definition", StoredTreeDefinition.class,
          "pending-replicas", StoredReplicas.class);

  private static String golden(String name) throws IOException {
    try (var file =
        JournalFormatTest.class.getResourceAsStream("/format/journal/" + name + ".json")) {
      assertThat(file)
          .as("Golden file src/test/resources/format/journal/%s.json", name)
          .isNotNull();
      return new String(file.readAllBytes(), UTF_8).strip();
    }
  }

  private static <T> T decode(String name, Class<T> type) throws IOException {
    return JsonCodec.decode(golden(name), type);
  }

  /// Members that were added after the golden file was written may appear, with the value null.
  private static void assertRoundTrip(String name, UnaryOperator<String> reencode)
      throws IOException {
    var golden = golden(name);
    var reencoded = reencode.apply(golden);
    if (!reencoded.equals(golden)) {
      assertThat(reencoded.replaceAll(",\"\\w+\":null", "")).as(name).isEqualTo(golden);
    }
  }

  @ParameterizedTest
  @EnumSource(mode = EnumSource.Mode.EXCLUDE, names = "UNKNOWN")
  void everyChangeKindKeepsItsGoldenBody(ChangeKind kind) throws IOException {
    assertRoundTrip(
        "changes/" + kind.storedName(),
        json -> JsonCodec.encodeToString(JsonCodec.decode(json, kind.bodyType())));
  }

  @Test
  void envelopesAndColumnsKeepTheirGoldenJson() throws IOException {
    for (var entry : RECORDS.entrySet()) {
      assertRoundTrip(
          "records/" + entry.getKey(),
          json -> JsonCodec.encodeToString(JsonCodec.decode(json, entry.getValue())));
    }
  }

  @Test
  void policiesKeepTheirGoldenJson() throws IOException {
    assertThat(
            StoredPolicyCodec.encode(
                StoredPolicyCodec.decodeScanPolicy(golden("records/scan-policy"))))
        .isEqualTo(golden("records/scan-policy-5"));
    assertThat(
            StoredPolicyCodec.encode(
                StoredPolicyCodec.decodeHealPolicy(golden("records/heal-policy"))))
        .isEqualTo(golden("records/heal-policy-5"));
    assertRoundTrip(
        "records/scan-policy-5",
        json -> StoredPolicyCodec.encode(StoredPolicyCodec.decodeScanPolicy(json)));
    assertRoundTrip(
        "records/heal-policy-5",
        json -> StoredPolicyCodec.encode(StoredPolicyCodec.decodeHealPolicy(json)));
    assertRoundTrip(
        "records/system-state",
        json -> StoredPolicyCodec.encode(StoredPolicyCodec.decodeSystemState(json)));
    assertRoundTrip(
        "records/pool-config",
        json -> StoredPolicyCodec.encode(StoredPolicyCodec.decodePoolConfig(json)));
    assertRoundTrip(
        "records/retention-policy",
        json -> StoredPolicyCodec.encode(StoredPolicyCodec.decodeRetentionPolicy(json)));
    assertRoundTrip(
        "records/object-lock",
        json -> StoredPolicyCodec.encode(StoredPolicyCodec.decodeObjectLock(json)));
  }

  @Test
  void conversionToBusRecordsAndBackLosesNothing() throws IOException {
    var object = decode("changes/object-committed", ObjectCommitted.class);
    assertThat(StoredObjectMapper.toStored(StoredObjectMapper.fromStored(object.info())))
        .isEqualTo(object.info());
    assertThat(StoredObjectMapper.toStored(StoredObjectMapper.fromStored(object.segments())))
        .isEqualTo(object.segments());
    var origin =
        Objects.requireNonNull(
            decode("records/membership", PoolMembership.class).members().getFirst().definition());
    assertThat(StoredOriginMapper.toStored(StoredOriginMapper.fromStored(origin)))
        .isEqualTo(origin);
    var tree = decode("records/tree-definition", StoredTreeDefinition.class);
    assertThat(StoredTreeMapper.toStored(StoredTreeMapper.fromStored(tree.maintenance())))
        .isEqualTo(tree.maintenance());
    var intent = decode("records/pending-replicas", StoredReplicas.class);
    assertThat(StoredTreeMapper.toStored(StoredTreeMapper.fromStored(intent.replicas())))
        .isEqualTo(intent.replicas());
    var file = Objects.requireNonNull(intent.object());
    assertThat(StoredTreeMapper.toStored(StoredTreeMapper.fromStored(file))).isEqualTo(file);
  }

  @Test
  void storedRecordsContainNoContractType() {
    assertThat(
            Stream.concat(
                    RECORDS.values().stream(),
                    Arrays.stream(ChangeKind.values()).map(ChangeKind::bodyType))
                .flatMap(JournalFormatTest::typeNames))
        .noneMatch(name -> name.startsWith("io.kintsugi.contract."));
  }

  private static Stream<String> typeNames(Type type) {
    if (type instanceof ParameterizedType generic) {
      return Arrays.stream(generic.getActualTypeArguments()).flatMap(JournalFormatTest::typeNames);
    }
    return type instanceof Class<?> raw && raw.isRecord()
        ? Stream.concat(
            Stream.of(raw.getName()),
            Arrays.stream(raw.getRecordComponents())
                .flatMap(component -> typeNames(component.getGenericType())))
        : Stream.of(type.getTypeName());
  }

  /// The stored records hold these values as strings, which must remain valid.
  @Test
  void storedEnumValuesKeepTheirNames() {
    assertThat(LabeledEnum.labels(OriginKind.class)).contains("local", "nfs", "smb", "sftp", "s3");
    assertThat(LabeledEnum.labels(OriginRole.class)).contains("shards", "files");
    assertThat(LabeledEnum.labels(OriginLifecycle.class)).contains("new", "ready", "removed");
    assertThat(LabeledEnum.labels(DrainState.class)).contains("running", "paused", "done");
    assertThat(LabeledEnum.labels(PlacementStrategy.class))
        .contains(
            "RoundRobin",
            "SizeBased",
            "LeastLoaded",
            "CostAware",
            "LatencyAware",
            "Replicated",
            "ConsistentHash");
    assertThat(LabeledEnum.labels(ConflictPolicy.class))
        .contains("priority", "newest", "keep_both");
    assertThat(LabeledEnum.labels(MirrorMode.class)).contains("off", "heal", "equal");
    assertThat(LabeledEnum.labels(IntentKind.class)).contains("written", "deleted");
    assertThat(LabeledEnum.labels(ScanMode.class)).contains("Quick", "Normal", "Deep");
    assertThat(RunState.values()).extracting(RunState::toString).contains("Running", "Stopped");
    assertThat(Priority.values())
        .extracting(Priority::name)
        .contains("LOW", "NORMAL", "HIGH", "CRITICAL", "EMERGENCY");
    assertThat(ChecksumAlgorithm.values())
        .extracting(ChecksumAlgorithm::name)
        .contains("CRC32", "CRC32C", "CRC64NVME", "MD5", "SHA1", "SHA256", "SHA512");
    assertThat(ObjectRetention.Mode.values())
        .extracting(ObjectRetention.Mode::name)
        .contains("GOVERNANCE", "COMPLIANCE");
    assertThat(BucketDocumentKind.values())
        .extracting(BucketDocumentKind::storedName)
        .contains(
            "policy",
            "acl",
            "cors",
            "encryption",
            "tagging",
            "object-lock",
            "ownership",
            "public-access-block",
            "acl-generation",
            "restored");
  }
}
