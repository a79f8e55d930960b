/// The gate for dangerous actions: the named risks, their refusal and their acceptance.
@NullMarked
package io.kintsugi.contract.risk;

import org.jspecify.annotations.NullMarked;
