package io.kintsugi.monitoring.alert;

import io.kintsugi.contract.alert.AlertContract.ChannelChange;
import io.kintsugi.contract.alert.AlertContract.CreateAlert;
import io.kintsugi.contract.alert.AlertContract.RuleChange;
import io.kintsugi.contract.alert.AlertRule;
import io.kintsugi.contract.alert.AlertSeverity;
import io.kintsugi.contract.alert.AlertSource;
import io.kintsugi.core.JsonCodec;
import io.kintsugi.monitoring.alert.rule.RuleEditor;
import java.util.Map;

/// Builds alert requests from JSON with single quotes, which spares tests the many null fields.
public final class AlertFixtures {
  private AlertFixtures() {}

  public static RuleChange ruleChange(String json) {
    return JsonCodec.decode(json.replace('\'', '"'), RuleChange.class);
  }

  public static AlertRule rule(String json) {
    return RuleEditor.create(ruleChange(json), false);
  }

  public static ChannelChange channelChange(String json) {
    return JsonCodec.decode(json.replace('\'', '"'), ChannelChange.class);
  }

  public static CreateAlert manualAlert(String title) {
    return new CreateAlert(
        AlertSeverity.CRITICAL,
        AlertSource.TAPE,
        title,
        "Drive 1 is jammed",
        "drive",
        "st0",
        Map.of());
  }
}
