-- Renewals rewrite the same few rows, whose old versions are pruned within their page. With the
-- default thresholds, an idle node would vacuum and analyze these tables every few minutes.
ALTER TABLE lease
  SET (autovacuum_vacuum_threshold = 1000, autovacuum_analyze_threshold = 10000);
ALTER TABLE node
  SET (autovacuum_vacuum_threshold = 1000, autovacuum_analyze_threshold = 10000);
ALTER TABLE write_session
  SET (autovacuum_vacuum_threshold = 1000, autovacuum_analyze_threshold = 10000);
ALTER TABLE clock_mark
  SET (autovacuum_vacuum_threshold = 1000, autovacuum_analyze_threshold = 10000);
