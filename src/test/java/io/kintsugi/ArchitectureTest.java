package io.kintsugi;

import static com.tngtech.archunit.base.DescribedPredicate.describe;
import static com.tngtech.archunit.base.DescribedPredicate.not;
import static com.tngtech.archunit.core.domain.JavaClass.Predicates.resideInAnyPackage;
import static com.tngtech.archunit.core.domain.JavaClass.Predicates.type;
import static com.tngtech.archunit.lang.syntax.ArchRuleDefinition.classes;
import static com.tngtech.archunit.lang.syntax.ArchRuleDefinition.noClasses;
import static org.assertj.core.api.Assertions.assertThat;

import com.tngtech.archunit.core.domain.JavaClass;
import com.tngtech.archunit.core.domain.JavaClasses;
import com.tngtech.archunit.core.domain.JavaMethodCall;
import com.tngtech.archunit.core.domain.JavaModifier;
import com.tngtech.archunit.core.importer.ClassFileImporter;
import com.tngtech.archunit.core.importer.ImportOption;
import io.kintsugi.common.config.VerticleDeploymentConfig;
import io.kintsugi.core.MemoryBudgets;
import io.kintsugi.core.Pure;
import io.kintsugi.core.bus.RpcMethod;
import io.vertx.core.Context;
import io.vertx.core.Deployable;
import io.vertx.core.DeploymentOptions;
import io.vertx.core.Vertx;
import io.vertx.core.http.ClientAuth;
import io.vertx.core.http.ConnectionPoolTooBusyException;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Instant;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.atomic.AtomicLong;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

/// Enforces package boundaries and source conventions (F1, F13).
class ArchitectureTest {
  private static final String BASE = "io.kintsugi";

  /// The groups from top to bottom. A group may use only those of lower layers.
  private static final List<List<String>> LAYERS =
      List.of(
          List.of("tool"),
          List.of("node"),
          List.of("gateway", "storage", "maintenance", "metadata", "monitoring"),
          List.of("common"),
          List.of("contract"),
          List.of("core"));

  private static final List<String> FEATURES =
      List.of(
          "gateway.rest",
          "gateway.s3",
          "storage.object",
          "storage.tree",
          "storage.origin",
          "storage.cache",
          "storage.importer",
          "maintenance.scan",
          "maintenance.heal",
          "maintenance.gc",
          "maintenance.retention",
          "metadata.catalog",
          "metadata.journal",
          "metadata.backup",
          "metadata.settings",
          "metadata.access",
          "monitoring.metrics",
          "monitoring.alert",
          "monitoring.analytics",
          "node.member");
  private static final String[] FEATURE_PACKAGES =
      FEATURES.stream().map(feature -> BASE + "." + feature + "..").toArray(String[]::new);

  /// The records stored on the origins, which every feature may use.
  private static final String STORED_FORMAT = BASE + ".core.changelog";

  /// The sets of packages that depend on each other. A set may shrink, but no package may join one.
  /// All other packages, including those of `catalog` and `origin`, are free of cycles.
  private static final List<String> PACKAGE_CYCLES =
      List.of(
          "core core.bus core.diagnostics core.stream",
          "gateway.s3.authorization gateway.s3.http",
          "maintenance.heal.backfill maintenance.heal.repair",
          "metadata.journal metadata.journal.recovery metadata.journal.write",
          "storage.tree.lookup storage.tree.maintenance storage.tree.read storage.tree.registry storage.tree.write");

  /// The static state that ADR 15 allows.
  private static final List<String> PROCESS_WIDE_STATE =
      List.of(
          "RootPasswords.BY_PASSWORDS",
          "RootPasswords.NONE",
          "ApiContract.loaded",
          "BlockBufferPool.IDLE",
          "BlockBufferPool.IDLE_CHUNKS",
          "BlockTagger.CURRENT",
          "CompiledDocumentCache.SHARED",
          "CrashPoint.INJECTOR",
          "DataDirectoryLock.LOCKED_FILES",
          "FileSystemIdentity.LAST_SYMLINKS",
          "HugePages.POOL",
          "IdleBuffers.POOLS",
          "KernelSelector.NEEDED",
          "KernelSelector.SELECTED",
          "KernelSelector.STARTED",
          "KernelSelector.active",
          "MergerfsPools.READERS",
          "MergerfsPools.READS",
          "OffHeapPool.BLOCKS",
          "OffHeapPool.CLEANER",
          "ProcessKeyRings.BY_KEY_FILE",
          "ReedSolomonCodec.CODECS",
          "SecretCipher.DECRYPTERS",
          "TraceContext.LOCAL",
          "TraceContext.WAITS",
          "VerifyBufferPool.SHARED",
          "FramePayloads.INBOUND",
          "FramePayloads.LAST_TOKEN",
          "FramePayloads.OUTBOUND",
          "ShardWindow.WIDE_WINDOWS",
          "GatewayMemoryLimiter.SHARED");

  /// Never modified after their class is initialized.
  private static final List<String> CONSTANTS_OF_MUTABLE_TYPES =
      List.of(
          "ServerFiles.NONE",
          "BucketAccessRules.DEFAULT",
          "BucketDocuments.NONE",
          "BucketPolicy.EMPTY",
          "CacheFile.MAGIC",
          "Cid.PREFIX",
          "EncryptingStream.EMPTY",
          "CliTrainingRun.RESPONSE",
          "AcceptHookTransport.IS_BUS",
          "ConnectionLimiter.TRACKER",
          "ConnectionProgress.OBSERVER",
          "PlanCheckSchedule.CHECKED_NANOS",
          "CorsHandlers.FORMAT",
          "Crc64Nvme.TABLES",
          "DestinationPolicy.NAT64_LINK_LOCAL",
          "Digests.HMAC_SHA256",
          "Digests.SHA256",
          "DocumentFormat.ACL",
          "DocumentFormat.POLICY",
          "FastCdcChunker.GEAR",
          "GaloisField.PRODUCTS",
          "Lookup.MISS",
          "MessageEnvelope.NO_JSON",
          "MetricsCollector.BY_SEVERITY",
          "OfflineCacheClient.NO_TEE",
          "PackBatchReader.EMPTY",
          "PgSettings.STARTUP_SETTINGS",
          "PoolTopology.FLAT",
          "RestRequestPipeline.BADLY_ENCODED",
          "S3RequestMetrics.BUCKETS",
          "SampleStore.KEY",
          "SftpConnectionFactory.PASSWORD_SENT",
          "SftpDriver.CREATE_NEW",
          "SftpHostKeyCheck.ATTRIBUTE",
          "ShardHeader.MAGIC",
          "ShardHeader.ZEROS",
          "SixPlusTwoKernel.ROW",
          "SmbFileAssembler.ACCESS",
          "SmbFileAttributes.ALL_PARTS",
          "StreamFrame.NO_DATA",
          "StreamMultiplexer.OPTIONS",
          "StripeReconstructor.EMPTY",
          "VersionStateHeaders.LIFECYCLE");

  private static final JavaClasses CODE =
      new ClassFileImporter()
          .withImportOption(ImportOption.Predefined.DO_NOT_INCLUDE_TESTS)
          .importPackages(BASE);

  @Test
  void topPackageHoldsOnlyMainAndTheGroups() {
    var groups = LAYERS.stream().flatMap(List::stream).toList();
    assertThat(groups).hasSizeLessThanOrEqualTo(10);
    assertThat(Path.of("src/main/java/io/kintsugi").toFile().list())
        .containsExactlyInAnyOrderElementsOf(
            Stream.concat(
                    groups.stream(),
                    Stream.of("Main.java", "NodeTrainingRun.java", "package-info.java"))
                .toList());
  }

  @Test
  void groupsUseOnlyLowerLayers() throws IOException {
    packageDependencies()
        .forEach((source, targets) ->
            assertThat(targets)
                .as("packages that %s uses in its own layer or above", source)
                .filteredOn(target -> !groupOf(target).equals(groupOf(source)))
                .allMatch(target -> layerOf(target) > layerOf(source)));
  }

  private static String groupOf(String packageName) {
    return packageName.equals(BASE) ? "" : packageName.split("\\.", -1)[2];
  }

  /// Returns the index in [#LAYERS], or -1 for the top package.
  private static int layerOf(String packageName) {
    return IntStream.range(0, LAYERS.size())
        .filter(layer -> LAYERS.get(layer).contains(groupOf(packageName)))
        .findFirst()
        .orElse(-1);
  }

  @Test
  void featuresDoNotDependOnEachOther() {
    for (var feature : FEATURE_PACKAGES) {
      noClasses()
          .that()
          .resideInAPackage(feature)
          .should()
          .dependOnClassesThat(
              resideInAnyPackage(FEATURE_PACKAGES).and(not(resideInAnyPackage(feature))))
          .check(CODE);
    }
  }

  @Test
  void storedRecordsAreIndependentOfBusMessages() {
    classes()
        .that()
        .resideInAPackage(STORED_FORMAT)
        .should()
        .onlyDependOnClassesThat()
        .resideInAnyPackage(
            "java..",
            "org.jspecify..",
            "com.fasterxml.jackson.annotation..",
            BASE + ".core",
            STORED_FORMAT)
        .check(CODE);
  }

  @Test
  void packagesFormNoNewCycles() throws IOException {
    var dependencies = packageDependencies();
    var reachable = new HashMap<String, Set<String>>();
    for (var name : dependencies.keySet()) {
      reachable.put(name, reachableFrom(name, dependencies, new TreeSet<>()));
    }
    var cycles = new TreeSet<String>();
    reachable.forEach((name, targets) -> {
      var group =
          targets.stream()
              .filter(target -> reachable.getOrDefault(target, Set.of()).contains(name))
              .toList();
      if (group.size() > 1) {
        cycles.add(String.join(" ", group).replace(BASE + ".", ""));
      }
    });
    assertThat(cycles)
        .as("Package cycles. Break a new one; update PACKAGE_CYCLES if one has shrunk")
        .containsExactlyInAnyOrderElementsOf(PACKAGE_CYCLES);
  }

  @Test
  void contractsDoNotImportEachOtherInCycles() throws IOException {
    var declaration = Pattern.compile("(?m)^(?:\\w+ )*(?:class|record|enum|interface) (\\w+)");
    var imported = Pattern.compile("import (?:static )?io\\.kintsugi\\.contract[a-z.]*([A-Z]\\w*)");
    var imports = new HashMap<String, Set<String>>();
    for (var text : sources(Path.of("src/main/java/io/kintsugi/contract"))) {
      var type = declaration.matcher(text);
      if (type.find()) {
        var names = imported.matcher(text).results().map(match -> match.group(1));
        imports.put(type.group(1), names.collect(Collectors.toSet()));
      }
    }
    assertThat(imports).containsKey("AccessContract");
    imports.forEach((name, targets) ->
        assertThat(targets)
            .as("imports that lead back to %s", name)
            .noneMatch(target -> reachableFrom(target, imports, new HashSet<>()).contains(name)));
  }

  /// Includes imports, because the compiler inlines constants such as SQL fragments.
  private static Map<String, Set<String>> packageDependencies() throws IOException {
    var dependencies = new HashMap<String, Set<String>>();
    for (var type : CODE) {
      var targets = dependencies.computeIfAbsent(type.getPackageName(), _ -> new HashSet<>());
      type.getDirectDependenciesFromSelf()
          .forEach(dependency -> targets.add(dependency.getTargetClass().getPackageName()));
    }
    var declaration =
        Pattern.compile("(?m)^(?:package|import(?: static)?) ([a-z0-9.]+)(?:;|\\.[A-Z])");
    for (var text : sources(Path.of("src/main/java"))) {
      var names = declaration.matcher(text).results().map(match -> match.group(1)).toList();
      dependencies.computeIfAbsent(names.getFirst(), _ -> new HashSet<>()).addAll(names);
    }
    dependencies.values().forEach(targets -> targets.retainAll(dependencies.keySet()));
    return dependencies;
  }

  private static Set<String> reachableFrom(
      String name, Map<String, Set<String>> dependencies, Set<String> visited) {
    if (visited.add(name)) {
      dependencies
          .getOrDefault(name, Set.of())
          .forEach(target -> reachableFrom(target, dependencies, visited));
    }
    return visited;
  }

  @Test
  void contractsDependOnlyOnCore() {
    classes()
        .that()
        .resideInAPackage(BASE + ".contract..")
        .should()
        .onlyDependOnClassesThat()
        .resideInAnyPackage(
            "java..",
            "org.jspecify..",
            "com.fasterxml.jackson.annotation..",
            BASE + ".contract..",
            BASE + ".core",
            BASE + ".core.bus",
            BASE + ".core.stream")
        .check(CODE);
  }

  @Test
  void formatErasureAndDeltaAreSelfContained() {
    for (var library : List.of("core.format", "core.erasure", "core.delta")) {
      classes()
          .that()
          .resideInAPackage(BASE + "." + library + "..")
          .should()
          .onlyDependOnClassesThat()
          .resideInAnyPackage(
              "java..",
              "javax.crypto..",
              "com.sun.management",
              "jdk.incubator.vector..",
              "jdk.internal.vm.vector..",
              "org.jspecify..",
              "org.slf4j..",
              BASE + "." + library + "..")
          .check(CODE);
    }
  }

  @Test
  void librariesDoNotDependOnFeatures() {
    noClasses()
        .that()
        .resideInAnyPackage(
            BASE + ".storage.driver..",
            BASE + ".gateway.web..",
            BASE + ".gateway.requests..",
            BASE + ".node.cluster..")
        .should()
        .dependOnClassesThat(resideInAnyPackage(FEATURE_PACKAGES))
        .check(CODE);
  }

  @Test
  void onlyOriginUsesDrivers() {
    noClasses()
        .that()
        .resideOutsideOfPackages(BASE + ".storage.origin..", BASE + ".storage.driver..")
        .should()
        .dependOnClassesThat()
        .resideInAPackage(BASE + ".storage.driver..")
        .check(CODE);
  }

  @Test
  void onlySchemaOwnersUseDatabase() {
    noClasses()
        .that()
        .resideInAnyPackage(FEATURE_PACKAGES)
        .and()
        .resideOutsideOfPackages(
            BASE + ".metadata.catalog..",
            BASE + ".metadata.access..",
            BASE + ".monitoring.alert..",
            BASE + ".metadata.backup..",
            BASE + ".monitoring.analytics..")
        .should()
        .dependOnClassesThat()
        .resideInAnyPackage(
            "io.vertx.sqlclient..", "io.vertx.pgclient..", "java.sql..", BASE + ".common.sql..")
        .check(CODE);
  }

  @Test
  void onlyGatewaysAndDriversUseHttp() {
    noClasses()
        .that()
        .resideOutsideOfPackages(
            BASE + ".gateway..",
            BASE + ".storage.driver..",
            BASE + ".common.s3client..",
            BASE + ".metadata.access.oidc..",
            BASE + ".monitoring.alert.delivery..")
        .should()
        .dependOnClassesThat(
            resideInAnyPackage("io.vertx.ext.web..", "io.vertx.core.http..")
                // The SQL client throws this when its pool is exhausted.
                .and(not(type(ConnectionPoolTooBusyException.class)))
                // Also configures TLS on the event bus.
                .and(not(type(ClientAuth.class))))
        .check(CODE);
  }

  @Test
  void cliDoesNotDependOnVertxOrFeatures() {
    noClasses()
        .that()
        .resideInAPackage(BASE + ".tool.cli..")
        .should()
        .dependOnClassesThat()
        .resideInAnyPackage("io.vertx..")
        .orShould()
        .dependOnClassesThat()
        .resideInAnyPackage(FEATURE_PACKAGES)
        .check(CODE);
  }

  @Test
  void extractNeedsNoNodeOrDatabase() {
    noClasses()
        .that()
        .resideInAPackage(BASE + ".tool.extract..")
        .should()
        .dependOnClassesThat()
        .resideInAnyPackage(
            "io.vertx..", "java.sql..", BASE + ".common.sql..", BASE + ".core.bus..")
        .check(CODE);
  }

  @Test
  void pureClassesUseNoIoOrConcurrency() {
    noClasses()
        .that(describe("are @Pure", ArchitectureTest::isPure))
        .should()
        .dependOnClassesThat()
        .resideInAnyPackage(
            "io.vertx..", "java.io..", "java.nio.file..", "java.sql..", "java.util.concurrent..")
        .check(CODE);
  }

  private static boolean isPure(JavaClass type) {
    return type.getEnclosingClass()
        .map(ArchitectureTest::isPure)
        .orElseGet(() -> type.isAnnotatedWith(Pure.class));
  }

  @Test
  void featuresUseInjectedClockAndRandomness() {
    noClasses()
        .that()
        .resideInAnyPackage(FEATURE_PACKAGES)
        .should()
        .callMethod(Instant.class, "now")
        .orShould()
        .callMethod(System.class, "currentTimeMillis")
        .orShould()
        .callMethod(System.class, "nanoTime")
        .orShould()
        .callMethod(Math.class, "random")
        .orShould()
        .callMethod(Thread.class, "sleep", long.class)
        .check(CODE);
  }

  @Test
  void onlyProcessWideResourcesUseSharedData() {
    assertThat(SharedStateFinder.findSharedDataUsers(CODE))
        .as("users of Vert.x shared data; send a bus message instead (ADR 15)")
        .containsExactlyInAnyOrder(
            "ClusterRouter",
            "HttpServerRegistry",
            "KnownLosses",
            "QuotaReservations",
            "SafetySurvey",
            "SpoolSpace",
            "TenantScheduler");
  }

  @Test
  void onlyProcessWideResourcesAreMutableStatics() {
    var found = SharedStateFinder.findMutableStatics(CODE);
    var allowed = new HashSet<>(PROCESS_WIDE_STATE);
    allowed.addAll(CONSTANTS_OF_MUTABLE_TYPES);
    assertThat(found.stream().filter(field -> !allowed.contains(field)))
        .as("mutable static fields; keep the state in a verticle instead (ADR 15)")
        .isEmpty();
    assertThat(allowed.stream().filter(field -> !found.contains(field)))
        .as("obsolete exceptions")
        .isEmpty();
  }

  @SuppressWarnings("unused") // Only inspected.
  private static final class SharedStateExample {
    static final List<String> IMMUTABLE = List.of();
    static final Map<String, String> MAP = new HashMap<>();
    static final AtomicLong COUNTER = new AtomicLong();
    static final SharedStateExample HOLDER = new SharedStateExample();
    static int plain;
    int field;

    Object share(Vertx vertx) {
      return vertx.sharedData().getLocalMap("example");
    }
  }

  @Test
  void sharedStateRulesDetectEachKindOfSharing() {
    var example = new ClassFileImporter().importClasses(SharedStateExample.class);
    assertThat(SharedStateFinder.findSharedDataUsers(example))
        .containsExactly("SharedStateExample");
    assertThat(SharedStateFinder.findMutableStatics(example))
        .map(name -> name.replace("SharedStateExample.", ""))
        .containsExactlyInAnyOrder("MAP", "COUNTER", "HOLDER", "plain");
  }

  @Test
  void onlyMemoryBudgetsReadsTheHeapSize() {
    noClasses()
        .that(not(type(MemoryBudgets.class)))
        .should()
        .callMethod(Runtime.class, "maxMemory")
        .orShould()
        .callMethod(MemoryBudgets.class, "heapBytes")
        .check(CODE);
  }

  @Test
  void verticlesJsonListsExactlyTheRootVerticles() {
    var listed =
        VerticleDeploymentConfig.read(Path.of("verticles.json")).entries().stream()
            .map(entry -> entry.type().getName())
            .collect(Collectors.toSet());
    var roots =
        CODE.stream()
            .filter(type -> type.isAssignableTo(Deployable.class))
            .filter(type ->
                type.getModifiers().containsAll(Set.of(JavaModifier.PUBLIC, JavaModifier.FINAL)))
            .map(JavaClass::getName)
            .collect(Collectors.toSet());
    assertThat(listed).isEqualTo(roots);
  }

  @Test
  void verticlesGetTheirSettingsAsRecords() {
    noClasses()
        .should()
        .callMethodWhere(
            describe(
                "reads or sets a deployment's JSON configuration",
                (JavaMethodCall call) ->
                    Set.of("config", "setConfig").contains(call.getName())
                        && (call.getTargetOwner().isAssignableTo(Deployable.class)
                            || call.getTargetOwner().isAssignableTo(Context.class)
                            || call.getTargetOwner().isAssignableTo(DeploymentOptions.class))))
        .check(CODE);
  }

  @Test
  void everyRootVerticleHasTest() {
    for (var entry : VerticleDeploymentConfig.read(Path.of("verticles.json")).entries()) {
      var path = "src/test/java/" + entry.type().getName().replace('.', '/');
      assertThat(List.of(Path.of(path + "Test.java"), Path.of(path + "IT.java")))
          .as("a test that deploys %s alone", entry.type().getSimpleName())
          .anyMatch(Files::exists);
    }
  }

  @Test
  void everyCallIsHandledByExactlyOneFeature() throws IOException {
    var registration =
        Pattern.compile(
            "\\bhandle(?:Logged)?\\(\\s*(?:env,\\s*)?((?:\\w+Contract\\.)?[A-Z0-9_]+)[,.]");
    var handlers = new HashMap<String, Set<String>>();
    for (var feature : FEATURES) {
      for (var text : sources(Path.of("src/main/java/io/kintsugi", feature.replace('.', '/')))) {
        registration
            .matcher(text)
            .results()
            .forEach(match ->
                handlers
                    .computeIfAbsent(qualify(match.group(1), text), _ -> new HashSet<>())
                    .add(feature));
      }
    }
    var methods =
        CODE.stream()
            .flatMap(type -> type.getFields().stream())
            .filter(field -> field.getOwner().getPackageName().startsWith(BASE + ".contract"))
            .filter(field -> field.getRawType().isEquivalentTo(RpcMethod.class))
            .map(field -> field.getOwner().getSimpleName() + "." + field.getName())
            // Each periodic job serves this call under its own address.
            .filter(method -> !method.equals("JobContract.GET_JOB"))
            // The node itself replaces its database, reloads its configuration and keeps its keys.
            .filter(method -> !method.equals("ConfigReloadContract.RELOAD_CONFIG"))
            .filter(method -> !method.equals("DatabaseContract.REPLACE"))
            .filter(method -> !method.matches("KeyRingContract.(SYNC_KEYS|GET_CLUSTER_KEY)"))
            .toList();
    assertThat(handlers).isNotEmpty().containsOnlyKeys(methods);
    handlers.forEach((method, features) -> assertThat(features).as(method).hasSize(1));
  }

  /// Returns `Contract.CONSTANT`, resolving a static import if `source` has one for `name`.
  private static String qualify(String name, String source) {
    var staticImport = Pattern.compile("import static .*\\.(\\w+\\." + name + ");").matcher(source);
    return staticImport.find() ? staticImport.group(1) : name;
  }

  private static List<String> sources(Path directory) throws IOException {
    try (var files = Files.walk(directory)) {
      var texts = new java.util.ArrayList<String>();
      for (var file : files.filter(f -> f.toString().endsWith(".java")).toList()) {
        texts.add(Files.readString(file));
      }
      return texts;
    }
  }

  @Test
  void sourceFollowsConventions() throws IOException {
    try (var files = Files.walk(Path.of("src/main/java"))) {
      for (var file : files.filter(f -> f.toString().endsWith(".java")).toList()) {
        var text = Files.readString(file);
        assertThat(text)
            .as(file.toString())
            .doesNotContain("TODO", "FIXME", "printStackTrace", "UnsupportedOperationException");
        if (!file.toString().contains("/cli/") && !file.endsWith("Main.java")) {
          assertThat(text).as(file.toString()).doesNotContain("System.out", "System.err.");
        }
        assertThat(file.resolveSibling("package-info.java")).exists();
      }
    }
  }
}
