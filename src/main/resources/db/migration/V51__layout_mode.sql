-- 'auto' if the layout follows the pool, 'fixed' if it was chosen. Existing buckets keep NULL,
-- because nothing records which applies to them.
ALTER TABLE bucket ADD COLUMN layout_mode text;
