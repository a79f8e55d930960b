-- Locks out 1.0.0-rc.3, which has level 3. A node of it that was only paused finds itself replaced.
UPDATE database_identity SET level = 5, store_format = 5;
UPDATE node SET generation = generation + 1;
