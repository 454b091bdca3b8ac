//! What the kernels take from `std` and wasm-bindgen, and what stands in for it in a `no_std` build.

#[cfg(not(feature = "wasm"))]
pub use alloc::vec::Vec;
#[cfg(feature = "wasm")]
pub use wasm_bindgen::prelude::wasm_bindgen;

/// Methods that `core` lacks. IEEE 754 defines their results exactly, so `libm` gives the same bits as `std`.
#[cfg(not(feature = "wasm"))]
pub trait Exact {
    fn sqrt(self) -> Self;
    fn floor(self) -> Self;
    fn trunc(self) -> Self;
    fn round_ties_even(self) -> Self;
}

#[cfg(not(feature = "wasm"))]
impl Exact for f64 {
    fn sqrt(self) -> Self {
        libm::sqrt(self)
    }
    fn floor(self) -> Self {
        libm::floor(self)
    }
    fn trunc(self) -> Self {
        libm::trunc(self)
    }
    fn round_ties_even(self) -> Self {
        libm::roundeven(self)
    }
}
