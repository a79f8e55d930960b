package io.kintsugi.gateway.rest.events;

import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.gateway.rest.json.ResponseEnvelope;
import io.vertx.core.json.JsonObject;
import java.time.Duration;
import java.util.HashMap;
import java.util.Map;
import java.util.function.BiConsumer;

/// Wraps public events in their envelope and limits the rate of those that concern single objects.
///
/// Rebuilding a disk ends thousands of heals per second. Clients receive the first few of each
/// second, followed by an `events_omitted` event with the number of the others.
final class UiEventPublisher {
  static final int MAX_OBJECT_EVENTS_PER_WINDOW = 10;
  private static final Duration WINDOW = Duration.ofSeconds(1);

  private final RuntimeEnvironment env;
  private final BiConsumer<UiEventType, JsonObject> sink;
  private final Map<String, Long> countsInWindow = new HashMap<>();
  private long lastId;

  UiEventPublisher(RuntimeEnvironment env, BiConsumer<UiEventType, JsonObject> sink) {
    this.env = env;
    this.sink = sink;
  }

  void publish(UiEventType type, String name, JsonObject fields) {
    sink.accept(
        type,
        new JsonObject()
            .put("id", ++lastId)
            .put("type", type.label())
            .put("timestamp", ResponseEnvelope.time(env.clock().instant()))
            .put("data", JsonObject.of("event", name).mergeIn(fields)));
  }

  void publishLimited(UiEventType type, String name, JsonObject fields) {
    long count = countsInWindow.merge(name, 1L, Long::sum);
    if (count == 1) {
      env.after(WINDOW, () -> closeWindow(type, name));
    }
    if (count <= MAX_OBJECT_EVENTS_PER_WINDOW) {
      publish(type, name, fields);
    }
  }

  private void closeWindow(UiEventType type, String name) {
    long omitted = countsInWindow.getOrDefault(name, 0L) - MAX_OBJECT_EVENTS_PER_WINDOW;
    countsInWindow.remove(name);
    if (omitted > 0) {
      publish(type, "events_omitted", JsonObject.of("omitted", name, "count", omitted));
    }
  }
}
