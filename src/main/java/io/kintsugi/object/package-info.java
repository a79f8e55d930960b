/// The object data path: erasure-codes objects into shards on origins and verifies them on every
/// read.
@NullMarked
package io.kintsugi.object;

import org.jspecify.annotations.NullMarked;
