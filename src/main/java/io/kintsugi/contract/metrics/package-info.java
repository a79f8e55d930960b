/// Bus API of current metrics and their history.
@NullMarked
package io.kintsugi.contract.metrics;

import org.jspecify.annotations.NullMarked;
