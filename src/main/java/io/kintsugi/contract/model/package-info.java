/// Value types shared by several bus contracts.
@NullMarked
package io.kintsugi.contract.model;

import org.jspecify.annotations.NullMarked;
