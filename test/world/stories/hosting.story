# A host keeps a folder for its recovery key, retains a released pin, and takes copies again when it has room.
ash founds a mesh
bay joins ash as a new operator
ash adds a folder
ash has the folder hosted by bay
the faults end, and the operators follow the advice
ash pins a file with a copy at bay
ash releases a hosted copy
bay limits its tenant ash
ash saves an album of 2 files
ash prunes the history of the folder
