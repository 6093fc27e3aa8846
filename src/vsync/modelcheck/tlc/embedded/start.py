"""Starts the JVM inside this process."""

import os

import jpype


def start_jvm(library: str, classes: str, *options: str, convert_strings: bool = False) -> None:
    """Starts a JVM inside this process, with the arguments that `jvm.embedding` returns.

    With `convert_strings`, Java's methods return Python strings.
    """
    classpath = classes.split(os.pathsep)
    jpype.startJVM(*options, jvmpath=library, classpath=classpath, convertStrings=convert_strings, interrupt=False)
