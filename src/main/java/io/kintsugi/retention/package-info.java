/// Schedules retention sweeps and dry runs.
@NullMarked
package io.kintsugi.retention;

import org.jspecify.annotations.NullMarked;
