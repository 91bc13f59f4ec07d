#!/bin/sh
exec ./store.py server
