/// The object data path: erasure-codes objects into shards on origins and verifies them on every
/// read.
@NullMarked
package io.kintsugi.storage.object;

import org.jspecify.annotations.NullMarked;
