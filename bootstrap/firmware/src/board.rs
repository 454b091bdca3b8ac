//! Arm's MPS2 board with a Cortex-M4, as QEMU emulates it. For another board, change this file and `memory.x`.

use core::sync::atomic::{AtomicU32, Ordering::Relaxed};
use cortex_m::peripheral::{SYST, syst::SystClkSource};
use cortex_m_rt::exception;
use kairos_coherence::{F32Array, Fault, synthesise_tone_f32};

const CLOCK_HZ: u32 = 25_000_000;
const BAUD: u32 = 115_200;

const UART_DATA: *mut u32 = 0x4000_4000 as _;
const UART_STATE: *const u32 = 0x4000_4004 as _;
const UART_CONTROL: *mut u32 = 0x4000_4008 as _;
const UART_DIVIDER: *mut u32 = 0x4000_4010 as _;
const UART_IS_FULL: u32 = 1;
const UART_MAY_SEND: u32 = 1;

/// The board has no converter, so a synthesised wave stands in for the mains.
const MAINS_HZ: f64 = 50.02;
const MAINS_VOLTS: f32 = 325.0;

/// The number of blocks that the timer has ended.
static BLOCKS: AtomicU32 = AtomicU32::new(0);

#[exception]
fn SysTick() {
    BLOCKS.fetch_add(1, Relaxed);
}

pub struct Sensor {
    wave: F32Array,
    step: u32,
    angle: u32,
    blocks: u32,
}

impl Sensor {
    /// Starts the serial port, and the timer that ends a block of `length` samples.
    pub fn start(mut timer: SYST, rate_hz: u32, length: usize) -> Result<Self, Fault> {
        // SAFETY: these are the registers of the first UART, which nothing else uses.
        unsafe {
            UART_DIVIDER.write_volatile(CLOCK_HZ / BAUD);
            UART_CONTROL.write_volatile(UART_MAY_SEND);
        }
        timer.set_clock_source(SystClkSource::Core);
        timer.set_reload(CLOCK_HZ / rate_hz * length as u32 - 1);
        timer.clear_current();
        timer.enable_interrupt();
        timer.enable_counter();
        let step = (MAINS_HZ / f64::from(rate_hz) * 4_294_967_296.0) as u32;
        Ok(Self { wave: F32Array::new(length)?, step, angle: 0, blocks: 0 })
    }

    /// Sleeps until the next block is complete, and writes its samples in volts.
    pub fn read(&mut self, samples: &mut [i16]) -> Result<(), Fault> {
        while BLOCKS.load(Relaxed) == self.blocks {
            cortex_m::asm::wfi();
        }
        self.blocks = self.blocks.wrapping_add(1);
        self.angle = synthesise_tone_f32(self.step, self.angle, &mut self.wave, samples.len())?;
        for (sample, value) in samples.iter_mut().zip(self.wave.iter()) {
            *sample = (value * MAINS_VOLTS) as i16;
        }
        Ok(())
    }
}

pub fn send(bytes: &[u8]) {
    for byte in bytes {
        // SAFETY: see `Sensor::start`.
        unsafe {
            while UART_STATE.read_volatile() & UART_IS_FULL != 0 {}
            UART_DATA.write_volatile(u32::from(*byte));
        }
    }
}
