-- Without it, one listing could read past any number of keys that are hidden by a delete marker.
CREATE INDEX object_listed ON object (bucket_id, key) WHERE NOT marker;
