/// `kintsugi recover`, which restores a node's state from its origins while no node is running, and
/// the volumes of `kintsugi server`, whose start recovers by itself.
@NullMarked
package io.kintsugi.tool.recover;

import org.jspecify.annotations.NullMarked;
