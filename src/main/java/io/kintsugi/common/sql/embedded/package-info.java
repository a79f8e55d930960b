/// Installs, starts and supervises the PostgreSQL server that a node runs when no external database
/// is configured. The entry point is [EmbeddedPgServer].
@NullMarked
package io.kintsugi.common.sql.embedded;

import org.jspecify.annotations.NullMarked;
