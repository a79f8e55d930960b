-- A rebuild locks the tables in this order. Like an evaluation, it must begin with the rules.
SELECT declare_journaled_table('alert.rule');
SELECT declare_journaled_table('alert.channel');
SELECT declare_journaled_table('alert.silence');
