/// Tasks that rename or move objects within a bucket.
@NullMarked
package io.kintsugi.metadata.catalog.move;

import org.jspecify.annotations.NullMarked;
