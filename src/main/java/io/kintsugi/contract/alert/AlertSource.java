package io.kintsugi.contract.alert;

import io.kintsugi.contract.model.LabeledEnum;

/// The part of the system that an alert concerns.
public enum AlertSource implements LabeledEnum {
  SYSTEM,
  STORAGE,
  TASK,
  API,
  SCST,
  TAPE,
  VTL
}
