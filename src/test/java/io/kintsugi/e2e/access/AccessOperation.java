package io.kintsugi.e2e.access;

/// The operations that are not grants, and so must not widen any access.
///
/// To add one, write a method that populates the world, records access, runs the operation, asserts
/// that it has happened, and checks access. [ObjectAccessSteps#restoreObjects] is a short example.
enum AccessOperation {
  REPLICATE(Needs.LINK, SiteAccessSteps::replicate),
  REPLICATE_RENAMES(Needs.LINK, SiteAccessSteps::replicateRenames),
  CHANGE_USER_ON_PRIMARY(Needs.LINK, SiteAccessSteps::changeUserOnPrimary),
  REUSE_BUCKET_NAME_ON_PRIMARY(Needs.LINK, SiteAccessSteps::reuseBucketName),
  SWITCH_SITES(Needs.OWN_LINK, SiteAccessSteps::switchAsPlanned),
  REUSE_BUCKET_NAME_WHILE_REPLICA_IS_AWAY(Needs.OWN_LINK, SiteAccessSteps::reuseBucketNameUnseen),
  RESTORE_FROM_REPLICA(Needs.OWN_LINK, SiteAccessSteps::restoreFromReplica),
  REJOIN(Needs.OWN_LINK, SiteAccessSteps::rejoin),

  COPY_ONTO_ITSELF(Needs.NODE, ObjectAccessSteps::copyOntoItself),
  COPY_TO_ANOTHER_KEY(Needs.NODE, ObjectAccessSteps::copyToAnotherKey),
  COPY_IN_PARTS(Needs.NODE, ObjectAccessSteps::copyInParts),
  RENAME(Needs.NODE, ObjectAccessSteps::rename),
  MOVE_OBJECTS(Needs.NODE, ObjectAccessSteps::moveAndMoveBack),
  RESTORE_OBJECTS(Needs.NODE, ObjectAccessSteps::restoreObjects),
  RESTORE_BUCKET(Needs.NODE, ObjectAccessSteps::restoreBuckets),
  RESTORE_BUCKET_UNDER_ANOTHER_NAME(Needs.NODE, ObjectAccessSteps::restoreBucketsUnderOtherNames),
  BLOCK_PUBLIC_ACCESS(Needs.NODE, ObjectAccessSteps::blockPublicAccess),
  TIGHTEN_SETTINGS(Needs.NODE, ObjectAccessSteps::tightenSettings),
  REUSE_BUCKET_NAME(Needs.NODE, ObjectAccessSteps::reuseBucketName),
  REUSE_USER_NAME(Needs.NODE, IdentityAccessSteps::reuseUserNames),
  REUSE_GROUP_AND_POLICY_NAMES(Needs.NODE, IdentityAccessSteps::reuseGroupAndPolicyNames),
  ENABLE_KEY(Needs.NODE, IdentityAccessSteps::enableKey),
  CHANGE_DIRECTORY(Needs.NODE, LdapAccessSteps::changeDirectory),
  IMPORT_FROM_MINIO(Needs.NODE, IdentityAccessSteps::importFromMinio),
  RELOAD(Needs.NODE, NodeAccessSteps::reload),

  REBUILD_AFTER_RENAMES(Needs.OWN_NODE, NodeAccessSteps::rebuildAfterRenames),
  RESTORE_BACKUP(Needs.OWN_NODE, NodeAccessSteps::restoreBackup),
  REBUILD_CATALOG(Needs.OWN_NODE, NodeAccessSteps::rebuildCatalog);

  /// What an operation runs on. Those that share it run first and at the same time, each in its own
  /// world. The others follow in their order.
  enum Needs {
    LINK(true, true),
    OWN_LINK(true, false),
    NODE(false, true),
    OWN_NODE(false, false);

    final boolean replica;
    final boolean shared;

    Needs(boolean replica, boolean shared) {
      this.replica = replica;
      this.shared = shared;
    }
  }

  interface Steps {
    void run(AccessTrial trial) throws Exception;
  }

  final Needs needs;

  @SuppressWarnings("ImmutableEnumChecker") // A reference to a static method.
  final Steps steps;

  AccessOperation(Needs needs, Steps steps) {
    this.needs = needs;
    this.steps = steps;
  }
}
