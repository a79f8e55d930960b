/// Backs up and restores the database tables that the origins cannot rebuild.
@NullMarked
package io.kintsugi.metadata.backup;

import org.jspecify.annotations.NullMarked;
