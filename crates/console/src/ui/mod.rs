//! The page layout and the components that pages are built from.
//!
//! Templates escape all text. Names that clients choose also go through [`text`], which makes
//! control characters visible. `assets/components.css` has the classes for everything else.

mod chart;
mod components;
mod format;
mod inputs;
pub(crate) mod layout;
mod page;
mod paging;
pub(crate) mod target;

pub(crate) use chart::{Unit, chart};
pub(crate) use components::{
    Tone, action, badge, card, card_with, empty, live, meter, notice, or_problem, problem, stat,
    stream, table, tabs,
};
pub(crate) use format::{
    command, number, or_unknown, sentence, text, time, visible, visible_lines,
};
pub(crate) use inputs::Input;
pub(crate) use page::{Page, Section};
pub(crate) use paging::Paging;
