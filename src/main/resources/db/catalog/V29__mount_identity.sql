-- Tells the file system that was seen at a mount point from another in its place. Empty if unknown.
ALTER TABLE file_mount ADD COLUMN identity text NOT NULL DEFAULT '';
