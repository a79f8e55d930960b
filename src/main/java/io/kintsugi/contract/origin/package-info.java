/// The bus API of the origin feature: shard and file I/O, health, placement and administration.
@NullMarked
package io.kintsugi.contract.origin;

import org.jspecify.annotations.NullMarked;
