/// The write path: striping, erasure coding, pack batching, write quorum and commit.
@NullMarked
package io.kintsugi.storage.object.write;

import org.jspecify.annotations.NullMarked;
