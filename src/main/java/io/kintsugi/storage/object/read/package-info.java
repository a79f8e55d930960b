/// The read path: source selection, hedged reads, block verification and decoding.
@NullMarked
package io.kintsugi.storage.object.read;

import org.jspecify.annotations.NullMarked;
