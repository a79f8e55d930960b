package io.kintsugi.config;

import com.fasterxml.jackson.annotation.JsonProperty;
import com.fasterxml.jackson.core.JsonFactory;
import com.fasterxml.jackson.core.JsonProcessingException;
import com.fasterxml.jackson.core.StreamReadFeature;
import com.fasterxml.jackson.databind.DeserializationFeature;
import com.fasterxml.jackson.databind.exc.UnrecognizedPropertyException;
import com.fasterxml.jackson.databind.json.JsonMapper;
import io.vertx.core.Deployable;
import io.vertx.core.ThreadingModel;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/// `verticles.json`: which verticles this node deploys, in order. An unknown key or a missing class
/// stops the start.
public record VerticleDeploymentConfig(List<Entry> entries) {
  /// One verticle.
  ///
  /// @param required if it does not start, the node does not
  public record Entry(
      String name,
      Class<? extends Deployable> type,
      boolean required,
      int instances,
      ThreadingModel threading,
      Map<String, Object> config) {}

  private record Document(@Nullable LinkedHashMap<String, Verticle> verticles) {}

  private record Verticle(
      @JsonProperty("class") @Nullable String type,
      @Nullable Boolean required,
      @Nullable Integer instances,
      @JsonProperty("threadingModel") @Nullable String threading,
      @Nullable Map<String, Object> config) {}

  private static final JsonMapper MAPPER =
      JsonMapper.builder(
              JsonFactory.builder().enable(StreamReadFeature.STRICT_DUPLICATE_DETECTION).build())
          .enable(DeserializationFeature.FAIL_ON_UNKNOWN_PROPERTIES)
          .build();

  /// What these know they keep for themselves: a question that comes to another instance would be
  /// answered by one that was told nothing.
  private static final Set<String> ALONE =
      Set.of(
          "catalog", "origin", "journal", "collect", "policy", "member", "cache", "scan", "heal",
          "metrics", "tree");

  public VerticleDeploymentConfig {
    entries = List.copyOf(entries);
  }

  public static VerticleDeploymentConfig read(Path file) {
    try {
      return of(file, MAPPER.readValue(Files.readString(file), Document.class));
    } catch (UnrecognizedPropertyException e) {
      throw new StartupException(
          "%s: unknown key '%s'; known here: %s"
              .formatted(file, e.getPropertyName(), e.getKnownPropertyIds()),
          e);
    } catch (JsonProcessingException e) {
      throw new StartupException(file + " cannot be read: " + e.getOriginalMessage(), e);
    } catch (IOException e) {
      throw new StartupException("cannot read " + file.toAbsolutePath() + ": " + e.getMessage(), e);
    }
  }

  private static VerticleDeploymentConfig of(Path file, @Nullable Document document) {
    var verticles = document == null ? null : document.verticles();
    if (verticles == null || verticles.isEmpty()) {
      throw new StartupException(file + ": 'verticles' is missing or empty");
    }
    var entries = new ArrayList<Entry>();
    verticles.forEach((name, verticle) -> entries.add(entry(file + ": " + name, name, verticle)));
    return new VerticleDeploymentConfig(entries);
  }

  private static Entry entry(String where, String name, @Nullable Verticle verticle) {
    if (verticle == null) {
      throw new StartupException(where + ": an object is missing");
    }
    int instances = verticle.instances() == null ? 1 : verticle.instances();
    if (instances < 1 || instances > 64) {
      throw new StartupException(where + ": instances must be 1 to 64, not " + instances);
    }
    if (instances > 1 && ALONE.contains(name)) {
      throw new StartupException(
          where
              + ": there can be one instance only, not "
              + instances
              + "; object, rest and s3 take more");
    }
    return new Entry(
        name,
        type(where, verticle.type()),
        verticle.required() == null || verticle.required(),
        instances,
        threading(where, verticle.threading()),
        verticle.config() == null ? Map.of() : Map.copyOf(verticle.config()));
  }

  private static Class<? extends Deployable> type(String where, @Nullable String name) {
    if (name == null) {
      throw new StartupException(where + ": 'class' is missing");
    }
    try {
      return Class.forName(name).asSubclass(Deployable.class);
    } catch (ClassNotFoundException e) {
      throw new StartupException(where + ": there is no class " + name, e);
    } catch (ClassCastException e) {
      throw new StartupException(where + ": " + name + " is not a verticle", e);
    }
  }

  private static ThreadingModel threading(String where, @Nullable String name) {
    if (name == null) {
      return ThreadingModel.EVENT_LOOP;
    }
    try {
      return ThreadingModel.valueOf(name);
    } catch (IllegalArgumentException e) {
      throw new StartupException(
          where + ": threadingModel must be EVENT_LOOP, WORKER or VIRTUAL_THREAD, not " + name, e);
    }
  }
}
