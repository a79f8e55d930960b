package io.kintsugi.storage.driver.smb;

import com.hierynomus.mssmb2.SMB2Packet;
import com.hierynomus.protocol.commons.buffer.Buffer.BufferException;
import com.hierynomus.protocol.transport.PacketFactory;
import com.hierynomus.protocol.transport.PacketHandlers;
import com.hierynomus.protocol.transport.PacketReceiver;
import com.hierynomus.protocol.transport.PacketSerializer;
import com.hierynomus.protocol.transport.TransportException;
import com.hierynomus.protocol.transport.TransportLayer;
import com.hierynomus.smb.SMBPacket;
import com.hierynomus.smb.SMBPacketData;
import com.hierynomus.smbj.SmbConfig;
import com.hierynomus.smbj.transport.TransportLayerFactory;
import com.hierynomus.smbj.transport.tcp.direct.DirectTcpTransportFactory;
import java.io.IOException;

/// Passes the messages of SMBJ's TCP transport through an [SmbResponseValidator].
///
/// Any failure to handle a response closes the connection and fails its requests. An unchecked
/// exception would otherwise end SMBJ's reader thread and leave them waiting.
record ValidatingTransportFactory(SmbResponseValidator validator, Runnable closeSocket)
    implements TransportLayerFactory<SMBPacketData<?>, SMBPacket<?, ?>> {

  @Override
  public TransportLayer<SMBPacket<?, ?>> createTransportLayer(
      PacketHandlers<SMBPacketData<?>, SMBPacket<?, ?>> handlers, SmbConfig config) {
    var incoming = new IncomingHandler(handlers);
    return new DirectTcpTransportFactory<SMBPacketData<?>, SMBPacket<?, ?>>()
        .createTransportLayer(
            new PacketHandlers<>(observing(handlers.getSerializer()), incoming, incoming), config);
  }

  /// SMBJ's own serializer is raw too: its bounds cannot be met for a wildcard packet type.
  @SuppressWarnings({"rawtypes", "unchecked"})
  private PacketSerializer<SMBPacket<?, ?>, ?> observing(PacketSerializer serializer) {
    return (PacketSerializer)
        packet -> {
          if (packet instanceof SMB2Packet request) {
            validator.onRequest(request.getPacket());
          }
          return serializer.write(packet);
        };
  }

  private final class IncomingHandler
      implements PacketFactory<SMBPacketData<?>>, PacketReceiver<SMBPacketData<?>> {
    private final PacketHandlers<SMBPacketData<?>, SMBPacket<?, ?>> handlers;

    IncomingHandler(PacketHandlers<SMBPacketData<?>, SMBPacket<?, ?>> handlers) {
      this.handlers = handlers;
    }

    @Override
    public boolean canHandle(byte[] data) {
      return handlers.getPacketFactory().canHandle(data);
    }

    @Override
    public SMBPacketData<?> read(byte[] data) throws BufferException, IOException {
      try {
        validator.checkReceived(data);
        return handlers.getPacketFactory().read(data);
      } catch (RuntimeException e) {
        throw new InvalidResponseException(e);
      }
    }

    @Override
    public void handle(SMBPacketData<?> packet) throws TransportException {
      try {
        handlers.getReceiver().handle(packet);
      } catch (RuntimeException e) {
        throw new InvalidResponseException(e);
      }
    }

    /// Closes the socket first, or SMBJ would log off and wait for a response that is never read.
    @Override
    public void handleError(Throwable cause) {
      closeSocket.run();
      handlers.getReceiver().handleError(cause);
    }
  }

  /// A response that was rejected or could not be parsed.
  static final class InvalidResponseException extends TransportException {
    InvalidResponseException(RuntimeException cause) {
      super("invalid SMB response", cause);
    }
  }
}
