package io.kintsugi.contract.alert;

import io.kintsugi.contract.model.LabeledEnum;

/// The protocol of a notification channel.
public enum ChannelType implements LabeledEnum {
  WEBHOOK,
  EMAIL,
  ALERTMANAGER
}
