package io.kintsugi.metadata.backup;

import static org.assertj.core.api.Assertions.assertThat;

import io.kintsugi.contract.catalog.CatalogContract.UpdateBucket;
import io.kintsugi.contract.importer.SiteBucketContract.SiteBucket;
import java.io.IOException;
import java.lang.reflect.RecordComponent;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Locale;
import java.util.Set;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

/// Fails if replication or backups have been forgotten for a member of [UpdateBucket]. Both list
/// the settings by hand. See "Add a bucket setting" in `CONTRIBUTING.md`.
class BucketSettingsCoverageTest {
  private static final Set<String> NOT_SETTINGS =
      Set.of("name", "ifVersion", "confirmLowerProtection");

  /// The settings that each site chooses for itself.
  private static final Set<String> LOCAL =
      Set.of(
          // These depend on the site's origins.
          "layout",
          "layoutMode",
          "strategy",
          "onShortage",
          "remoteWrites",
          "storageClass",
          // Whoever controls the primary must not be able to shorten it on the replica.
          "softDelete");

  static List<String> settings() {
    return membersOf(UpdateBucket.class).stream()
        .filter(name -> !NOT_SETTINGS.contains(name))
        .toList();
  }

  @ParameterizedTest
  @MethodSource("settings")
  void settingIsReplicatedOrLocalOnPurpose(String setting) throws IOException {
    if (LOCAL.contains(setting)) {
      assertThat(membersOf(SiteBucket.class)).doesNotContain(setting);
      return;
    }
    assertThat(membersOf(SiteBucket.class))
        .as("Add %s to SiteBucket, or to LOCAL with the reason", setting)
        .contains(setting);
    assertThat(mentions("catalog/bucket/ReplicaBucketRow", "wanted." + setting + "()"))
        .as("ReplicaBucketRow.isApplied compares %s", setting)
        .isTrue();
    assertThat(mentions("catalog/bucket/SiteBucketRepository", "." + setting + "()"))
        .as("SiteBucketRepository.update stores %s", setting)
        .isTrue();
  }

  @ParameterizedTest
  @MethodSource("settings")
  void settingIsBackedUpAndRestored(String setting) throws IOException {
    if (membersOf(PlacementRestore.Placement.class).contains(setting)) {
      assertThat(LOCAL).as("A restore changes the placement even on a replica").contains(setting);
      return;
    }
    var kind =
        setting
            .replaceFirst("^bucket", "")
            .replaceAll("(?<=.)([A-Z])", "-$1")
            .toLowerCase(Locale.ROOT);
    assertThat(mentions("backup/BucketSettingsBackup", "('" + kind + "', "))
        .as("BucketSettingsBackup.SETTINGS selects the kind '%s'", kind)
        .isTrue();
    assertThat(mentions("backup/BucketSettingsBackup", "case \"" + kind + "\" ->"))
        .as("BucketSettingsBackup.planSetting has a case for '%s'", kind)
        .isTrue();
  }

  @Test
  void onlyExistingSettingsAreListedAsLocal() {
    assertThat(settings()).containsAll(LOCAL);
  }

  private static List<String> membersOf(Class<? extends Record> type) {
    return Stream.of(type.getRecordComponents()).map(RecordComponent::getName).toList();
  }

  private static boolean mentions(String source, String text) throws IOException {
    return Files.readString(Path.of("src/main/java/io/kintsugi/metadata", source + ".java"))
        .contains(text);
  }
}
