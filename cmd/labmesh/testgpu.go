package main

import (
	"slices"
	"strings"

	"github.com/labmesh/labmesh"
)

// gpuShaping are the variables that set how GPUs compute, and how much of their memory a library takes. They name no device.
var gpuShaping = strings.Fields(`CUDA_LAUNCH_BLOCKING CUBLAS_WORKSPACE_CONFIG NVIDIA_TF32_OVERRIDE TORCH_ALLOW_TF32_CUBLAS_OVERRIDE CUPY_TF32
	PYTORCH_ALLOC_CONF PYTORCH_CUDA_ALLOC_CONF PYTORCH_NO_CUDA_MEMORY_CACHING PYTORCH_ENABLE_MPS_FALLBACK
	XLA_PYTHON_CLIENT_PREALLOCATE XLA_PYTHON_CLIENT_MEM_FRACTION XLA_PYTHON_CLIENT_ALLOCATOR JAX_DEFAULT_MATMUL_PRECISION
	TF_FORCE_GPU_ALLOW_GROWTH TF_DETERMINISTIC_OPS`)

// withoutGPU are the variables that choose devices, each with the values that leave none. Only these mean the same on all machines.
var withoutGPU = [][]string{{"CUDA_VISIBLE_DEVICES", "", "-1"}, {"HIP_VISIBLE_DEVICES", "", "-1"}, {"JAX_PLATFORMS", "cpu"}, {"JAX_PLATFORM_NAME", "cpu"}}

// gpusAsHere keeps tests from GPUs where they are kept from them here, unless the suite asks for one.
func gpusAsHere(a *app, f *testFlags) {
	asked := labmesh.Requirements{Hardware: f.fit.hardware, MinCUDACompute: f.fit.compute, GPUShare: f.fit.gpus}
	if asked.TakesDevices(labmesh.Test) {
		return
	}
	for _, v := range withoutGPU {
		name := v[0]
		switch value, set := a.lookup(name); {
		case !set || f.gives(name):
		case slices.Contains(v[1:], value):
			f.env = append(slices.Clone(f.env), name+"="+value)
			a.note("labmesh: %s=%s is set here, so tests use no GPU on the workers either; with --gpus 1 they do", name, value)
		case value != "":
			a.note("labmesh: %s=%s is set here and chooses among the devices of this machine: workers do not get it; --gpus 1 has tests run on a GPU of their own", name, printable(value))
		}
	}
}
