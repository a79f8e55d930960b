/// Describe this package.
@NullMarked
package io.kintsugi.catalog.db;

import org.jspecify.annotations.NullMarked;
