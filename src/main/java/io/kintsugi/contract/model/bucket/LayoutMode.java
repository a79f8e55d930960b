package io.kintsugi.contract.model.bucket;

import io.kintsugi.contract.model.LabeledEnum;

/// Who decides the layout of a bucket. The labels are stored in the catalog and the journal.
public enum LayoutMode implements LabeledEnum {
  /// The layout follows the pool.
  AUTO,
  /// An operator has chosen the layout.
  FIXED
}
