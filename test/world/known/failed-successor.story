# The successor votes before the hand-over, so its loss stops the only node.
ash founds a mesh
ash is replaced by bay, and within 1500 ms
bay is lost with its disk
