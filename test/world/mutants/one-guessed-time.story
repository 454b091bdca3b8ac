# With the planted fault, a token that has expired during a long blackout works again.
ash founds a mesh
ash creates a token for a day
all are off for 365 days, and ash returns first
