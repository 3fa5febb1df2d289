"""Tests of the container image, the Compose file, the systemd unit and the Helm chart."""
