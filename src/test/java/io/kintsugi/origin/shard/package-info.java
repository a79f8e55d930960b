@NullMarked
package io.kintsugi.origin.shard;

import org.jspecify.annotations.NullMarked;
