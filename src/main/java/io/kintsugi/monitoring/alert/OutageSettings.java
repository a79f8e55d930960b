package io.kintsugi.monitoring.alert;

import io.kintsugi.contract.alert.AlertContract.Silence;
import io.kintsugi.contract.alert.AlertRule;
import io.kintsugi.monitoring.alert.delivery.Channel;
import java.util.List;

/// What a node must remember in order to send alerts without the database.
record OutageSettings(
    AlertRule databaseDown,
    AlertRule commitsBlocked,
    AlertRule catalogFenced,
    List<Channel> channels,
    List<Silence> silences) {
  boolean hasAllChannelsOf(OutageSettings other) {
    return channels.stream()
        .map(Channel::name)
        .toList()
        .containsAll(other.channels.stream().map(Channel::name).toList());
  }
}
