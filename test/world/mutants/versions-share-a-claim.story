# With the planted fault, a dropped version unpins the content that a later version has too.
ash founds a mesh
ash adds a version of a file
ash adds a version of a file
ash reverts a name
ash drops an old version
