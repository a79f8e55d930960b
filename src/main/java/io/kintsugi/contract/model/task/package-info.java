/// The state of background work.
@NullMarked
package io.kintsugi.contract.model.task;

import org.jspecify.annotations.NullMarked;
