mod partition;
mod store;
