package io.kintsugi.contract.access;

import io.kintsugi.contract.access.AccessContract.BrowserSessionRef;
import io.kintsugi.core.bus.RpcMethod;
import java.time.Instant;
import org.jspecify.annotations.Nullable;

/// Bus API of the `access` verticle for links with which anybody can download one object.
public final class ShareLinkContract {
  private static final long TIMEOUT_MILLIS = 5_000;

  /// Stores nothing. The caller must have authenticated and authorized the creator.
  public static final RpcMethod<IssueShareLink, ShareLink> ISSUE_SHARE_LINK =
      new RpcMethod<>(
          "access.call.issue-share-link.v1", IssueShareLink.class, ShareLink.class, TIMEOUT_MILLIS);

  /// Fails with AUTH_ERROR if the link is forged or its creator's credential has ended. The caller
  /// checks the expiry and authorizes the download.
  public static final RpcMethod<ShareLink, OpenedShareLink> OPEN_SHARE_LINK =
      new RpcMethod<>(
          "access.call.open-share-link.v1", ShareLink.class, OpenedShareLink.class, TIMEOUT_MILLIS);

  /// What a link gives, and for how long.
  ///
  /// @param versionId null for the current version
  /// @param contentId the internal id of the version that was shared, which an overwrite or a new
  ///   bucket of the same name does not have; null for a file of a tree
  /// @param fileEtag the ETag of the file of a tree that was shared; null for an object
  public record SharedObject(
      String bucket,
      String key,
      @Nullable String versionId,
      @Nullable String contentId,
      @Nullable String fileEtag,
      Instant expires) {}

  /// The creator is a token, a session, or neither for a loopback caller in development mode.
  public record IssueShareLink(
      SharedObject object, @Nullable String tokenSha256, @Nullable BrowserSessionRef session) {
    @Override
    public String toString() {
      return "IssueShareLink[" + object + "]";
    }
  }

  public record ShareLink(String secret) {
    @Override
    public String toString() {
      return "ShareLink[]";
    }
  }

  /// The creator has its current rights, and is null for a loopback caller in development mode.
  public record OpenedShareLink(SharedObject object, @Nullable Principal creator) {}

  private ShareLinkContract() {}
}
