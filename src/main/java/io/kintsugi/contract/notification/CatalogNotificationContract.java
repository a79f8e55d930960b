package io.kintsugi.contract.notification;

import io.kintsugi.contract.model.EmptyResponse;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.bus.RpcMethod;
import io.kintsugi.core.bus.Topic;
import java.time.Instant;
import java.util.List;
import org.jspecify.annotations.Nullable;

/// Catalog RPCs for the targets, rules and undelivered events of bucket notifications.
public final class CatalogNotificationContract {
  /// A hint that the change log may have new events. It is published only after a change.
  public static final Topic<EventsAvailable> EVENTS_AVAILABLE =
      new Topic<>("catalog.event.events-available.v1", EventsAvailable.class);

  /// Published after a target, the rules of a bucket or the fence have changed.
  public static final Topic<NotificationsChanged> NOTIFICATIONS_CHANGED =
      new Topic<>("catalog.event.notifications-changed.v1", NotificationsChanged.class);

  /// Published on the catalog's node whenever a [TargetStatus] may have changed.
  public static final Topic<NotificationsChanged> TARGET_STATUS_CHANGED =
      new Topic<>("catalog.event.target-status-changed.v1", NotificationsChanged.class).local();

  public static final RpcMethod<ListTargets, TargetList> LIST_TARGETS =
      new RpcMethod<>("catalog.call.list-targets.v1", ListTargets.class, TargetList.class);
  public static final RpcMethod<SaveTarget, EmptyResponse> SAVE_TARGET =
      new RpcMethod<>("catalog.call.save-target.v1", SaveTarget.class, EmptyResponse.class);
  public static final RpcMethod<DeleteTarget, EmptyResponse> DELETE_TARGET =
      new RpcMethod<>("catalog.call.delete-target.v1", DeleteTarget.class, EmptyResponse.class);
  public static final RpcMethod<GetBucketRules, BucketRules> GET_BUCKET_RULES =
      new RpcMethod<>("catalog.call.get-bucket-rules.v1", GetBucketRules.class, BucketRules.class);

  /// Replaces the rules of a bucket or tree. Earlier changes keep the rules of their time. Fails
  /// with NOT_FOUND (`what=bucket`), with INVALID_REQUEST if a rule is invalid or names no target
  /// that the user may use, and with QUEUE_FULL if the user has too many changes in progress.
  public static final RpcMethod<SetBucketRules, EmptyResponse> SET_BUCKET_RULES =
      new RpcMethod<>(
          "catalog.call.set-bucket-rules.v1", SetBucketRules.class, EmptyResponse.class);

  public static final RpcMethod<CollectEvents, CollectedEvents> COLLECT_EVENTS =
      new RpcMethod<>("catalog.call.collect-events.v1", CollectEvents.class, CollectedEvents.class);
  public static final RpcMethod<ReadBacklog, BacklogPage> READ_BACKLOG =
      new RpcMethod<>("catalog.call.read-backlog.v1", ReadBacklog.class, BacklogPage.class);
  public static final RpcMethod<RecordDelivery, EmptyResponse> RECORD_DELIVERY =
      new RpcMethod<>("catalog.call.record-delivery.v1", RecordDelivery.class, EmptyResponse.class);
  public static final RpcMethod<ReadEvents, EventPage> READ_EVENTS =
      new RpcMethod<>("catalog.call.read-events.v1", ReadEvents.class, EventPage.class);

  public record EventsAvailable() {}

  public record NotificationsChanged() {}

  /// A webhook that rules can name.
  ///
  /// @param endpoint the scheme, host and port of the URL
  /// @param secrets the URL and the token, encrypted with the cluster key
  /// @param enabled if false, events are queued but not sent
  /// @param maxBacklog the undelivered events of one tenant beyond which its new ones are dropped
  /// @param users who may name it in a rule, besides administrators; `*` is every user
  public record StoredTarget(
      String name,
      String endpoint,
      boolean hasToken,
      String secrets,
      boolean enabled,
      int maxBacklog,
      List<String> users) {
    public StoredTarget {
      users = List.copyOf(users);
    }
  }

  /// A target and the state of its deliveries.
  ///
  /// @param buckets the number of buckets whose rules name it
  /// @param pendingSince when the oldest undelivered event was queued
  /// @param droppedAt when events were last dropped, which includes losses of unknown size
  /// @param error why the latest attempt failed, or null if it did not
  public record TargetStatus(
      StoredTarget target,
      long buckets,
      long pending,
      long delivered,
      long dropped,
      @Nullable Instant pendingSince,
      @Nullable Instant deliveredAt,
      @Nullable Instant droppedAt,
      @Nullable String dropReason,
      @Nullable String error) {}

  public record ListTargets() {}

  public record TargetList(List<TargetStatus> targets) {
    public TargetList {
      targets = List.copyOf(targets);
    }

    /// Throws NOT_FOUND if no target has this name.
    public TargetStatus require(String name) {
      return targets.stream()
          .filter(status -> status.target().name().equals(name))
          .findFirst()
          .orElseThrow(() -> targetNotFound(name));
    }
  }

  /// Returns what the encrypted secrets of a target are bound to.
  public static String secretsPurpose(String name) {
    return "notification-target/" + name;
  }

  public static KintsugiException targetNotFound(String name) {
    return KintsugiException.notFound("No notification target is named '" + name + "'");
  }

  /// Creates or replaces a target, and deletes the rules of users that it no longer lists. Fails
  /// with CONFLICT if another request came first.
  ///
  /// @param replacedSecrets those of the target that is replaced, or null to create one
  public record SaveTarget(StoredTarget target, @Nullable String replacedSecrets) {}

  /// Deletes a target and its backlog. Fails with NOT_FOUND.
  ///
  /// @param force also deletes the rules that name it; otherwise these cause CONFLICT
  public record DeleteTarget(String name, boolean force) {}

  /// Fails with NOT_FOUND (`what=bucket`).
  public record GetBucketRules(String bucket) {}

  /// The rules of a bucket or tree.
  public record BucketRules(String bucket, List<NotificationRule> rules) {
    public BucketRules {
      rules = List.copyOf(rules);
    }
  }

  /// New rules for a bucket or tree.
  ///
  /// @param expected unless null, the call fails with PRECONDITION_FAILED if the present rules
  ///   differ
  /// @param user whom the target of each new rule must list, or null for an administrator
  public record SetBucketRules(
      String bucket,
      List<NotificationRule> rules,
      @Nullable List<NotificationRule> expected,
      @Nullable String user) {
    public SetBucketRules {
      rules = List.copyOf(rules);
    }
  }

  /// Queues the events of all committed changes for their targets.
  public record CollectEvents() {}

  /// What is left to do after a collection.
  ///
  /// @param hasRules false if no change causes events until [#NOTIFICATIONS_CHANGED]
  /// @param dueTargets the enabled targets that have a backlog
  public record CollectedEvents(boolean hasRules, List<String> dueTargets) {
    public CollectedEvents {
      dueTargets = List.copyOf(dueTargets);
    }
  }

  /// Returns the oldest undelivered events of one tenant for a target, without removing them. A
  /// tenant is the owner of a bucket, or the bucket itself if an administrator created it.
  ///
  /// @param afterTenant the next tenant that has events is chosen, in circular order
  /// @param skipped tenants that are not chosen
  public record ReadBacklog(String target, String afterTenant, List<String> skipped) {
    public ReadBacklog {
      skipped = List.copyOf(skipped);
    }
  }

  /// The start of a tenant's backlog.
  ///
  /// @param target null if it is disabled, was deleted or has no backlog
  /// @param lastSeq that of the last event
  public record BacklogPage(
      @Nullable StoredTarget target, String tenant, List<QueuedEvent> events, long lastSeq) {
    public BacklogPage {
      events = List.copyOf(events);
    }
  }

  /// An event with the name under which a rule has selected it.
  public record QueuedEvent(String name, String ruleId, BucketEvent event) {}

  /// Removes a page from the backlog, or records why that is not possible yet. Idempotent.
  ///
  /// @param lastSeq of the finished page, or null if it is not finished
  /// @param rejected the events of the finished page that the receiver has refused for good
  /// @param error why events were refused or the page is not finished
  public record RecordDelivery(
      String target, String tenant, @Nullable Long lastSeq, int rejected, @Nullable String error) {}

  /// Returns the events of the next changes. Fails with CONFLICT (`what=journal-gap`) if the change
  /// log no longer continues from there.
  ///
  /// @param afterSeq null for an empty page at the end of the log
  public record ReadEvents(@Nullable Long afterSeq) {}

  /// Events in commit order.
  ///
  /// @param lastSeq the last change that was read, with or without an event
  /// @param more whether the log had further changes
  public record EventPage(List<BucketEvent> events, long lastSeq, boolean more) {
    public EventPage {
      events = List.copyOf(events);
    }
  }

  private CatalogNotificationContract() {}
}
