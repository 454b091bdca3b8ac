ash founds a mesh
ash pins a file into a pack with 1 copies
ash stops, and one of its packs is emptied
