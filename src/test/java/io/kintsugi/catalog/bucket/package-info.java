@NullMarked
package io.kintsugi.catalog.bucket;

import org.jspecify.annotations.NullMarked;
