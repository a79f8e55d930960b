/// The ordered change log that feeds the journal, and the fence that blocks a stale catalog.
@NullMarked
package io.kintsugi.metadata.catalog.changelog;

import org.jspecify.annotations.NullMarked;
