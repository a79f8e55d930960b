package io.kintsugi.metadata.catalog.db;

/// The connection pools of the catalog. They are separate so that slow work cannot delay urgent
/// work.
///
/// @param general everything that has no pool of its own
/// @param lookups single-row reads on the request path, and heartbeats
/// @param commits object commits and write sessions, on one connection
/// @param counts queries that may read whole tables
/// @param leases lease and node renewals; keeps working after a rollback was detected
/// @param owned whether this is the embedded database of a single node, which no other node shares
public record CatalogDatabases(
    Database general,
    Database lookups,
    Database commits,
    Database counts,
    Database leases,
    boolean owned) {}
