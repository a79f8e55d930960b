/// Parses and formats durations and sizes.
@NullMarked
package io.kintsugi.common.units;

import org.jspecify.annotations.NullMarked;
