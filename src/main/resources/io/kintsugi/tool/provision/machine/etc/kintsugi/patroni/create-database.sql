-- Patroni runs this once, on the first primary. The settings keep the password out of the log.
\set VERBOSITY terse
SET log_statement = none;
SET log_min_error_statement = panic;
CREATE ROLE kintsugi LOGIN PASSWORD '{{kintsugi.password}}' IN ROLE pg_read_all_stats;
CREATE DATABASE kintsugi OWNER kintsugi;
