package io.kintsugi.storage.tree.read;

import io.kintsugi.contract.origin.BlockChecksums;
import io.kintsugi.contract.tree.CatalogTreeContract;
import io.kintsugi.contract.tree.CatalogTreeContract.GetBlockChecksums;
import io.kintsugi.core.RetryPolicy;
import io.kintsugi.core.RuntimeEnvironment;
import io.vertx.core.Future;

/// The block checksums of one download, of which it keeps one page in memory.
public final class BlockChecksumPager {
  /// The checksums of a range that ends at `endOffset`.
  record Coverage(BlockChecksums checksums, long endOffset) {}

  private final RuntimeEnvironment env;
  private final String sha256;
  private final int blockBytes;
  private final int endBlock;
  private final int pageBlocks;
  private BlockChecksums page = new BlockChecksums(0, "");
  private int pageEndBlock;

  /// @param endBlock the first block that the download does not need
  BlockChecksumPager(
      RuntimeEnvironment env, String sha256, int blockBytes, int endBlock, int pageBlocks) {
    this.env = env;
    this.sha256 = sha256;
    this.blockBytes = blockBytes;
    this.endBlock = endBlock;
    this.pageBlocks = pageBlocks;
  }

  /// Loads the page that starts at this block. Fails with NOT_FOUND if there are no checksums.
  Future<Void> loadPage(int firstBlock) {
    int count = Math.min(pageBlocks, endBlock - firstBlock);
    return env.bus()
        .request(
            CatalogTreeContract.GET_BLOCK_CHECKSUMS,
            new GetBlockChecksums(sha256, firstBlock, count))
        .onSuccess(found -> {
          page = found;
          pageEndBlock = firstBlock + count;
        })
        .mapEmpty();
  }

  /// Returns the checksums of a range that is not empty, or of its start if a page ends within it.
  Future<Coverage> find(long offset, long endOffset) {
    int first = (int) (offset / blockBytes);
    if (first < page.firstBlock() || first >= pageEndBlock) {
      return RetryPolicy.run(env, RetryPolicy.DELAYS, () -> loadPage(first))
          .compose(_ -> find(offset, endOffset));
    }
    int end = (int) Math.min(pageEndBlock, Math.ceilDiv(endOffset, blockBytes));
    return Future.succeededFuture(
        new Coverage(page.slice(first, end), Math.min(endOffset, (long) end * blockBytes)));
  }
}
