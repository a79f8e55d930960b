/// Evaluates alert rules, keeps alerts in their own schema and sends notifications.
@NullMarked
package io.kintsugi.monitoring.alert;

import org.jspecify.annotations.NullMarked;
