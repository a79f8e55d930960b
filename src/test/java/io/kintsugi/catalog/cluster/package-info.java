@NullMarked
package io.kintsugi.catalog.cluster;

import org.jspecify.annotations.NullMarked;
