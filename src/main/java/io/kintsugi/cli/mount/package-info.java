/// Describe this package.
@NullMarked
package io.kintsugi.cli.mount;

import org.jspecify.annotations.NullMarked;
