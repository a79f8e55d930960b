/// State that coordinates the nodes of a cluster.
@NullMarked
package io.kintsugi.metadata.catalog.cluster;

import org.jspecify.annotations.NullMarked;
