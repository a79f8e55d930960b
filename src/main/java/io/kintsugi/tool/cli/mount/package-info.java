/// The `mount` and `unmount` commands, which expose a bucket as a directory through rclone.
@NullMarked
package io.kintsugi.tool.cli.mount;

import org.jspecify.annotations.NullMarked;
