-- Checksums have the form <algorithm>:<Base64>:<length>.
ALTER TABLE part ADD COLUMN checksum text;

-- A completed upload lives as long as its version. Keeping the checksums of up to 10,000 parts here
-- keeps them out of every object lookup.
ALTER TABLE upload ADD COLUMN part_checksums text[];

-- Lets a listing find the few versions outside the default class without reading the others.
CREATE INDEX version_storage_class ON version (version_id)
  WHERE headers ->> 'x-amz-storage-class' IS NOT NULL;
