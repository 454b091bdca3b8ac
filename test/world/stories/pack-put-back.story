# A start took a cut pack for whole, and a collection deleted it after it had been put back.
ash founds a mesh
ash pins a file into a pack with 1 copies
ash stops, and one of its packs is emptied
ash gets its pack back, and collects garbage
ash crashes, and one of its packs is deleted
ash gets its pack back, and restarts
