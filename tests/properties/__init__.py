"""Tests of functions, files and commands. The folders mirror the packages of vsync."""
