package io.kintsugi.alert;

import io.vertx.core.json.JsonObject;
import java.time.Duration;

/// The timing of the alert verticle.
///
/// @param repeatInterval how often channels are reminded of an unacknowledged alert
record AlertConfig(Duration evaluationInterval, Duration repeatInterval) {
  static AlertConfig from(JsonObject json) {
    return new AlertConfig(
        Duration.ofMillis(json.getLong("evaluationMillis", Duration.ofSeconds(30).toMillis())),
        Duration.ofMillis(json.getLong("repeatMillis", Duration.ofHours(4).toMillis())));
  }
}
