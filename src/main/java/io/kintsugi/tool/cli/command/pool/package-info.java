/// Commands for origins, nodes and the cluster.
@NullMarked
package io.kintsugi.tool.cli.command.pool;

import org.jspecify.annotations.NullMarked;
