package io.kintsugi.federation;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.kintsugi.contract.TreeContract;
import io.kintsugi.contract.TreeContract.Copy;
import io.kintsugi.contract.TreeContract.FindEntry;
import io.kintsugi.contract.TreeContract.PutTree;
import io.kintsugi.contract.TreeContract.Source;
import io.kintsugi.contract.TreeMaintenanceContract;
import io.kintsugi.contract.TreeMaintenanceContract.Care;
import io.kintsugi.contract.TreeMaintenanceContract.GetTreeCare;
import io.kintsugi.contract.TreeMaintenanceContract.TreeCare;
import io.kintsugi.contract.TreeMaintenanceContract.VerifyTree;
import io.kintsugi.contract.model.SubsystemStatus;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.core.VertxEnvironment;
import io.kintsugi.core.bus.RpcMethod;
import io.vertx.core.DeploymentOptions;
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

/// Base class for tests that run the federation verticle against fake origins and a fake catalog.
public abstract class CareBed {
  public static final Care HEAL = new Care(Care.HEAL, Care.NEVER, 0);
  public static final Care EQUAL = new Care(Care.EQUAL, Care.NEVER, 0);
  public static final Care OFF = new Care(Care.OFF, Care.NEVER, 0);
  final Vertx vertx = Vertx.vertx();
  public final Neighbours neighbours = new Neighbours();
  public PlayedFiles files;
  public PlayedCare care;
  String deployed = "";

  /// Hosts the fakes on their own Vert.x context.
  public static final class Neighbours extends VerticleBase {
    public final CompletableFuture<RuntimeEnvironment> env = new CompletableFuture<>();
    final CompletableFuture<PlayedFiles> files = new CompletableFuture<>();
    final CompletableFuture<PlayedCare> care = new CompletableFuture<>();

    @Override
    public Future<?> start() {
      var mine = VertxEnvironment.of(vertx, new JsonObject());
      env.complete(mine);
      files.complete(new PlayedFiles(mine));
      care.complete(new PlayedCare(mine, files.join()));
      return mine.bus().registered();
    }

    public <T> T on(Supplier<Future<T>> work) {
      Promise<T> done = Promise.promise();
      context.runOnContext(_ -> work.get().onComplete(done));
      return done.future().await();
    }
  }

  @BeforeEach
  void begin() {
    vertx.deployVerticle(neighbours).await();
    files = neighbours.files.join();
    care = neighbours.care.join();
  }

  @AfterEach
  void close() {
    vertx.close().await();
  }

  public PlayedFiles.Place origin(String id) {
    return neighbours.on(() -> {
      var place = files.add(id);
      care.mirrors(id);
      return neighbours.env.join().bus().registered().map(place);
    });
  }

  public void deploy() {
    deployed =
        vertx
            .deployVerticle(
                new FederationVerticle(),
                new DeploymentOptions()
                    .setConfig(
                        new JsonObject().put("hashBytesPerSecond", 0L).put("careTickMillis", 20L)))
            .await();
  }

  public void put(String conflicts, Care request, Source... sources) {
    ask(
        TreeContract.PUT_TREE,
        new PutTree("b-1", List.of(sources), conflicts, null, false, null, request));
  }

  public void mount(Care request, Source... sources) {
    deploy();
    put("priority", request, sources);
  }

  public <Q extends Record, A extends Record> A ask(RpcMethod<Q, A> call, Q request) {
    return neighbours.on(() -> neighbours.env.join().bus().request(call, request));
  }

  public TreeCare care() {
    return ask(TreeMaintenanceContract.GET_TREE_CARE, new GetTreeCare("b-1"));
  }

  public void until(BooleanSupplier thing) {
    while (!thing.getAsBoolean()) {
      vertx.timer(10, TimeUnit.MILLISECONDS).await();
    }
  }

  /// Starts a verification and waits for it to finish.
  public TreeCare verify() {
    ask(TreeMaintenanceContract.VERIFY_TREE, new VerifyTree("b-1"));
    until(() -> Objects.requireNonNull(care().verification()).ended() != null);
    return care();
  }

  public List<String> states(TreeCare told) {
    return told.damages().stream().map(one -> one.originId() + " " + one.state()).toList();
  }

  public String text(String origin, String path) {
    var file = files.place(origin).files.get(path);
    return file == null ? "" : file.content().toString(UTF_8);
  }

  public String relation(String key, String origin) {
    return ask(TreeContract.FIND_ENTRY, new FindEntry("b-1", key)).entry().copies().stream()
        .filter(copy -> copy.originId().equals(origin))
        .map(Copy::relation)
        .findFirst()
        .orElse("none");
  }

  @Nullable String complaint() {
    return ask(TreeMaintenanceContract.STATUS, new SubsystemStatus.Ask()).errorMessage();
  }
}
