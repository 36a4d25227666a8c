//! A part of the model that exists only if a command requested it.

use std::ops::{Deref, DerefMut};

/// The result of a [`super::Need`]. Reading one that was not stated is a bug, which must not look like "none".
#[derive(Debug, Clone)]
pub struct Requested<T>(Option<T>);

impl<T> Requested<T> {
    /// Returns the result, for code that also serves commands that do not request it.
    pub fn if_requested(&self) -> Option<&T> {
        self.0.as_ref()
    }
}

impl<T> Default for Requested<T> {
    fn default() -> Self {
        Self(None)
    }
}

impl<T> From<T> for Requested<T> {
    fn from(result: T) -> Self {
        Self(Some(result))
    }
}

impl<T> Deref for Requested<T> {
    type Target = T;

    #[track_caller]
    fn deref(&self) -> &T {
        let Some(result) = &self.0 else { not_requested::<T>() };
        result
    }
}

impl<T> DerefMut for Requested<T> {
    #[track_caller]
    fn deref_mut(&mut self) -> &mut T {
        let Some(result) = &mut self.0 else { not_requested::<T>() };
        result
    }
}

#[track_caller]
fn not_requested<T>() -> ! {
    panic!("internal error: {} was read, but the command did not request it", std::any::type_name::<T>())
}

#[cfg(test)]
mod tests {
    use crate::model::Results;

    #[test]
    #[should_panic(expected = "did not request it")]
    fn unrequested_part_is_not_an_empty_table() {
        assert!(Results::default().causes.is_empty());
    }
}
