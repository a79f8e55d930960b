package io.kintsugi.monitoring.metrics;

import java.util.Map;

/// The current value of one series.
record MetricSample(String name, Map<String, String> labels, double value) {}
