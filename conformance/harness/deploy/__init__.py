"""A container runtime and a Kubernetes control plane for the files in deploy/."""
