-- Null in the rows of earlier releases, also in those that a rebuild reads from their journals.
ALTER TABLE import_task ADD COLUMN key_prefix text, ADD COLUMN moves boolean;
