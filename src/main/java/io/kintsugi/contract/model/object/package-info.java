/// Object versions, their attributes, and the options of reads and writes.
@NullMarked
package io.kintsugi.contract.model.object;

import org.jspecify.annotations.NullMarked;
