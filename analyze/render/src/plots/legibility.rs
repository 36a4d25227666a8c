//! Checks that the texts of a picture can be read in print.

use super::canvas::{Anchor, Font, text_width};

/// 7 pt in pixels.
const FONT_SIZE_MIN: f64 = 7.0 / 0.75;

/// The area that a text covers.
pub(super) struct TextBox {
    text: String,
    size: f64,
    x: (f64, f64),
    y: (f64, f64),
}

impl TextBox {
    pub(super) fn horizontal((x, y): (f64, f64), anchor: Anchor, font: Font, text: &str) -> Self {
        let width = text_width(text, font);
        let left = match anchor {
            Anchor::Left => x,
            Anchor::Middle => x - width / 2.0,
            Anchor::Right => x - width,
        };
        let y = (y - font.size / 2.0, y + font.size / 2.0);
        Self { text: text.to_owned(), size: font.size, x: (left, left + width), y }
    }

    pub(super) fn vertical((x, y): (f64, f64), font: Font, text: &str) -> Self {
        let turned = Self::horizontal((y, x), Anchor::Middle, font, text);
        Self { x: turned.y, y: turned.x, ..turned }
    }

    /// Symbols such as † mark data, and may coincide as data does.
    fn is_symbol(&self) -> bool {
        !self.text.chars().any(char::is_alphanumeric)
    }

    fn overlaps(&self, other: &Self) -> bool {
        self.x.0 < other.x.1 && other.x.0 < self.x.1 && self.y.0 < other.y.1 && other.y.0 < self.y.1
    }
}

/// Returns a text that is too small, leaves the visible range of x, or overlaps another.
pub(super) fn find_illegible(texts: &[TextBox], (left, right): (f64, f64)) -> Option<&str> {
    let texts = Vec::from_iter(texts.iter().filter(|text| !text.is_symbol()));
    let (_, illegible) = texts.iter().enumerate().find(|&(index, text)| {
        let is_cut = text.x.0 < left || text.x.1 > right + 0.1;
        is_cut || text.size < FONT_SIZE_MIN || texts[..index].iter().any(|other| text.overlaps(other))
    })?;
    Some(&illegible.text)
}
