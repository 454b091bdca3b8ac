//! Measures the mains with the coherence kernels, and sends one line of JSON for each block of samples
//! (docs/operate/small-devices.md).

#![no_std]
#![no_main]

mod board;

use board::{Sensor, send};
use core::convert::Infallible;
use core::f64::consts::TAU;
use cortex_m_rt::entry;
use embedded_alloc::LlffHeap;
use kairos_coherence::{F64Array, Fault, GoertzelBankF32, LeakyBankF32};

const RHYTHM_HZ: f64 = 50.0;
const RATE_HZ: u32 = 1000;
const BLOCK: usize = 100;
/// The time constant of the coherence, in seconds.
const TAU_S: f64 = 2.0;
/// The form of the leaky operator that compares a phase with a fixed oscillator.
const FORM_REF: u32 = 0;
const HEAP_BYTES: usize = 6144;

#[global_allocator]
static HEAP: LlffHeap = LlffHeap::empty();

#[entry]
fn main() -> ! {
    static mut MEMORY: [u8; HEAP_BYTES] = [0; HEAP_BYTES];
    // SAFETY: this runs once, before the first allocation.
    unsafe { HEAP.init(MEMORY.as_mut_ptr() as usize, HEAP_BYTES) };
    let Err(fault) = measure();
    halt(fault.code())
}

fn measure() -> Result<Infallible, Fault> {
    let timer = cortex_m::Peripherals::take().ok_or(Fault::Range)?.SYST;
    let mut sensor = Sensor::start(timer, RATE_HZ, BLOCK)?;
    let mut angles = F64Array::new(1)?;
    angles[0] = TAU * RHYTHM_HZ / f64::from(RATE_HZ);
    let mut filter = GoertzelBankF32::new(&angles, BLOCK)?;
    let block_s = BLOCK as f64 / f64::from(RATE_HZ);
    let mut coherence = LeakyBankF32::new(FORM_REF, 1, 1, 0, TAU * RHYTHM_HZ, block_s, TAU_S)?;
    let mut samples = [0; BLOCK];
    let mut count = 0.0;
    loop {
        sensor.read(&mut samples)?;
        filter.values_mut().iter_mut().zip(samples).for_each(|(value, sample)| *value = f32::from(sample));
        filter.transform(BLOCK)?;
        let (re, im) = filter.coefficients();
        let phase = libm::atan2f(im[0] as f32, re[0] as f32);
        coherence.phases_mut()[0] = phase;
        coherence.advance(1, count)?;
        count += 1.0;
        let (t, sums) = coherence.state();
        report(&samples, &[re[0], im[0], phase.into(), t[0], t[1], sums[0].into(), sums[1].into()]);
    }
}

/// The results travel as the bits of doubles, because printing them in decimal would double the firmware's size.
fn report(samples: &[i16], results: &[f64]) {
    send(b"{\"value\":[");
    for (at, sample) in samples.iter().enumerate() {
        send(if at == 0 { b"" } else { b"," });
        send(if *sample < 0 { b"-" } else { b"" });
        send_decimal(sample.unsigned_abs());
    }
    send(b"],\"results\":\"");
    for byte in results.iter().flat_map(|result| result.to_be_bytes()) {
        send(&[byte >> 4, byte & 15].map(|digit| b"0123456789abcdef"[usize::from(digit)]));
    }
    send(b"\"}\r\n");
}

fn send_decimal(number: u16) {
    if number >= 10 {
        send_decimal(number / 10);
    }
    send(&[b'0' + (number % 10) as u8]);
}

/// The node counts this line as bad and shows it as the signal's problem.
fn halt(reason: &str) -> ! {
    send(b"\r\n");
    send(reason.as_bytes());
    send(b"\r\n");
    loop {
        cortex_m::asm::wfi();
    }
}

#[panic_handler]
fn panic(_: &core::panic::PanicInfo) -> ! {
    halt("the firmware has failed")
}
