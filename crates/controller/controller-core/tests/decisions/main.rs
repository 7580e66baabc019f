//! The decisions of the controller. The tests are one program, so that their common code is compiled once.

mod cluster;
mod configs;
mod connectivity;
mod controllers;
mod features;
mod reassignments;
mod recovery;
mod registrations;
mod replicas;
mod scram;
mod seeded;
mod topics;
