package io.kintsugi.metadata.access;

import io.kintsugi.contract.model.LabeledEnum;
import io.vertx.sqlclient.Row;

/// Whether the other site has an identity, and which site wrote it.
enum SharingState implements LabeledEnum {
  LOCAL,
  SENT,
  RECEIVED;

  static SharingState read(Row row) {
    var label = row.getString("shared");
    return label == null ? LOCAL : LabeledEnum.parse(SharingState.class, label);
  }
}
