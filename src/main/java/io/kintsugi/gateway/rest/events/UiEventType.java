package io.kintsugi.gateway.rest.events;

import io.kintsugi.contract.model.LabeledEnum;

/// The `type` field of a public event.
enum UiEventType implements LabeledEnum {
  ALERT,
  TASK,
  SYSTEM,
  STORAGE,
  SCST,
  TAPE,
  VTL,
  METRICS;

  /// Returns the address at which the bridge offers events of this type.
  String address() {
    return "ui.event." + label();
  }
}
