//! Tests of the repository that start clusters.

mod ci_recipe;
mod interface;
