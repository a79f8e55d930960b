/// Bus API of the journal, backups and run-time settings.
@NullMarked
package io.kintsugi.contract.metadata;

import org.jspecify.annotations.NullMarked;
