/// Backups, and the loss of the database or a machine.
@NullMarked
package io.kintsugi.e2e.recovery;

import org.jspecify.annotations.NullMarked;
