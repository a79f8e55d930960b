/// The requests that a node serves while its class cache is recorded.
@NullMarked
package io.kintsugi.tool.cli.training;

import org.jspecify.annotations.NullMarked;
