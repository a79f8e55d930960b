-- Otherwise a rebuilt catalog would accept the bare mount point of a file origin as its root.
SELECT declare_journaled_table('file_root');
