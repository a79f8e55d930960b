/// Starts, reconfigures and stops the process that runs the verticles.
@NullMarked
package io.kintsugi.node;

import org.jspecify.annotations.NullMarked;
