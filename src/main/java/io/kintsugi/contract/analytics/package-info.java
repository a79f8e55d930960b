/// Bus API of the analytics control and workers.
@NullMarked
package io.kintsugi.contract.analytics;

import org.jspecify.annotations.NullMarked;
