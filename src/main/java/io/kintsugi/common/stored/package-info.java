/// Converts between bus records and the stored records of `catalog.changelog.format`.
@NullMarked
package io.kintsugi.common.stored;

import org.jspecify.annotations.NullMarked;
