@NullMarked
package io.kintsugi.analytics;

import org.jspecify.annotations.NullMarked;
