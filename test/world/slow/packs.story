# Small blocks in packs outlast power cuts, a collection, a damaged index and failing disks.
ash founds a mesh
bay joins ash as a voter
ash restarts with packs for its small blocks
bay restarts with packs for its small blocks
ash pins a small file with 2 copies and waits
ash pins a small file with 1 copies and waits
ash pins a small file with 2 copies and waits
bay loses power at call 1
ash removes a pin
ash collects garbage
ash crashes, and a file of blocks/index is zeroed
ash finds its block files unreadable
bay finds its block files full
ash pins a small file with 2 copies and goes on
