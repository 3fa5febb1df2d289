"""A release of the Helm chart, on its own control plane."""

import json

from .containers import DEPLOY_DIR, IMAGE
from .kubernetes import NAMESPACE, ControlPlane, Kubelet

CHART = DEPLOY_DIR / "helm" / "ottla"
SERVICE = f"ottla.{NAMESPACE}.svc.cluster.local"
PODS = ["ottla-0", "ottla-1", "ottla-2"]


class Release:
    def __init__(self, runtime):
        self.runtime, self.api = runtime, ControlPlane(runtime)
        self.kubelet = Kubelet(runtime, self.api)
        self.values = {"image": IMAGE}

    def apply(self, **values):
        """Installs or upgrades the release, with these values in addition to the earlier ones."""
        path = self.runtime.dir / "values.json"
        path.write_text(json.dumps(self.values | values))
        self.api.helm("lint", "--strict", "--values", path, CHART)
        self.api.helm("upgrade", "--install", "--values", path, "ottla", CHART)
        self.values |= values

    def wait_for(self, pods):
        self.kubelet.run_until(lambda: self.kubelet.ready() == set(pods), f"the readiness of {', '.join(pods)}")

    def change_config(self):
        """Starts a rolling restart."""
        self.kubelet.started.clear()
        self.apply(config=self.values.get("config", {}) | {"log.retention.ms": 864_000_000})

    def finish_rolling_restart(self):
        def is_done():
            assert len(self.kubelet.ready()) >= len(PODS) - 1, "more than one pod is not ready"
            return self.kubelet.started == PODS[::-1] and self.kubelet.ready() == set(PODS)

        self.kubelet.run_until(is_done, "the rolling restart")
