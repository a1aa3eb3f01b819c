"""Lets tests open as many files as at home. Go, Node and Java raise that limit by themselves; Python keeps what it is given."""
import os
import sys
from contextlib import suppress
from functools import partial

from labmesh_events import first_environment, own

VARIABLE = "MESH_TEST_OPEN_FILES"


def limit_open_files() -> None:
    """Goes as far as this machine allows."""
    wanted = os.environ.pop(VARIABLE, "")
    first_environment.pop(VARIABLE, None)  # an interpreter that the suite starts again keeps the limit that it has then
    path, had = sys.path[:], "resource" in sys.modules
    sys.path[:] = [at for at in path if os.path.basename(at) == "lib-dynload"]  # the suite may have a module of that name
    with suppress(ImportError, AttributeError, ValueError, OverflowError, OSError):
        import resource

        own.size_limit = partial(resource.getrlimit, resource.RLIMIT_FSIZE), partial(resource.setrlimit, resource.RLIMIT_FSIZE)
        most = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
        resource.setrlimit(resource.RLIMIT_NOFILE, (min(int(wanted), most), most))
    sys.path[:] = path
    if not had:
        sys.modules.pop("resource", None)
