package io.kintsugi.core.bus;

/// A typed publish/subscribe address on the [MessageBus]. Events can be lost, so they are only
/// hints. Work that must happen is recorded in the catalog.
///
/// @param address `<feature>.event.<noun>-<past participle>.v<major>`
public record Topic<E extends Record>(String address, Class<E> type) {}
