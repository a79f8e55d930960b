-- Lets a listing find the versions that the bucket's owner does not own without reading the others.
CREATE INDEX version_owner ON version (version_id) WHERE attributes ->> 'owner' IS NOT NULL;
