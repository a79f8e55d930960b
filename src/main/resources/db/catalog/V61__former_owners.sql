-- Every user who has owned a deleted bucket or tree of this name. See FormerBucketRights.
CREATE TABLE former_bucket_owner (
  name  text COLLATE "C",
  owner text COLLATE "C",
  PRIMARY KEY (name, owner)
);

-- Earlier deletions are known only if soft delete retains the bucket, or if rights named it.
INSERT INTO former_bucket_owner
SELECT deleted_name, coalesce(split_part(deleted_documents ->> 'acl', ';', 1), 'admin')
  FROM bucket WHERE deleted_name IS NOT NULL
UNION SELECT name, coalesce(owner, 'admin') FROM former_bucket;

SELECT declare_journaled_table('former_bucket_owner');
