//! The invisible rectangles above a drawing, which show words under the pointer or are links.

/// A rectangle in the pixels of the view box.
#[derive(Debug, Clone, Copy)]
pub(super) struct Area {
    left: i32,
    top: i32,
    width: i32,
    height: i32,
}

impl Area {
    pub(super) fn new((left, top): (i32, i32), (right, bottom): (i32, i32)) -> Self {
        Self { left, top, width: right - left, height: bottom - top }
    }

    fn contains_middle_of(self, other: Self) -> bool {
        (self.left..=self.left + self.width).contains(&(other.left + other.width / 2))
            && (self.top..=self.top + self.height).contains(&(other.top + other.height / 2))
    }

    fn to_svg(self, words: Option<&str>, anchor: Option<&str>) -> String {
        let Self { left, top, width, height } = self;
        let title = words.map_or(String::new(), |words| format!("<title>{words}</title>"));
        let rectangle = format!("<rect x=\"{left}\" y=\"{top}\" width=\"{width}\" height=\"{height}\">{title}</rect>");
        match anchor {
            // The page has the same links as text, so the keyboard skips these.
            Some(anchor) => format!("<a href=\"#{anchor}\" tabindex=\"-1\">{rectangle}</a>\n"),
            None => rectangle + "\n",
        }
    }
}

/// Writes links with their anchors, and hints with their escaped words. A hint covers the link below it, so it becomes
/// that link too.
pub(super) fn to_svg(links: &[(Area, String)], hints: &[(Area, String)]) -> String {
    let hints = hints.iter().map(|(hint, words)| {
        let link = links.iter().find(|(link, _)| link.contains_middle_of(*hint));
        hint.to_svg(Some(words), link.map(|(_, anchor)| anchor.as_str()))
    });
    links.iter().map(|(link, anchor)| link.to_svg(None, Some(anchor))).chain(hints).collect()
}
