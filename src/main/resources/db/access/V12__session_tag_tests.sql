-- What the session policies of unexpired temporary keys ask of tags. See SessionTagTests.
CREATE TABLE session_tag_test (
  user_name text COLLATE "C" NOT NULL,
  -- Of the three columns below.
  digest    text COLLATE "C" NOT NULL,
  -- NULL for the configured key and for an external identity.
  parent    text COLLATE "C" REFERENCES credential ON DELETE CASCADE,
  -- Those of an external identity.
  groups    text[],
  -- A policy with nothing but the effects and their conditions on tags.
  policy    text NOT NULL,
  expires   timestamptz NOT NULL,
  PRIMARY KEY (user_name, digest)
);
CREATE INDEX session_tag_test_parent ON session_tag_test (parent);
SELECT declare_journaled_table('access.session_tag_test');

-- The policies of keys and tokens that may test tags, each with the rights that it narrows.
CREATE VIEW key_tag_policy AS
SELECT policy, user_name, permissions, grants, NULL::text[] AS groups FROM credential
 WHERE policy ~* 'existingobjecttag|\\u00' AND (expires IS NULL OR expires > now())
UNION ALL
SELECT s.policy, s.user_name,
       CASE WHEN s.parent IS NULL AND s.user_name = 'admin' THEN '{admin}'
            ELSE coalesce(c.permissions, ARRAY(SELECT unnest(g.permissions) FROM identity_group g
                                                WHERE g.name = ANY (s.groups))) END,
       c.grants, s.groups
  FROM session_tag_test s LEFT JOIN credential c ON c.id = s.parent WHERE s.expires > now();
