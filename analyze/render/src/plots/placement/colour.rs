//! Maps factors to colours: pale for no effect, darker for larger ones.

use plotters::style::RGBColor;

use crate::plots::canvas::{PAPER, interpolate};

/// `YlOrBr` by C. A. Brewer (2003), for ordered values: safe for all colour vision, and even in grey since its
/// lightness falls all the way.
const COLOURS: [RGBColor; 9] = [
    RGBColor(0xFF, 0xFF, 0xE5),
    RGBColor(0xFF, 0xF7, 0xBC),
    RGBColor(0xFE, 0xE3, 0x91),
    RGBColor(0xFE, 0xC4, 0x4F),
    RGBColor(0xFE, 0x99, 0x29),
    RGBColor(0xEC, 0x70, 0x14),
    RGBColor(0xCC, 0x4C, 0x02),
    RGBColor(0x99, 0x34, 0x04),
    RGBColor(0x66, 0x25, 0x06),
];

/// Text on pale colours; on those in the middle anything lighter could not be read.
const BLACK: RGBColor = RGBColor(0x00, 0x00, 0x00);

/// From log10 of a factor to a colour; what is no harm has the palest.
#[derive(Debug, Clone, Copy)]
pub(super) struct Ramp {
    most: f64,
}

impl Ramp {
    /// One that tells the largest of these factors (log10 of them) from 1, and that from 10 at least: small differences
    /// should look small.
    pub(super) fn of(logs: impl Iterator<Item = f64>) -> Self {
        Self { most: logs.filter(|log| log.is_finite()).fold(1.0, f64::max) }
    }

    /// log10 of the factors that have colours of their own.
    pub(super) fn range(&self) -> (f64, f64) {
        (0.0, self.most)
    }

    /// The colour of log10 of a factor.
    pub(super) fn at(&self, log: f64) -> RGBColor {
        interpolate(&COLOURS, log / self.most)
    }
}

/// The colour of text that is easier to read on a colour.
pub(super) fn on(colour: RGBColor) -> RGBColor {
    if contrast(colour, BLACK) >= contrast(colour, PAPER) { BLACK } else { PAPER }
}

/// Contrast of two colours, 1 to 21 (W3C, Web Content Accessibility Guidelines 2.2).
fn contrast(a: RGBColor, b: RGBColor) -> f64 {
    let (a, b) = (luminance(a), luminance(b));
    (a.max(b) + 0.05) / (a.min(b) + 0.05)
}

/// Relative luminance, 0 to 1 (likewise).
fn luminance(colour: RGBColor) -> f64 {
    let linear = |part: u8| {
        let part = f64::from(part) / 255.0;
        if part <= 0.040_45 { part / 12.92 } else { ((part + 0.055) / 1.055).powf(2.4) }
    };
    0.2126 * linear(colour.0) + 0.7152 * linear(colour.1) + 0.0722 * linear(colour.2)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn larger_factors_are_darker_and_their_text_can_be_read() {
        let ramp = Ramp::of([0.3, 1.7].into_iter());
        assert_eq!(ramp.range(), (0.0, 1.7));
        let colours: Vec<RGBColor> = (0..=100).map(|at| ramp.at(1.7 * f64::from(at) / 100.0)).collect();
        for pair in colours.windows(2) {
            assert!(luminance(pair[1]) < luminance(pair[0]), "{pair:?}");
        }
        for colour in colours {
            assert!(contrast(colour, on(colour)) >= 4.5, "{colour:?}");
        }
        assert_eq!((ramp.at(-0.5), ramp.at(9.0)), (COLOURS[0], COLOURS[8]));
        assert_eq!(Ramp::of([0.1].into_iter()).range(), (0.0, 1.0));
    }
}
