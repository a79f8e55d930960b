package io.kintsugi.testing;

import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.core.VertxEnvironment;
import io.vertx.core.Future;
import io.vertx.core.VerticleBase;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/// Hosts the in-memory catalog, origins and policy service on one event loop.
public final class FakeServicesVerticle extends VerticleBase {
  public final InMemoryCatalog catalog = new InMemoryCatalog();
  public final InMemoryOrigins origins;
  public final FakeRuntimeSettings policy = new FakeRuntimeSettings();
  private @Nullable RuntimeEnvironment env;

  public FakeServicesVerticle(int disks) {
    origins = new InMemoryOrigins(disks);
  }

  /// Stores a segment in the catalog and on its origins.
  public StoredSegment store(StoredSegment stored) {
    origins.store(stored);
    catalog.store(stored);
    return stored;
  }

  public RuntimeEnvironment env() {
    return Objects.requireNonNull(env, "not started yet");
  }

  @Override
  public Future<?> start() {
    var environment = VertxEnvironment.of(vertx, TestVerticles.PROCESS);
    env = environment;
    catalog.register(environment.bus());
    origins.register(environment);
    policy.register(environment);
    return environment.bus().registered();
  }
}
