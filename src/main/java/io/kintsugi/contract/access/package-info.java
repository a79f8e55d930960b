/// Bus API and data model of access control.
@NullMarked
package io.kintsugi.contract.access;

import org.jspecify.annotations.NullMarked;
