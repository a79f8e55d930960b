/// Values that several contracts share, with one package per subject.
@NullMarked
package io.kintsugi.contract.model;

import org.jspecify.annotations.NullMarked;
