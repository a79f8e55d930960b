@NullMarked
package io.kintsugi.metrics.collector;

import org.jspecify.annotations.NullMarked;
