// MD5 (RFC 1321), which browsers lack. ETags are MD5 digests, so it tells whether the node has
// stored what was sent.
const BLOCK_BYTES = 64;

/** A multiple of the block size that is hashed within a frame or two. */
const CHUNK_BYTES = 2 ** 21;

const SINES = Int32Array.from({ length: 64 }, (_, step) => Math.floor(Math.abs(Math.sin(step + 1)) * 2 ** 32));
const SHIFTS = Uint8Array.from({ length: 64 }, (_, step) =>
  [[7, 12, 17, 22], [5, 9, 14, 20], [4, 11, 16, 23], [6, 10, 15, 21]][step >> 4][step & 3]);
const WORD_OFFSETS = Uint8Array.from({ length: 64 }, (_, step) => 4 * ([step, 5 * step + 1, 3 * step + 5, 7 * step][step >> 4] & 15));

function addBlocks(state, bytes) {
  const view = new DataView(bytes.buffer);
  for (let block = 0; block < bytes.length; block += BLOCK_BYTES) {
    let a = state[0], b = state[1], c = state[2], d = state[3];
    for (let step = 0; step < 64; step++) {
      const mixed = step < 16 ? (b & c) | (~b & d) : step < 32 ? (d & b) | (~d & c) : step < 48 ? b ^ c ^ d : c ^ (b | ~d);
      const sum = (a + mixed + SINES[step] + view.getInt32(block + WORD_OFFSETS[step], true)) | 0;
      a = d;
      d = c;
      c = b;
      b = (b + ((sum << SHIFTS[step]) | (sum >>> (32 - SHIFTS[step])))) | 0;
    }
    state[0] += a;
    state[1] += b;
    state[2] += c;
    state[3] += d;
  }
}

function pad(lastChunk, totalBytes) {
  const padded = new Uint8Array(Math.ceil((lastChunk.length + 9) / BLOCK_BYTES) * BLOCK_BYTES);
  padded.set(lastChunk);
  padded[lastChunk.length] = 0x80;
  new DataView(padded.buffer).setBigUint64(padded.length - 8, BigInt(totalBytes) * 8n, true);
  return padded;
}

/** Returns the digest of a blob in hex, holding one chunk of it in memory at a time. */
export async function md5(blob) {
  const state = Int32Array.of(0x67452301, 0xefcdab89, 0x98badcfe, 0x10325476);
  for (let start = 0, last = false; !last; start += CHUNK_BYTES) {
    last = start + CHUNK_BYTES >= blob.size;
    const chunk = new Uint8Array(await blob.slice(start, start + CHUNK_BYTES).arrayBuffer());
    addBlocks(state, last ? pad(chunk, blob.size) : chunk);
  }
  return [...state].flatMap((word) => [0, 8, 16, 24].map((shift) => ((word >>> shift) & 255).toString(16).padStart(2, '0'))).join('');
}

/** Returns the ETag of an object whose parts have the given digests. */
export async function multipartEtag(digests) {
  const bytes = Uint8Array.from(digests.join('').match(/../g), (pair) => parseInt(pair, 16));
  return `${await md5(new Blob([bytes]))}-${digests.length}`;
}
