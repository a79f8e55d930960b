/// Schedules and runs the passes of an import.
@NullMarked
package io.kintsugi.storage.importer.pass;

import org.jspecify.annotations.NullMarked;
