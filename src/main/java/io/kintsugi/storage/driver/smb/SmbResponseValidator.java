package io.kintsugi.storage.driver.smb;

import com.hierynomus.mssmb2.SMB2MessageCommandCode;
import com.hierynomus.mssmb2.SMB2Packet;
import com.hierynomus.smb.SMBBuffer;
import com.hierynomus.smbj.common.SMBRuntimeException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;

/// Checks the responses of one connection before SMBJ parses them. Offsets are those of MS-SMB2 and
/// MS-FSCC.
///
/// SMBJ allocates an array for a length field before it compares the length with the message, so a
/// few bytes could end the process. It also skips the signature check for a response that names no
/// session or claims to be part of the login. A violation throws [SMBRuntimeException], or
/// [IndexOutOfBoundsException] for a truncated message.
final class SmbResponseValidator {
  /// The most data that a request asks for.
  static final int MAX_PAYLOAD_BYTES = 256 << 10;

  private static final int MAX_MESSAGE_BYTES = MAX_PAYLOAD_BYTES + 4096;

  /// NTLM needs two. SMBJ recurses for each.
  private static final int MAX_LOGIN_RESPONSES = 8;

  private static final int MAX_TOKEN_DEPTH = 16;

  private static final int PLAIN_PROTOCOL = 0x424D53FE;
  private static final int ENCRYPTED_PROTOCOL = 0x424D53FD;
  private static final int ENCRYPTED_SIZE = 36;

  private static final int STATUS = 8;
  private static final int COMMAND = 12;
  private static final int FLAGS = 16;
  private static final int NEXT_COMMAND = 20;
  private static final int MESSAGE_ID = 24;
  private static final int SESSION_ID = 40;
  private static final int BODY = 64;

  private static final int STATUS_PENDING = 0x103;
  private static final int STATUS_BUFFER_OVERFLOW = 0x80000005;
  private static final int FLAG_ASYNC = 2;
  private static final int FLAG_SIGNED = 8;

  /// The type and class of a QUERY_INFO request, as one little-endian number.
  private static final int FILE_ALL_INFORMATION = 0x1201;

  private static final int VOLUME_INFORMATION = 0x0102;
  private static final int SECURITY_DESCRIPTOR = 0x0003;

  /// The offsets of the name length in the three structures that have one.
  private static final int FILE_NAME_LENGTH = 96;

  private static final int VOLUME_LABEL_LENGTH = 12;
  private static final int ENTRY_NAME_LENGTH = 60;

  /// The header, access mask and shortest SID of an access control entry.
  private static final int MIN_ACE_BYTES = 16;

  /// The type and class of each pending query, by message id.
  private final Map<Long, Integer> queries = new ConcurrentHashMap<>();

  /// Zero until the login has succeeded.
  private volatile long sessionId;

  /// Confined to the thread that reads the socket.
  private int loginResponses;

  /// From now on, every response must be signed or encrypted.
  void onAuthenticated(long id) {
    if (id == 0) {
      throw invalid("it has no session id");
    }
    sessionId = id;
  }

  /// Notes the structure that a query asks for, which its response does not repeat.
  void onRequest(SMB2Packet request) {
    if (request.getHeader().getMessage() != SMB2MessageCommandCode.SMB2_QUERY_INFO) {
      return;
    }
    var buffer = new SMBBuffer();
    request.write(buffer);
    queries.put(request.getHeader().getMessageId(), (int) wrap(buffer.array()).getChar(BODY + 2));
  }

  /// Checks a message as it came from the socket.
  void checkReceived(byte[] bytes) {
    if (bytes.length > MAX_MESSAGE_BYTES) {
      throw invalid("it is larger than requested");
    }
    var message = wrap(bytes);
    if (message.getInt(0) == ENCRYPTED_PROTOCOL) {
      checkLength(message, ENCRYPTED_SIZE);
      return;
    }
    checkDecrypted(bytes);
    boolean signed =
        (message.getInt(FLAGS) & FLAG_SIGNED) != 0
            && message.getLong(SESSION_ID) == sessionId
            && command(message) != SMB2MessageCommandCode.SMB2_SESSION_SETUP;
    if (sessionId != 0 && !signed && !isInterim(message)) {
      throw invalid("it is not signed");
    }
  }

  /// Checks the lengths in a plaintext message.
  void checkDecrypted(byte[] bytes) {
    var message = wrap(bytes);
    if (message.getInt(0) != PLAIN_PROTOCOL || message.getInt(NEXT_COMMAND) != 0) {
      throw invalid("it is not a single SMB 3 message");
    }
    if (isInterim(message)) {
      return;
    }
    int status = message.getInt(STATUS);
    // Error and warning codes are negative. Such a response usually has no other fields.
    boolean hasResult = status >= 0 || status == STATUS_BUFFER_OVERFLOW;
    var query = queries.remove(message.getLong(MESSAGE_ID));
    switch (command(message)) {
      case SMB2_NEGOTIATE -> {
        if (hasResult) {
          checkToken(message, BODY + 56);
        }
      }
      case SMB2_SESSION_SETUP -> {
        if (++loginResponses > MAX_LOGIN_RESPONSES) {
          throw invalid("the login does not end");
        }
        checkToken(message, BODY + 4);
      }
      case SMB2_READ -> checkLength(message, BODY + 4);
      case SMB2_QUERY_DIRECTORY -> {
        checkLength(message, BODY + 4);
        if (status >= 0) {
          checkEntries(output(message));
        }
      }
      case SMB2_QUERY_INFO -> {
        checkLength(message, BODY + 4);
        // SMBJ ignores a response with a wrong signature, and would parse a second one.
        if (query == null) {
          throw invalid("it was not requested");
        }
        if (hasResult) {
          checkQueryResult(query, output(message));
        }
      }
      case SMB2_IOCTL -> {
        // A refused copy has the full structure too.
        checkLengthIfPresent(message, BODY + 28);
        checkLengthIfPresent(message, BODY + 36);
      }
      case SMB2_CHANGE_NOTIFY, SMB2_OPLOCK_BREAK -> throw invalid("it was not requested");
      default -> {}
    }
  }

  private static ByteBuffer wrap(byte[] bytes) {
    return ByteBuffer.wrap(bytes).order(ByteOrder.LITTLE_ENDIAN);
  }

  private static SMB2MessageCommandCode command(ByteBuffer message) {
    return SMB2MessageCommandCode.lookup(message.getChar(COMMAND));
  }

  /// An interim response only announces the real one, and is never signed.
  private static boolean isInterim(ByteBuffer message) {
    return message.getInt(STATUS) == STATUS_PENDING && (message.getInt(FLAGS) & FLAG_ASYNC) != 0;
  }

  private static void checkLength(ByteBuffer data, int offset) {
    checkFits(Integer.toUnsignedLong(data.getInt(offset)), data.limit());
  }

  private static void checkLengthIfPresent(ByteBuffer data, int offset) {
    if (offset + Integer.BYTES <= data.limit()) {
      checkLength(data, offset);
    }
  }

  private static void checkFits(long lengthBytes, int availableBytes) {
    if (lengthBytes > availableBytes) {
      throw invalid("a length field exceeds the message");
    }
  }

  private static ByteBuffer output(ByteBuffer message) {
    return message
        .slice(message.getChar(BODY + 2), message.getInt(BODY + 4))
        .order(ByteOrder.LITTLE_ENDIAN);
  }

  private static void checkQueryResult(int query, ByteBuffer result) {
    switch (query) {
      case FILE_ALL_INFORMATION -> checkLength(result, FILE_NAME_LENGTH);
      case VOLUME_INFORMATION -> checkLength(result, VOLUME_LABEL_LENGTH);
      case SECURITY_DESCRIPTOR -> {
        checkAcl(result, result.getInt(12));
        checkAcl(result, result.getInt(16));
      }
      default -> {}
    }
  }

  /// SMBJ would read an entry without a size as often as the list's count says.
  private static void checkAcl(ByteBuffer descriptor, int offset) {
    int count = offset == 0 ? 0 : descriptor.getChar(offset + 4);
    int entry = offset + 8;
    for (int i = 0; i < count; i++) {
      int sizeBytes = descriptor.getChar(entry + 2);
      checkFits(MIN_ACE_BYTES, sizeBytes);
      entry += sizeBytes;
      checkFits(entry - offset, descriptor.getChar(offset + 2));
    }
  }

  /// Entries must follow each other, or SMBJ would iterate over them for ever.
  private static void checkEntries(ByteBuffer entries) {
    int offset = 0;
    while (offset < entries.limit()) {
      checkLength(entries, offset);
      checkLength(entries, offset + ENTRY_NAME_LENGTH);
      int next = entries.getInt(offset);
      if (next == 0) {
        return;
      }
      checkFits(ENTRY_NAME_LENGTH + entries.getInt(offset + ENTRY_NAME_LENGTH), next);
      offset += next;
    }
  }

  /// Checks the SPNEGO token whose 16-bit offset and length are at `field`.
  private static void checkToken(ByteBuffer message, int field) {
    int length = message.getChar(field + 2);
    if (length > 0) {
      checkDerValue(message.slice(message.getChar(field), length), 0);
    }
  }

  /// Consumes one DER value.
  private static void checkDerValue(ByteBuffer data, int depth) {
    int tag = Byte.toUnsignedInt(data.get());
    long length = Byte.toUnsignedInt(data.get());
    if (depth > MAX_TOKEN_DEPTH || (tag & 0x1F) == 0x1F || length == 0x80 || length > 0x84) {
      throw invalid("its security token is malformed");
    }
    if (length > 0x80) {
      long lengthBytes = length - 0x80;
      length = 0;
      for (int i = 0; i < lengthBytes; i++) {
        length = length << Byte.SIZE | Byte.toUnsignedInt(data.get());
      }
    }
    checkFits(length, data.remaining());
    var content = data.slice(data.position(), (int) length);
    data.position(data.position() + content.limit());
    // Sequences, sets, constructed values and tagged values contain other values.
    boolean nested = tag == 0x10 || tag == 0x11 || tag >= 0x20;
    while (nested && content.hasRemaining()) {
      checkDerValue(content, depth + 1);
    }
  }

  private static SMBRuntimeException invalid(String reason) {
    return new SMBRuntimeException("invalid SMB response: " + reason);
  }
}
