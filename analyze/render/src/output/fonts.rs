//! The fonts of PNG and PDF files. One is built in, so that a figure looks the same on every machine.

use std::collections::BTreeSet;
use std::sync::{Arc, Once};

use resvg::usvg::fontdb::Source;
use resvg::usvg::{FontResolver, Group, Node, Options};

const FAMILY: &str = "DejaVu Sans";

/// Returns the options for parsing one picture.
pub(super) fn options() -> Options<'static> {
    let mut options = Options { font_family: FAMILY.to_owned(), ..Options::default() };
    let fonts = options.fontdb_mut();
    for data in [dejavu::sans::regular(), dejavu::sans::bold()] {
        fonts.load_font_source(Source::Binary(Arc::new(data)));
    }
    fonts.set_sans_serif_family(FAMILY);

    // Listing the machine's fonts is slow, so it waits for a character that needs them.
    let listed = Once::new();
    let select_fallback = FontResolver::default_fallback_selector();
    options.font_resolver.select_fallback = Box::new(move |character, tried, fonts| {
        listed.call_once(|| Arc::make_mut(fonts).load_system_fonts());
        select_fallback(character, tried, fonts)
    });
    options
}

/// Returns the characters for which no font was found.
pub(super) fn missing_glyphs(group: &Group) -> BTreeSet<char> {
    const UNDEFINED_GLYPH: u16 = 0;
    let mut missing = BTreeSet::new();
    for node in group.children() {
        match node {
            Node::Group(group) => missing.extend(missing_glyphs(group)),
            Node::Text(text) => {
                let glyphs = text.layouted().iter().flat_map(|span| &span.positioned_glyphs);
                missing
                    .extend(glyphs.filter(|glyph| glyph.id.0 == UNDEFINED_GLYPH).flat_map(|glyph| glyph.text.chars()));
            }
            Node::Path(_) | Node::Image(_) => {}
        }
    }
    missing
}
