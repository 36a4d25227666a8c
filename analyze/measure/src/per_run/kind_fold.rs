//! Folds operations into one value for each kind, part by part.

use polars::prelude::*;

use super::{ALL_KINDS, Operation, operations, place_of_kind};

/// Which kinds of operation get a costly result.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub enum KindDetail {
    /// Each kind, and their total.
    #[default]
    Each,
    /// Each kind, without their total.
    Parts,
    /// Only the total, or the only kind.
    Total,
}

/// The values of the operations so far.
pub(super) struct KindFold<T> {
    detail: KindDetail,
    empty: T,
    kinds: PlIndexSet<String>,
    /// The value of each kind; none while there is only one.
    parts: Vec<T>,
    /// Without [`KindDetail::Parts`], or while there is only one kind.
    total: Option<T>,
}

impl<T: Clone> KindFold<T> {
    pub(super) fn new(detail: KindDetail, empty: T) -> Self {
        Self { detail, kinds: PlIndexSet::default(), parts: Vec::new(), total: Some(empty.clone()), empty }
    }

    /// Adds each operation of a frame to the values that it belongs to.
    pub(super) fn add(&mut self, frame: &DataFrame, add: impl Fn(&mut T, &Operation<'_>)) -> PolarsResult<()> {
        // For each kind of the frame, its index among all kinds.
        let mut indices = Vec::new();
        operations(frame)?.for_each(|operation| {
            if operation.kind_index == indices.len() {
                indices.push(self.insert_kind(operation.kind));
            }
            if let Some(part) = self.parts.get_mut(indices[operation.kind_index]) {
                add(part, &operation);
            }
            if let Some(total) = &mut self.total {
                add(total, &operation);
            }
        });
        Ok(())
    }

    #[cold]
    fn insert_kind(&mut self, kind: &str) -> usize {
        let (index, is_new) = self.kinds.insert_full(kind.to_owned());
        if is_new && index > 0 && self.detail != KindDetail::Total {
            if self.parts.is_empty() {
                // So far, the total is the value of the first kind.
                let first = if self.detail == KindDetail::Parts { self.total.take() } else { self.total.clone() };
                self.parts.extend(first);
            }
            self.parts.push(self.empty.clone());
        }
        index
    }

    /// Returns the values in the order of tables. The total comes last, and is named after the only kind if there is one.
    pub(super) fn finish(self) -> Vec<(String, T)> {
        let total_name = if self.kinds.len() == 1 { self.kinds[0].clone() } else { ALL_KINDS.to_owned() };
        let mut values: Vec<_> = self.kinds.into_iter().zip(self.parts).collect();
        values.sort_by_key(|(kind, _)| place_of_kind(kind));
        values.extend(self.total.map(|total| (total_name, total)));
        values
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn count(detail: KindDetail, parts: &[&[&str]]) -> Vec<String> {
        let mut fold = KindFold::new(detail, 0);
        for &kinds in parts {
            let times_ns = vec![0_i64; kinds.len()];
            let outcomes = vec!["ok"; kinds.len()];
            let frame = df!("kind" => kinds, "intended_ns" => &times_ns, "end_ns" => &times_ns, "outcome" => outcomes);
            fold.add(&frame.unwrap(), |count, _| *count += 1).unwrap();
        }
        fold.finish().into_iter().map(|(kind, count)| format!("{kind} {count}")).collect()
    }

    #[test]
    fn kinds_that_appear_in_later_parts_get_their_own_values() {
        let parts: [&[&str]; 4] = [&["get", "get"], &[], &["put", "get"], &["txn", "put"]];
        assert_eq!(count(KindDetail::Each, &parts), ["put 2", "get 3", "txn 1", "all 6"]);
        assert_eq!(count(KindDetail::Parts, &parts), ["put 2", "get 3", "txn 1"]);
        assert_eq!(count(KindDetail::Total, &parts), ["all 6"]);
        for detail in [KindDetail::Each, KindDetail::Parts, KindDetail::Total] {
            assert_eq!(count(detail, &parts[..2]), ["get 2"]);
            assert_eq!(count(detail, &[]), ["all 0"]);
        }
    }
}
