-- Finds the oldest failed logins, whose number is limited.
CREATE INDEX audit_entry_failed_logins ON audit_entry (seq) WHERE action = 'failedLogin';
