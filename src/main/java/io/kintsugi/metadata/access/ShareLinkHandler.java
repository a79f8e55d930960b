package io.kintsugi.metadata.access;

import io.kintsugi.common.encryption.SealedRecords;
import io.kintsugi.contract.access.AccessContract.FindToken;
import io.kintsugi.contract.access.ShareLinkContract.IssueShareLink;
import io.kintsugi.contract.access.ShareLinkContract.OpenedShareLink;
import io.kintsugi.contract.access.ShareLinkContract.ShareLink;
import io.kintsugi.contract.access.ShareLinkContract.SharedObject;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KintsugiException;
import io.vertx.core.Future;
import org.jspecify.annotations.Nullable;

/// Issues and opens share links.
///
/// A link is its object, its expiry and a reference to its creator's token or login, encrypted with
/// the cluster key. It needs no storage, so it works on every node. The creator is looked up like
/// that of a browser session, so whatever ends the token or the login ends the link too.
record ShareLinkHandler(
    SealedRecords sealed,
    BrowserSessionCodec sessions,
    CredentialResolver tokens,
    LoginResolver logins) {
  private static final String PURPOSE = "share-link";

  record Content(
      SharedObject object,
      @Nullable String tokenSha256,
      @Nullable LoginSubject subject,
      @Nullable Long revocationStamp) {}

  Future<ShareLink> issue(IssueShareLink request) {
    return contentOf(request).map(content -> new ShareLink(sealed.seal(PURPOSE, content)));
  }

  private Future<Content> contentOf(IssueShareLink request) {
    if (request.session() != null) {
      var session = sessions.open(request.session());
      return Future.succeededFuture(
          new Content(
              request.object(),
              session.tokenSha256(),
              session.subject(),
              session.revocationStamp()));
    }
    var token = request.tokenSha256();
    return (token == null ? Future.succeededFuture(0L) : tokens.stampFor(new FindToken(token)))
        .map(stamp -> new Content(request.object(), token, null, stamp));
  }

  Future<OpenedShareLink> open(ShareLink link) {
    var content =
        sealed
            .open(PURPOSE, link.secret(), Content.class)
            .orElseThrow(
                () -> KintsugiException.of(FailureCode.AUTH_ERROR, "The link is not valid"));
    if (content.tokenSha256() == null) {
      return Future.succeededFuture(new OpenedShareLink(content.object(), null));
    }
    var creator =
        content.subject() == null
            ? tokens.findOpener(new FindToken(content.tokenSha256()), content.revocationStamp())
            : logins.find(content.subject());
    return creator.map(principal -> new OpenedShareLink(content.object(), principal));
  }
}
