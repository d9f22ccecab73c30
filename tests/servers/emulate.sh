#!/bin/sh
# emulate.sh SYSROOT PROGRAM: runs a unit test for arm64. The kernel cannot execute that, so a test that starts itself again runs $MHA_SELF,
# which is this script. The loader is named, because with qemu's -L the test would see SYSROOT when it opens "/".
if [ -z "${MHA_SELF:-}" ]; then
    MHA_SELF=$(realpath "$0") MHA_SYSROOT=$1 MHA_EMULATED=$(realpath "$2")
    export MHA_SELF MHA_SYSROOT MHA_EMULATED
    shift 2
fi
libraries=$MHA_SYSROOT/usr/lib/aarch64-linux-gnu
exec qemu-aarch64 -E GCONV_PATH="$libraries/gconv" "$libraries/ld-linux-aarch64.so.1" --library-path "$libraries" "$MHA_EMULATED" "$@"
