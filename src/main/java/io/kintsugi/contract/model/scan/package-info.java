/// The modes, targets and findings of scans.
@NullMarked
package io.kintsugi.contract.model.scan;

import org.jspecify.annotations.NullMarked;
