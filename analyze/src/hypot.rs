//! Defines the C functions `hypot` and `hypotf`, which polars calls through `asinh` and `acosh`.
//!
//! Taken from glibc, they would make a program built on a current system require glibc 2.35. The distributed files must
//! run with 2.34, which `make dist` checks.

// SAFETY: it has the signature and the meaning of the C function that it replaces.
#[unsafe(no_mangle)]
extern "C" fn hypot(x: f64, y: f64) -> f64 {
    libm::hypot(x, y)
}

// SAFETY: it has the signature and the meaning of the C function that it replaces.
#[unsafe(no_mangle)]
extern "C" fn hypotf(x: f32, y: f32) -> f32 {
    libm::hypotf(x, y)
}

#[cfg(test)]
mod tests {
    use std::hint::black_box;

    #[test]
    fn standard_library_still_gets_right_results() {
        assert_eq!(black_box(3.0_f64).hypot(4.0), 5.0);
        assert_eq!(black_box(3.0_f32).hypot(4.0), 5.0);
        assert!((black_box(0.75_f64).asinh() - std::f64::consts::LN_2).abs() < 1e-15);
    }
}
