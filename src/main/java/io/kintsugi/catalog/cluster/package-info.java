/// State that coordinates the nodes of a cluster.
@NullMarked
package io.kintsugi.catalog.cluster;

import org.jspecify.annotations.NullMarked;
