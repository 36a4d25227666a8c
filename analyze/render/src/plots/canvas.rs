//! A drawing surface on top of plotters' SVG backend, with fractional pixels, a title and a description.
//!
//! The backend uses whole pixels, so everything is drawn ten times as large and scaled down by the view box.

mod areas;

use std::cell::{Cell, RefCell};

use analyze_read::{Error, Result};
use analyze_tables::layout::break_lines;
use plotters::backend::SVGBackend;
use plotters::coord::Shift;
use plotters::drawing::{DrawingArea, DrawingAreaErrorKind, IntoDrawingArea};
use plotters::element::{Circle, PathElement, Polygon, Rectangle, Text};
use plotters::style::text_anchor::{HPos, Pos, VPos};
use plotters::style::{Color, FontStyle, FontTransform, IntoFont, RGBColor, ShapeStyle, TextStyle};

use self::areas::Area;
use super::Wording;
use super::legibility::{TextBox, find_illegible};
use super::panels::{AXIS_TITLE, NOTE_LINE};

const SCALE: f64 = 10.0;
/// How far from the middle of a mark its words show.
const MARK_REACH: f64 = 6.0;
/// The SVG backend divides the size of a font by this.
const FONT_SCALE: f64 = 1.24;

/// What everything is drawn on.
pub(super) const PAPER: RGBColor = RGBColor(0xFF, 0xFF, 0xFF);
/// Text and lines.
pub(super) const INK: RGBColor = RGBColor(0x22, 0x22, 0x22);
/// Text of lesser weight.
pub(super) const GREY: RGBColor = RGBColor(0x66, 0x66, 0x66);
/// Grid lines.
pub(super) const GRID: RGBColor = RGBColor(0xD8, 0xD8, 0xD8);
/// The time in which a fault was in force.
pub(super) const FAULT: RGBColor = RGBColor(0xEC, 0xEC, 0xEC);
/// Its edges.
pub(super) const FAULT_EDGE: RGBColor = RGBColor(0x99, 0x99, 0x99);
/// Blue of Okabe and Ito.
pub(super) const BLUE: RGBColor = RGBColor(0x00, 0x72, 0xB2);
/// Vermillion of Okabe and Ito.
pub(super) const VERMILLION: RGBColor = RGBColor(0xD5, 0x5E, 0x00);
/// Green of Okabe and Ito.
pub(super) const GREEN: RGBColor = RGBColor(0x00, 0x9E, 0x73);
/// Bars of failed requests.
pub(super) const RED: RGBColor = RGBColor(0xE0, 0x3C, 0x4B);
/// Colours of lines; the yellow of Okabe and Ito is too pale for one.
pub(super) const SERIES: [RGBColor; 7] = [
    BLUE,
    VERMILLION,
    GREEN,
    RGBColor(0xCC, 0x79, 0xA7),
    RGBColor(0x00, 0x00, 0x00),
    RGBColor(0xE6, 0x9F, 0x00),
    RGBColor(0x56, 0xB4, 0xE9),
];
/// Colours of lines that stand for ordered values, from small to large: the darker part of `plasma` by N. J. Smith and
/// S. van der Walt, even in lightness for any colour vision.
pub(super) const ORDERED: [RGBColor; 7] = [
    RGBColor(0xFE, 0xBD, 0x2A),
    RGBColor(0xF4, 0x88, 0x49),
    RGBColor(0xDB, 0x5C, 0x68),
    RGBColor(0xB8, 0x32, 0x89),
    RGBColor(0x8B, 0x0A, 0xA5),
    RGBColor(0x53, 0x02, 0xA3),
    RGBColor(0x0D, 0x08, 0x87),
];

/// Returns the colour at a position from 0 to 1 on a scale of evenly spaced colours.
pub(super) fn interpolate(colours: &[RGBColor], position: f64) -> RGBColor {
    let position = position.clamp(0.0, 1.0) * (colours.len() - 1) as f64;
    let [from, to] = [position.floor(), position.ceil()].map(|index| colours[index as usize]);
    let [red, green, blue] = [(from.0, to.0), (from.1, to.1), (from.2, to.2)]
        .map(|(from, to)| (f64::from(from) + position.fract() * (f64::from(to) - f64::from(from))).round() as u8);
    RGBColor(red, green, blue)
}

/// The point of a text that is placed at its coordinates.
#[derive(Debug, Clone, Copy)]
pub(super) enum Anchor {
    Left,
    Middle,
    Right,
}

/// Font of a text, which is centred vertically at its coordinates.
#[derive(Debug, Clone, Copy)]
pub(super) struct Font {
    pub(super) size: f64,
    pub(super) colour: RGBColor,
    pub(super) bold: bool,
}

impl Font {
    pub(super) const fn new(size: f64, colour: RGBColor) -> Self {
        Self { size, colour, bold: false }
    }

    pub(super) const fn bold(self) -> Self {
        Self { bold: true, ..self }
    }
}

/// The stroke of a line, for readers who cannot distinguish its colour.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Stroke {
    Solid,
    Dashed,
    Dotted,
    DashDotted,
}

impl Stroke {
    /// The strokes of lines that share a panel, in order.
    pub(super) const ALL: [Self; 4] = [Self::Solid, Self::Dashed, Self::Dotted, Self::DashDotted];

    /// Lengths of dashes and gaps, in the units of the view box.
    const fn dashes(self) -> Option<&'static str> {
        match self {
            Self::Solid => None,
            Self::Dashed => Some("70 40"),
            Self::Dotted => Some("20 30"),
            Self::DashDotted => Some("100 35 20 35"),
        }
    }
}

/// Colour and stroke of a line.
pub(super) type LineStyle = (RGBColor, Stroke);

/// Encodes the stroke in the width of a line, far above any real width. [`dashed`] converts it to SVG's attribute for
/// dashes. Plotters would draw a separate line for every dash, hundreds for a curve.
const STROKE_STEP: u32 = 1_000_000;

/// A drawing surface; coordinates are pixels from the upper left corner.
pub(super) struct Canvas<'a> {
    area: DrawingArea<SVGBackend<'a>, Shift>,
    /// Invisible rectangles above the drawing, see [`Canvas::hint`].
    hints: RefCell<Vec<(Area, String)>>,
    /// Areas that lead to an anchor of the page, see [`Canvas::link`].
    links: RefCell<Vec<(Area, String)>>,
    /// Marks with their words, see [`Canvas::hint_at`].
    marks: RefCell<Vec<((f64, f64), String)>>,
    /// Paths above the drawing, see [`Canvas::overlay`].
    overlays: RefCell<String>,
    texts: RefCell<Vec<TextBox>>,
    has_tiny_panel: Cell<bool>,
    pub(super) wording: &'a Wording,
}

/// A straight line between two points.
pub(super) type Segment = [(f64, f64); 2];

/// Draws a picture and returns its SVG text; `title` and `description` are for screen readers and programs.
pub(super) fn draw(
    (width, height): (f64, f64),
    title: &str,
    description: &str,
    wording: &Wording,
    paint: impl FnOnce(&Canvas<'_>) -> Result<()>,
) -> Result<String> {
    let mut svg = String::new();
    let (width, height) = (width.ceil(), height.ceil());
    let size = ((width * SCALE) as u32, (height * SCALE) as u32);
    let area = SVGBackend::with_string(&mut svg, size).into_drawing_area();
    let canvas = Canvas {
        area,
        hints: RefCell::default(),
        links: RefCell::default(),
        marks: RefCell::default(),
        overlays: RefCell::default(),
        texts: RefCell::default(),
        has_tiny_panel: Cell::default(),
        wording,
    };
    canvas.area.fill(&PAPER).map_err(failed)?;
    paint(&canvas)?;
    // Dropping the backend ignores errors; presenting it returns them.
    canvas.area.present().map_err(failed)?;
    for ((x, y), words) in canvas.marks.take() {
        canvas.hint((x - MARK_REACH, y - MARK_REACH), (x + MARK_REACH, y + MARK_REACH), &words);
    }
    let hints = if wording.omits_hints { Vec::new() } else { canvas.hints.take() };
    let hints = areas::to_svg(&canvas.links.take(), &hints);
    let overlays = canvas.overlays.take();
    drop(canvas);
    let svg = dashed(&svg);
    let body = svg.split_once('>').and_then(|(_, body)| body.rsplit_once("</svg>"));
    let (body, _) = body.ok_or_else(|| Error::Plot("the drawing library produced no SVG".to_owned()))?;
    let (view_width, view_height) = size;
    let (title, description) = (escaped(title), escaped(description));
    Ok(format!(
        "<svg xmlns=\"http://www.w3.org/2000/svg\" width=\"{width:.0}\" height=\"{height:.0}\" \
         viewBox=\"0 0 {view_width} {view_height}\" role=\"img\" aria-labelledby=\"title desc\" \
         stroke-linejoin=\"round\">\n<title id=\"title\">{title}</title>\n<desc id=\"desc\">{description}</desc>{body}\
         {overlays}<g fill=\"none\" pointer-events=\"all\">{hints}</g>\n</svg>\n"
    ))
}

/// Shows `width` pixels of a picture from [`draw`], starting at `left`, and gives its size in a unit of `unit_px` pixels.
pub(super) fn crop(svg: &str, left: f64, (width, height): (f64, f64), (unit, unit_px): (&str, f64)) -> Result<String> {
    let (start, end) =
        (svg.find("width=").zip(svg.find(" role="))).ok_or_else(|| Error::Plot("no view box".to_owned()))?;
    let view = [left, 0.0, width, height].map(|px| format!("{:.2}", px * SCALE)).join(" ");
    let [width, height] = [width, height].map(|px| (1e3 * px / unit_px).round() / 1e3);
    Ok(format!("{}width=\"{width}{unit}\" height=\"{height}{unit}\" viewBox=\"{view}\"{}", &svg[..start], &svg[end..]))
}

/// Converts encoded line widths to SVG's attribute for dashes.
fn dashed(svg: &str) -> String {
    const WIDTH: &str = "stroke-width=\"";
    let mut parts = svg.split(WIDTH);
    let mut result = parts.next().unwrap_or_default().to_owned();
    for part in parts {
        let digits = part.bytes().take_while(u8::is_ascii_digit).count();
        let marked: u32 = part[..digits].parse().unwrap_or(0);
        let (stroke, width) = (marked / STROKE_STEP, marked % STROKE_STEP);
        if let Some(dashes) = Stroke::ALL.get(stroke as usize).and_then(|stroke| stroke.dashes()) {
            result += &format!("stroke-dasharray=\"{dashes}\" ");
        }
        result += &format!("{WIDTH}{width}{}", &part[digits..]);
    }
    result
}

fn escaped(text: &str) -> String {
    shown(text).replace('&', "&amp;").replace('<', "&lt;").replace('>', "&gt;")
}

/// Removes characters that XML does not allow.
fn shown(text: &str) -> String {
    text.chars().map(|c| if c.is_control() || ('\u{fffe}'..='\u{ffff}').contains(&c) { ' ' } else { c }).collect()
}

fn failed<E: std::error::Error + Send + Sync>(error: DrawingAreaErrorKind<E>) -> Error {
    Error::Plot(error.to_string())
}

fn pixel((x, y): (f64, f64)) -> (i32, i32) {
    ((x * SCALE).round() as i32, (y * SCALE).round() as i32)
}

impl Canvas<'_> {
    /// A solid line through points.
    pub(super) fn line(&self, points: &[(f64, f64)], colour: RGBColor, alpha: f64, width: f64) -> Result<()> {
        self.stroke(points, (colour, Stroke::Solid), alpha, width)
    }

    /// A line through points.
    pub(super) fn stroke(
        &self,
        points: &[(f64, f64)],
        (colour, stroke): LineStyle,
        alpha: f64,
        width: f64,
    ) -> Result<()> {
        let width = (width * SCALE).round() as u32 + STROKE_STEP * stroke as u32;
        let style = ShapeStyle::from(colour.mix(alpha)).stroke_width(width);
        let points: Vec<_> = points.iter().copied().map(pixel).collect();
        self.area.draw(&PathElement::new(points, style)).map_err(failed)
    }

    /// A horizontal line of dashes, with the lengths of a dash and of a gap.
    pub(super) fn dashes(
        &self,
        (from, to): (f64, f64),
        y: f64,
        (dash, gap): (f64, f64),
        colour: RGBColor,
        alpha: f64,
        width: f64,
    ) -> Result<()> {
        let starts = std::iter::successors(Some(from), |x| Some(x + (dash + gap))).take_while(|&x| x < to);
        starts.map(|x| [(x, y), ((x + dash).min(to), y)]).try_for_each(|ends| self.line(&ends, colour, alpha, width))
    }

    /// Draws many segments with round ends as one compact path, above everything else. One without length is a dot.
    pub(super) fn overlay(&self, segments: &[Segment], RGBColor(red, green, blue): RGBColor, width: f64) {
        let mut path = String::new();
        let mut pen = (0, 0);
        for [from, to] in segments.iter().map(|segment| segment.map(pixel)) {
            path += &format!("m{} {}", from.0 - pen.0, from.1 - pen.1);
            path += &if from == to { "h0".to_owned() } else { format!(" {} {}", to.0 - from.0, to.1 - from.1) };
            pen = to;
        }
        *self.overlays.borrow_mut() += &format!(
            "<path fill=\"none\" stroke=\"#{red:02X}{green:02X}{blue:02X}\" stroke-width=\"{:.0}\" \
             stroke-linecap=\"round\" d=\"{path}\"/>\n",
            width * SCALE
        );
    }

    pub(super) fn note_panel_width(&self, width: f64) {
        self.has_tiny_panel.update(|has_one| has_one || width < 80.0);
    }

    /// Fails unless all panels and texts so far can be read, and the texts lie within a range of x.
    pub(super) fn check_legibility(&self, visible_x: (f64, f64)) -> Result<()> {
        let texts = self.texts.borrow();
        let illegible = find_illegible(&texts, visible_x).or(self.has_tiny_panel.get().then_some("a panel"));
        illegible.map_or(Ok(()), |text| Err(Error::Plot(format!("no room for {text:?}"))))
    }

    /// A filled polygon without an outline.
    pub(super) fn polygon(&self, points: &[(f64, f64)], colour: RGBColor, alpha: f64) -> Result<()> {
        let points: Vec<_> = points.iter().copied().map(pixel).collect();
        self.area.draw(&Polygon::new(points, colour.mix(alpha).filled())).map_err(failed)
    }

    /// A filled rectangle without an outline.
    pub(super) fn rectangle(&self, from: (f64, f64), to: (f64, f64), colour: RGBColor, alpha: f64) -> Result<()> {
        self.area.draw(&Rectangle::new([pixel(from), pixel(to)], colour.mix(alpha).filled())).map_err(failed)
    }

    /// A filled circle.
    pub(super) fn dot(&self, at: (f64, f64), radius: f64, colour: impl Color) -> Result<()> {
        self.area.draw(&Circle::new(pixel(at), (radius * SCALE).round() as i32, colour.filled())).map_err(failed)
    }

    /// Words that a browser shows while the pointer is within a rectangle.
    pub(super) fn hint(&self, from: (f64, f64), to: (f64, f64), words: &str) {
        // Each line by itself, because control characters are removed.
        let words: Vec<String> = words.lines().map(escaped).collect();
        self.hints.borrow_mut().push((Area::new(pixel(from), pixel(to)), words.join("\n")));
    }

    /// Makes a rectangle lead to the section of an experiment, if the picture is on a page that has one. `name` names
    /// the experiment or one of its runs.
    pub(super) fn link(&self, from: (f64, f64), to: (f64, f64), name: &str) {
        if let Some(anchor) = self.wording.anchors.get(name) {
            self.links.borrow_mut().push((Area::new(pixel(from), pixel(to)), anchor.clone()));
        }
    }

    /// As [`Self::link`], for a mark.
    pub(super) fn link_at(&self, (x, y): (f64, f64), name: &str) {
        self.link((x - MARK_REACH, y - MARK_REACH), (x + MARK_REACH, y + MARK_REACH), name);
    }

    /// Words that a browser shows while the pointer is at a mark. Those of marks that cover each other are together.
    pub(super) fn hint_at(&self, (x, y): (f64, f64), words: &str) {
        let mut marks = self.marks.borrow_mut();
        let is_covered = |at: (f64, f64)| (at.0 - x).abs() < MARK_REACH && (at.1 - y).abs() < MARK_REACH;
        match marks.iter_mut().find(|(at, _)| is_covered(*at)) {
            Some((_, known)) => *known += &format!("\n{words}"),
            None => marks.push(((x, y), words.to_owned())),
        }
    }

    /// Text from a point to the right; returns where it ends.
    pub(super) fn text_until(&self, at: (f64, f64), font: Font, text: &str) -> Result<f64> {
        self.text(at, Anchor::Left, font, text)?;
        Ok(at.0 + text_width(text, font))
    }

    /// A line of text.
    pub(super) fn text(&self, at: (f64, f64), anchor: Anchor, font: Font, text: &str) -> Result<()> {
        self.texts.borrow_mut().push(TextBox::horizontal(at, anchor, font, text));
        self.area.draw(&Text::new(shown(text), pixel(at), text_style(anchor, font))).map_err(failed)
    }

    /// Lines of small text, from a point downwards.
    pub(super) fn lines(&self, (x, y): (f64, f64), font: Font, lines: &[String]) -> Result<()> {
        let mut lines = lines.iter().enumerate();
        lines.try_for_each(|(index, line)| self.text((x, y + index as f64 * NOTE_LINE), Anchor::Left, font, line))
    }

    /// The name of a panel or a row, which the user can replace.
    pub(super) fn name(&self, at: (f64, f64), anchor: Anchor, font: Font, default: &str) -> Result<()> {
        self.text(at, anchor, font, &self.wording.name(default))
    }

    pub(super) fn x_label(&self, at: (f64, f64), default: &str) -> Result<()> {
        self.text(at, Anchor::Middle, AXIS_TITLE, &self.wording.x_label(default))
    }

    /// It is centred, and reads upwards.
    pub(super) fn y_label(&self, at: (f64, f64), default: &str) -> Result<()> {
        let text = &self.wording.y_label(default);
        self.texts.borrow_mut().push(TextBox::vertical(at, AXIS_TITLE, text));
        let style = text_style(Anchor::Middle, AXIS_TITLE).transform(FontTransform::Rotate270);
        self.area.draw(&Text::new(shown(text), pixel(at), style)).map_err(failed)
    }
}

fn text_style(anchor: Anchor, font: Font) -> TextStyle<'static> {
    let position = match anchor {
        Anchor::Left => HPos::Left,
        Anchor::Middle => HPos::Center,
        Anchor::Right => HPos::Right,
    };
    let weight = if font.bold { FontStyle::Bold } else { FontStyle::Normal };
    let face = ("sans-serif", font.size * SCALE * FONT_SCALE).into_font().style(weight);
    TextStyle { font: face, color: font.colour.to_backend_color(), pos: Pos::new(position, VPos::Center) }
}

/// Estimates the width of a text in pixels, rounded up, because the reader's font is not known.
pub(super) fn text_width(text: &str, font: Font) -> f64 {
    let em = |c: char| match c {
        'i' | 'j' | 'l' | '.' | ',' | ':' | ';' | '|' | '\'' | '!' => 0.33,
        'f' | 't' | 'r' | ' ' | '(' | ')' | '-' | '/' => 0.42,
        'm' | 'w' | 'M' | 'W' | '%' | '@' => 0.98,
        c if c.is_ascii_uppercase() => 0.74,
        // Chinese, Japanese and Korean characters, and emoji.
        '\u{2e80}'.. => 1.0,
        _ => 0.635,
    };
    let bold = if font.bold { 1.1 } else { 1.0 };
    text.chars().map(em).sum::<f64>() * font.size * bold
}

/// Shortens a text to at most `width` pixels, with an ellipsis.
pub(super) fn elided(text: &str, font: Font, width: f64) -> String {
    if text_width(text, font) <= width {
        return text.to_owned();
    }
    let prefixes = text.char_indices().map(|(end, _)| format!("{}…", &text[..end]));
    prefixes.take_while(|prefix| text_width(prefix, font) <= width).last().unwrap_or_default()
}

/// Breaks a text into lines of at most `width` pixels, between words.
pub(super) fn wrapped(text: &str, font: Font, width: f64) -> Vec<String> {
    let words = text.split(' ').filter(|word| !word.is_empty());
    break_lines(words, |line| text_width(line, font) <= width)
}

/// As [`wrapped`], but also breaks a word that is longer than a line.
pub(super) fn wrapped_anywhere(text: &str, font: Font, width: f64) -> Vec<String> {
    let mut lines = Vec::new();
    for mut line in wrapped(text, font, width) {
        while let Some((end, _)) =
            line.char_indices().skip(1).find(|(end, c)| text_width(&line[..end + c.len_utf8()], font) > width)
        {
            lines.push(line.drain(..end).collect());
        }
        lines.push(line);
    }
    lines
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_broken_line_is_one_line_with_dashes_and_its_own_width() {
        let points: Vec<(f64, f64)> = (0..300).map(|at| (f64::from(at), f64::from(at % 7))).collect();
        let svg = draw((300.0, 10.0), "t", "d", &Wording::default(), |canvas| {
            Stroke::ALL.into_iter().try_for_each(|stroke| canvas.stroke(&points, (BLUE, stroke), 1.0, 1.8))
        });
        let svg = svg.expect("a picture");
        let found: Vec<&str> = svg.split("<polyline").skip(1).collect();
        assert_eq!(found.len(), Stroke::ALL.len());
        for (line, stroke) in found.into_iter().zip(Stroke::ALL) {
            assert!(line.contains("stroke-width=\"18\""), "{line:.200}");
            let dashes = stroke.dashes().map(|dashes| format!("stroke-dasharray=\"{dashes}\""));
            assert_eq!(line.contains("stroke-dasharray"), dashes.is_some());
            assert!(dashes.is_none_or(|dashes| line.contains(&dashes)), "{line:.200}");
        }
    }

    #[test]
    fn a_hint_is_text_above_the_drawing() {
        let svg = draw((30.0, 10.0), "t", "d", &Wording::default(), |canvas| {
            canvas.hint_at((10.0, 6.0), "p50");
            canvas.hint_at((12.0, 5.0), "p90");
            canvas.hint((1.0, 2.0), (4.0, 8.0), "5 s\na<b & \u{1}c");
            canvas.dot((2.0, 3.0), 1.0, BLUE)
        });
        let svg = svg.expect("a picture");
        let end = "<rect x=\"10\" y=\"20\" width=\"30\" height=\"60\"><title>5 s\na&lt;b &amp;  c</title></rect>\n\
                   <rect x=\"40\" y=\"0\" width=\"120\" height=\"120\"><title>p50\np90</title></rect>\n</g>\n</svg>\n";
        assert!(svg.ends_with(end) && svg.matches("</svg>").count() == 1, "{svg}");
    }
}
