#!/bin/sh
exec ./store.py client
