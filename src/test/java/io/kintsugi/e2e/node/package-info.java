/// Installing, configuring, starting and stopping a node.
@NullMarked
package io.kintsugi.e2e.node;

import org.jspecify.annotations.NullMarked;
