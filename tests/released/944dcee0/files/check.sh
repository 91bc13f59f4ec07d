#!/bin/sh
exec ./store.py check
