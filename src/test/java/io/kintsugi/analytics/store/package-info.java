@NullMarked
package io.kintsugi.analytics.store;

import org.jspecify.annotations.NullMarked;
