/// Live events for browsers and scripts, over a plain WebSocket and the SockJS event bus bridge.
///
/// Each REST verticle instance translates the cluster's internal topics to public events and sends
/// them to its own clients only, so a client on any node receives each event once. Events are
/// hints: they are not stored, and a client that reconnects must reload its state.
@NullMarked
package io.kintsugi.gateway.rest.events;

import org.jspecify.annotations.NullMarked;
