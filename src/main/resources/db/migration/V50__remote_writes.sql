-- How a bucket writes to remote origins. Null stands for the default.
ALTER TABLE bucket
  ADD COLUMN remote_writes text,
  ADD COLUMN remote_backlog_bytes bigint;
