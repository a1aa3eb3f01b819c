"""What runs a test file on a light worker."""

import tempfile
import unittest
from pathlib import Path
from unittest import mock

try:
    from labmesh.worker import jobs
except ImportError as e:
    raise unittest.SkipTest(str(e)) from None

CASES = "import unittest\nclass A(unittest.TestCase):\n    def test_a(self): assert False\n"


def runner(name: str, text: str, *, pytest: bool) -> str:
    with tempfile.TemporaryDirectory() as directory, mock.patch("importlib.util.find_spec", return_value=pytest):
        file = Path(directory, name)
        file.write_text(text)
        return jobs.choose(file, "", [])[0]


class Choose(unittest.TestCase):
    def test_a_file_that_only_defines_tests_is_no_program(self) -> None:
        self.assertEqual(runner("tests.py", CASES, pytest=False), "unittest")
        self.assertEqual(runner("checks.py", "def test_a(): assert False\n", pytest=True), "pytest")
        self.assertEqual(runner("tests.py", CASES + "unittest.main()\n", pytest=True), "python")

    def test_functions_need_pytest(self) -> None:
        self.assertEqual(runner("test_a.py", CASES + "def test_main(): pass\n", pytest=False), "unittest")
        with self.assertRaisesRegex(jobs.TaskError, "install pytest"):
            runner("test_a.py", CASES + "def test_b(): assert False\n", pytest=False)
