/// Bus API of scans, heals, garbage collection and periodic jobs.
@NullMarked
package io.kintsugi.contract.maintenance;

import org.jspecify.annotations.NullMarked;
