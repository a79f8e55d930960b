/// The bodies of changes, as stored in the change log and the journal.
@NullMarked
package io.kintsugi.catalog.changelog.format;

import org.jspecify.annotations.NullMarked;
