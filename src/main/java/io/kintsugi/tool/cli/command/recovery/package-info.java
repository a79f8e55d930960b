/// Commands that back up and recover the catalog, the cluster key and objects.
@NullMarked
package io.kintsugi.tool.cli.command.recovery;

import org.jspecify.annotations.NullMarked;
