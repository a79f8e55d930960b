@NullMarked
package io.kintsugi.catalog.changelog;

import org.jspecify.annotations.NullMarked;
