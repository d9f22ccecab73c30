#!/bin/sh
# emulate.sh PROGRAM: runs a unit test for arm64. The kernel cannot execute that, so a test that starts itself again runs $MHA_SELF: this script.
if [ -z "${MHA_SELF:-}" ]; then
    MHA_SELF=$(realpath "$0") MHA_EMULATED=$(realpath "$1")
    export MHA_SELF MHA_EMULATED
    shift
fi
exec qemu-aarch64 "$MHA_EMULATED" "$@"
