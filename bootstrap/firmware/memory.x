/* The addresses are those of Arm's MPS2 board with the image AN386. The board has more memory, but with these
   lengths the linker refuses firmware that would not fit a small chip. The stack takes the RAM that is left. */
MEMORY
{
  FLASH : ORIGIN = 0x00000000, LENGTH = 32000
  RAM : ORIGIN = 0x20000000, LENGTH = 16000
}
