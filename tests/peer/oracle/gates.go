package main

import (
	"encoding/json"
	"io"

	utilfeature "k8s.io/apiserver/pkg/util/feature"
	"k8s.io/component-base/featuregate"
)

type gateJSON struct {
	Stage        string                `json:"stage"`
	Default      bool                  `json:"default"`
	Locked       bool                  `json:"locked"`
	Dependencies []featuregate.Feature `json:"dependencies,omitempty"`
}

// withDependencies is what the feature gates implement since v1.35.
type withDependencies interface {
	Dependencies() map[featuregate.Feature][]featuregate.Feature
}

// printGates prints the feature gates that kube-scheduler accepts, as a JSON object by name.
func printGates(out io.Writer) error {
	var dependencies map[featuregate.Feature][]featuregate.Feature
	if gates, ok := utilfeature.DefaultMutableFeatureGate.(withDependencies); ok {
		dependencies = gates.Dependencies()
	}

	gates := map[featuregate.Feature]gateJSON{}
	for name, spec := range utilfeature.DefaultMutableFeatureGate.GetAll() {
		stage := string(spec.PreRelease)
		if spec.PreRelease == featuregate.GA {
			stage = "GA"
		}
		gates[name] = gateJSON{stage, spec.Default, spec.LockToDefault, dependencies[name]}
	}
	delete(gates, "AllAlpha")
	delete(gates, "AllBeta")

	return json.NewEncoder(out).Encode(gates)
}
