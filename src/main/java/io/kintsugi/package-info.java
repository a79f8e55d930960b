/// Entry point and lifecycle of a node.
@NullMarked
package io.kintsugi;

import org.jspecify.annotations.NullMarked;
