//! Tests on nodes with a real kubelet and container runtime. See `README.md` in this directory.

mod admission;
mod deployments;
mod diagnoses;
mod manifests;
mod real_cluster;
mod release;
mod timing;
