@NullMarked
package io.kintsugi.rest.analytics;

import org.jspecify.annotations.NullMarked;
