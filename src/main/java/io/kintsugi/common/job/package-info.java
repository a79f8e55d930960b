/// Scheduling of periodic background jobs, and reporting of their state over the bus.
@NullMarked
package io.kintsugi.common.job;

import org.jspecify.annotations.NullMarked;
