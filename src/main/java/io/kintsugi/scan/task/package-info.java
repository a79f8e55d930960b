/// Describe this package.
@NullMarked
package io.kintsugi.scan.task;

import org.jspecify.annotations.NullMarked;
