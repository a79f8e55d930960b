package io.kintsugi.storage.tree;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.kintsugi.contract.model.task.SubsystemStatus;
import io.kintsugi.contract.tree.TreeContract;
import io.kintsugi.contract.tree.TreeContract.ConflictPolicy;
import io.kintsugi.contract.tree.TreeContract.Copy;
import io.kintsugi.contract.tree.TreeContract.FindEntry;
import io.kintsugi.contract.tree.TreeContract.PutTree;
import io.kintsugi.contract.tree.TreeContract.ReplicaRelation;
import io.kintsugi.contract.tree.TreeContract.Source;
import io.kintsugi.contract.tree.TreeMaintenanceContract;
import io.kintsugi.contract.tree.TreeMaintenanceContract.GetMaintenanceStatus;
import io.kintsugi.contract.tree.TreeMaintenanceContract.MaintenancePolicy;
import io.kintsugi.contract.tree.TreeMaintenanceContract.MaintenanceStatus;
import io.kintsugi.contract.tree.TreeMaintenanceContract.MirrorMode;
import io.kintsugi.contract.tree.TreeMaintenanceContract.VerifyTree;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.core.VertxEnvironment;
import io.kintsugi.core.bus.RpcMethod;
import io.kintsugi.testing.TestVerticles;
import io.vertx.core.Future;
import io.vertx.core.Promise;
import io.vertx.core.VerticleBase;
import io.vertx.core.Vertx;
import io.vertx.core.json.JsonObject;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.function.BooleanSupplier;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;

/// Base class for tests that run the tree verticle against fake origins and a fake catalog.
public abstract class TreeMaintenanceFixture {
  public static final MaintenancePolicy HEAL =
      new MaintenancePolicy(MirrorMode.HEAL, MaintenancePolicy.NEVER, 0);
  public static final MaintenancePolicy EQUAL =
      new MaintenancePolicy(MirrorMode.EQUAL, MaintenancePolicy.NEVER, 0);
  public static final MaintenancePolicy OFF =
      new MaintenancePolicy(MirrorMode.OFF, MaintenancePolicy.NEVER, 0);
  final Vertx vertx = Vertx.vertx();
  public final FakeServices fakes = new FakeServices();
  public FakeFileOrigins files;
  public FakeTreeMaintenance maintenance;
  String deploymentId = "";

  /// Hosts the fakes on their own Vert.x context.
  public static final class FakeServices extends VerticleBase {
    public final CompletableFuture<RuntimeEnvironment> env = new CompletableFuture<>();
    final CompletableFuture<FakeFileOrigins> files = new CompletableFuture<>();
    final CompletableFuture<FakeTreeMaintenance> maintenance = new CompletableFuture<>();

    @Override
    public Future<?> start() {
      var environment = VertxEnvironment.of(vertx, TestVerticles.PROCESS);
      env.complete(environment);
      files.complete(new FakeFileOrigins(environment));
      maintenance.complete(new FakeTreeMaintenance(environment, files.join()));
      return environment.bus().registered();
    }

    public <T> T runOnContext(Supplier<Future<T>> work) {
      Promise<T> done = Promise.promise();
      context.runOnContext(_ -> work.get().onComplete(done));
      return done.future().await();
    }
  }

  @BeforeEach
  void setUp() {
    vertx.deployVerticle(fakes).await();
    files = fakes.files.join();
    maintenance = fakes.maintenance.join();
  }

  @AfterEach
  void close() {
    vertx.close().await();
  }

  public FakeFileOrigins.InMemoryOrigin addOrigin(String id) {
    return fakes.runOnContext(() -> {
      var origin = files.add(id);
      maintenance.addOrigin(id);
      return fakes.env.join().bus().registered().map(origin);
    });
  }

  public void deploy() {
    deploymentId =
        vertx
            .deployVerticle(
                TestVerticles.federation(
                    new JsonObject()
                        .put("hashBytesPerSecond", 0L)
                        .put("maintenanceTickMillis", 20L)))
            .await();
  }

  public void putTree(ConflictPolicy conflicts, MaintenancePolicy policy, Source... sources) {
    request(
        TreeContract.PUT_TREE,
        new PutTree(
            "b-1", List.of(sources), conflicts, null, false, null, policy, false, List.of()));
  }

  public void createTree(MaintenancePolicy policy, Source... sources) {
    deploy();
    putTree(ConflictPolicy.PRIORITY, policy, sources);
  }

  public <Q extends Record, A extends Record> A request(RpcMethod<Q, A> call, Q request) {
    return fakes.runOnContext(() -> fakes.env.join().bus().request(call, request));
  }

  public MaintenanceStatus status() {
    return request(TreeMaintenanceContract.GET_MAINTENANCE_STATUS, new GetMaintenanceStatus("b-1"));
  }

  public void awaitCondition(BooleanSupplier condition) {
    while (!condition.getAsBoolean()) {
      vertx.timer(10, TimeUnit.MILLISECONDS).await();
    }
  }

  /// Starts a verification and waits for it to finish.
  public MaintenanceStatus verify() {
    request(TreeMaintenanceContract.VERIFY_TREE, new VerifyTree("b-1"));
    awaitCondition(() -> Objects.requireNonNull(status().verification()).ended() != null);
    return status();
  }

  public List<String> corruptionStates(MaintenanceStatus result) {
    return result.corruptReplicas().stream()
        .map(entry -> entry.originId() + " " + entry.state())
        .toList();
  }

  public String text(String origin, String path) {
    var file = files.origin(origin).files.get(path);
    return file == null ? "" : file.content().toString(UTF_8);
  }

  public ReplicaRelation relation(String key, String origin) {
    return request(TreeContract.FIND_ENTRY, new FindEntry("b-1", key)).entry().copies().stream()
        .filter(copy -> copy.originId().equals(origin))
        .map(Copy::relation)
        .findFirst()
        .orElseThrow();
  }

  protected @Nullable String healthError() {
    return request(TreeMaintenanceContract.STATUS, new SubsystemStatus.GetStatus()).errorMessage();
  }
}
