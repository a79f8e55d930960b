/// The records that are stored on the origins: journal entries, change bodies and the JSON columns
/// that snapshots carry. Any feature may use this package.
///
/// The names of their members are part of the storage format. Enum values are stored as strings.
/// `JournalFormatTest` compares every record with a golden file.
@NullMarked
package io.kintsugi.core.changelog;

import org.jspecify.annotations.NullMarked;
