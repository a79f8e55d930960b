/// `kintsugi recover`, which restores a node's state from its origins while no node is running.
@NullMarked
package io.kintsugi.tool.recover;

import org.jspecify.annotations.NullMarked;
