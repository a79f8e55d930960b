/// Commands for buckets, trees, their objects and imports.
@NullMarked
package io.kintsugi.tool.cli.command.bucket;

import org.jspecify.annotations.NullMarked;
