"""A GPU that computes on the CPU, and fails like a real one if tensors of two devices meet."""

from collections import Counter
from contextlib import contextmanager, nullcontext
from unittest.mock import patch

import torch
from torch.overrides import TorchFunctionMode
from torch.utils._pytree import tree_leaves, tree_map

GPU = "cuda:7"

_MIXING_ALLOWED = {"copy_", "__set__", "_has_compatible_shallow_copy_type", "backward", "grad"}
_WAITING = {"item", "tolist", "__bool__", "__float__", "__int__", "equal"}


def _is_on_gpu(value):
    return isinstance(value, torch.Tensor) and getattr(_storage(value), "is_imitated", False)


def _storage(tensor):
    """Views share their storage, and so their device. Its Python object lives as long as it."""
    return tensor.untyped_storage() if tensor.layout == torch.strided else None


def _place(value):
    if isinstance(value, torch.Tensor) and _storage(value) is not None:
        _storage(value).is_imitated = True
    return value


def _names_gpu(value):
    return isinstance(value, str | torch.device) and str(value).startswith("cuda")


class ImitatedGpu(TorchFunctionMode):
    """Tracks which tensors are on the GPU, and counts the transfers and waits."""

    def __init__(self, noise):
        super().__init__()
        self.noise = noise
        """The relative error of each matrix product, which differs from call to call."""
        self.counts = Counter()
        self._rng = torch.Generator()
        self._rng.seed()
        self.generators = []
        """Stands for those of CUDA, which appear with a random seed when it is first used."""

    def __torch_function__(self, function, types, args=(), kwargs=None):
        kwargs = kwargs or {}
        name = function.__name__
        if name == "__get__":
            return self._read_attribute(function, args[0])
        if name in ("to", "cpu", "cuda"):
            return self._move(function, args[0], args[1:], kwargs)
        if name == "__deepcopy__":
            copy = function(*args, **kwargs)
            return _place(copy) if _is_on_gpu(args[0]) else copy
        tensors = [leaf for leaf in tree_leaves((args, kwargs)) if isinstance(leaf, torch.Tensor)]
        if _names_gpu(kwargs.get("device")):
            self._start()
            return _place(function(*args, **{**kwargs, "device": "cpu"}))
        if not any(map(_is_on_gpu, tensors)):
            return function(*args, **kwargs)

        self._check(name, args, kwargs, tensors)
        if "generator" in kwargs and kwargs["generator"] is None:  # as in all of `nn.init`
            kwargs = {**kwargs, "generator": self._start()}
        result = function(*args, **kwargs)
        if name == "copy_":
            return result
        if name == "backward":
            return self._place_gradients(args[0])
        if name == "grad":
            pairs = zip(result, args[1], strict=True)
            return tuple(_place(value) if _is_on_gpu(leaf) else value for value, leaf in pairs)
        if self.noise and name in ("linear", "addmm"):
            result = result * (1 + self.noise * torch.randn(result.shape, generator=self._rng))
        return tree_map(_place, result)

    def _start(self):
        if not self.generators:
            self.generators.append(torch.Generator())
            self.generators[0].seed()
        return self.generators[0]

    def _check(self, name, args, kwargs, tensors):
        if name == "numpy" and not kwargs.get("force"):
            raise TypeError("can't convert cuda:7 device type tensor to numpy")
        on_cpu = [tensor for tensor in tensors if not _is_on_gpu(tensor) and tensor.dim()]
        if name == "copy_" or (name == "__getitem__" and _is_on_gpu(args[0])):
            self.counts["transfers"] += bool(on_cpu)
            self.counts["bytes"] += sum(tensor.nbytes for tensor in on_cpu)
        elif on_cpu and name not in _MIXING_ALLOWED:
            raise RuntimeError(f"Expected all tensors to be on the same device, in {name}")
        self.counts["waits"] += name in _WAITING
        self.counts["products"] += name in ("linear", "addmm")

    def _place_gradients(self, loss):
        """The backward pass runs outside of this mode, so its results are placed afterwards."""
        nodes = [tensor.grad_fn for tensor in tree_leaves(loss)]
        seen = set()
        while nodes:
            if (node := nodes.pop()) is not None and node not in seen:
                seen.add(node)
                nodes += [following for following, _ in node.next_functions]
                if _is_on_gpu(leaf := getattr(node, "variable", None)):
                    _place(leaf.grad)

    def _read_attribute(self, getter, tensor):
        on_gpu = {"device": torch.device(GPU), "is_cpu": False}
        name = getattr(getter.__self__, "__name__", "")
        return on_gpu[name] if name in on_gpu and _is_on_gpu(tensor) else getter(tensor)

    def _move(self, function, tensor, args, kwargs):
        targets = [*args, *kwargs.values()]
        to_gpu = function.__name__ == "cuda" or any(_names_gpu(x) or _is_on_gpu(x) for x in targets)
        names_device = any(isinstance(x, str | torch.device | torch.Tensor) for x in targets)
        if function.__name__ == "to":
            to_gpu = to_gpu if names_device else _is_on_gpu(tensor)
            args, kwargs = tree_map(lambda x: "cpu" if _names_gpu(x) else x, (args, kwargs))
            result = function(tensor, *args, **kwargs)
        else:
            result = tensor
        if to_gpu != _is_on_gpu(tensor):
            result = result.clone()
            self.counts["transfers" if to_gpu else "waits"] += 1
            self.counts["bytes"] += result.nbytes * to_gpu
        return _place(result) if to_gpu else result


@contextmanager
def imitated_gpu(noise=0.0, card="Imitation"):
    """Let the CPU stand in for the device `GPU`, in this thread."""
    from tclearn.fl.training import process_settings

    with (
        patch("torch.cuda.device_count", lambda: 8),
        patch("torch.cuda.get_device_name", lambda _: card),
        # A call from Python suspends all modes of torch, which would include this one.
        patch.object(process_settings, "_without_default_device", nullcontext),
        ImitatedGpu(noise) as gpu,
        patch("torch.cuda.default_generators", gpu.generators),
    ):
        yield gpu
