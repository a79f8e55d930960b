/// Bus API of a node, its configuration and database, and the cluster.
@NullMarked
package io.kintsugi.contract.node;

import org.jspecify.annotations.NullMarked;
