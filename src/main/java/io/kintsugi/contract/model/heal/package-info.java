/// The causes, priorities and states of repairs and outages.
@NullMarked
package io.kintsugi.contract.model.heal;

import org.jspecify.annotations.NullMarked;
