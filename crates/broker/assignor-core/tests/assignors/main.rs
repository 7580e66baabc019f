//! Tests of the assignors through their public interface.

mod assignment;
mod groups;
mod model;
mod range;
mod uniform;
