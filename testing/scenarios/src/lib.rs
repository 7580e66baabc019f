//! Scripted tests of simulated clusters. They are a separate package so that they are compiled
//! without optimization, unlike the simulator.
