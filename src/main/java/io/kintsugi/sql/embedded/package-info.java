/// Describe this package.
@NullMarked
package io.kintsugi.sql.embedded;

import org.jspecify.annotations.NullMarked;
