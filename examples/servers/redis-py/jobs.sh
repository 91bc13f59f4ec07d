#!/bin/sh
# Prints the jobs of one run. The arguments are the seed and their number.
seq -f '{"type": "push", "job": %g}' "$2"
