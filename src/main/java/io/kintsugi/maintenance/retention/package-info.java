/// Schedules retention sweeps and dry runs.
@NullMarked
package io.kintsugi.maintenance.retention;

import org.jspecify.annotations.NullMarked;
