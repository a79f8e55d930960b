/// Bus addresses and records of alerts, rules, silences and notification channels.
@NullMarked
package io.kintsugi.contract.alert;

import org.jspecify.annotations.NullMarked;
