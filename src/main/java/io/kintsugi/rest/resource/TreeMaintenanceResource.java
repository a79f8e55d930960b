package io.kintsugi.rest.resource;

import io.kintsugi.contract.TreeMaintenanceContract;
import io.kintsugi.contract.TreeMaintenanceContract.Care;
import io.kintsugi.contract.TreeMaintenanceContract.Damage;
import io.kintsugi.contract.TreeMaintenanceContract.GetTreeCare;
import io.kintsugi.contract.TreeMaintenanceContract.Mirroring;
import io.kintsugi.contract.TreeMaintenanceContract.SourceVerified;
import io.kintsugi.contract.TreeMaintenanceContract.TreeCare;
import io.kintsugi.contract.TreeMaintenanceContract.Verification;
import io.kintsugi.contract.TreeMaintenanceContract.VerifyTree;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.rest.support.JsonNumbers;
import io.kintsugi.rest.support.RestRequest;
import io.kintsugi.rest.support.RestResponse;
import io.kintsugi.rest.support.RestRoute;
import io.kintsugi.web.DurationFormat;
import io.kintsugi.web.JsonFieldReader;
import io.kintsugi.web.ResponseEnvelope;
import io.vertx.core.Future;
import io.vertx.core.json.JsonArray;
import io.vertx.core.json.JsonObject;
import java.util.List;
import java.util.Objects;
import java.util.function.ToLongFunction;
import org.jspecify.annotations.Nullable;

/// REST endpoints to start verifying a federated bucket and to report verification, healing and
/// mirroring progress.
public final class TreeMaintenanceResource {
  private static final String OFF = "off";
  private static final List<String> MIRRORS = List.of(Care.OFF, Care.HEAL, Care.EQUAL);
  private static final long BYTES_PER_MEGABYTE = 1_000_000;
  private static final int MEGABYTES_MAX = 1_000_000;

  private final RuntimeEnvironment env;

  public TreeMaintenanceResource(RuntimeEnvironment env) {
    this.env = env;
  }

  public List<RestRoute> routes() {
    return List.of(
        RestRoute.get("/api/v1/trees/{name}/verify", this::get),
        RestRoute.post("/api/v1/trees/{name}/verify", this::verify));
  }

  private Future<RestResponse> get(RestRequest asked) {
    asked.nothing();
    var name = asked.bucket();
    return env.bus()
        .request(TreeMaintenanceContract.GET_TREE_CARE, new GetTreeCare(name))
        .map(care -> RestResponse.data(body(name, care)));
  }

  private Future<RestResponse> verify(RestRequest asked) {
    asked.nothing();
    var name = asked.bucket();
    return env.bus()
        .request(TreeMaintenanceContract.VERIFY_TREE, new VerifyTree(name))
        .map(care -> RestResponse.data(body(name, care)));
  }

  /// Reads the maintenance fields of a tree definition. Returns null if none is present.
  static @Nullable Care wish(JsonFieldReader body, boolean writes) {
    var mirror = body.choice("mirror", MIRRORS);
    var every = body.durationMillis("verify", OFF, Care.NEVER);
    var megabytes = body.wholeInt("bandwidth_limit_mbps", 0, MEGABYTES_MAX);
    if (mirror == null && every == null && megabytes == null) {
      return null;
    }
    var usual = Care.usual(writes);
    return new Care(
        Objects.requireNonNullElse(mirror, usual.mirror()),
        Objects.requireNonNullElse(every, usual.verifyEveryMillis()),
        megabytes == null ? usual.bytesPerSecond() : megabytes * BYTES_PER_MEGABYTE);
  }

  static JsonObject body(Care care) {
    boolean never = care.verifyEveryMillis() == Care.NEVER;
    return new JsonObject()
        .put("mirror", care.mirror())
        .put("verify", never ? OFF : DurationFormat.exact(care.verifyEveryMillis()))
        .put("verify_seconds", JsonNumbers.seconds(care.verifyEveryMillis()))
        .put("bandwidth_limit_mbps", care.bytesPerSecond() / BYTES_PER_MEGABYTE);
  }

  private static JsonObject body(String name, TreeCare care) {
    var damages = new JsonArray();
    care.damages().forEach(damage -> damages.add(body(damage)));
    var verification = care.verification();
    var mirroring = care.mirroring();
    return new JsonObject()
        .put("name", name)
        .put("verification", verification == null ? null : body(verification))
        .put("next", ResponseEnvelope.timeOrNull(care.due()))
        .put("rotten", damages)
        .put("mirroring", mirroring == null ? null : body(mirroring));
  }

  private static JsonObject body(Verification verification) {
    var sources = new JsonArray();
    for (var source : verification.sources()) {
      sources.add(
          new JsonObject()
              .put("origin", source.originId())
              .put("path", source.path())
              .put("at", source.after())
              .put("done", source.ended())
              .put("error", source.error())
              .put("unread_paths", named(source))
              .mergeIn(counts(List.of(source))));
    }
    return new JsonObject()
        .put("status", verification.ended() == null ? "running" : "completed")
        .put("started_at", ResponseEnvelope.time(verification.started()))
        .put("completed_at", ResponseEnvelope.timeOrNull(verification.ended()))
        .mergeIn(counts(verification.sources()))
        .put("sources", sources);
  }

  private static JsonArray named(SourceVerified source) {
    var named = new JsonArray();
    source
        .named()
        .forEach(
            one -> named.add(new JsonObject().put("path", one.path()).put("reason", one.reason())));
    return named;
  }

  private static JsonObject counts(List<SourceVerified> sources) {
    return new JsonObject()
        .put("files", sum(sources, SourceVerified::files))
        .put("bytes", sum(sources, SourceVerified::bytes))
        .put("bytes_read", sum(sources, SourceVerified::readBytes))
        .put("unread", sum(sources, SourceVerified::unread))
        .put("rotten", sum(sources, SourceVerified::rotten));
  }

  private static long sum(List<SourceVerified> sources, ToLongFunction<SourceVerified> count) {
    return sources.stream().mapToLong(count).sum();
  }

  private static JsonObject body(Damage damage) {
    return new JsonObject()
        .put("origin", damage.originId())
        .put("path", damage.path())
        .put("size", damage.stamp().sizeBytes())
        .put("sha256", damage.sha256())
        .put("found_sha256", damage.rotSha256())
        .put("status", damage.state())
        .put("reason", damage.reason());
  }

  private static JsonObject body(Mirroring pass) {
    return new JsonObject()
        .put("status", pass.ended() == null ? "running" : "completed")
        .put("started_at", ResponseEnvelope.time(pass.started()))
        .put("completed_at", ResponseEnvelope.timeOrNull(pass.ended()))
        .put("keys", pass.keys())
        .put("copies_made", pass.brought())
        .put("bytes", pass.sizeBytes())
        .put("bytes_sent", pass.sentBytes())
        .put("bytes_moved", pass.movedBytes())
        .put("left", pass.left())
        .put("reason", pass.reason());
  }
}
