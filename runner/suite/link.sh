# Go runs its tools through this: sh link.sh KIB TOOL ARGS. It keeps the last test program of each package in Go's cache,
# up to KIB in all, and copies it where the linker would make the same again. Go removes unused files there whose names end in -d.
most=$1 tool=$2
shift 2
cache=$GOCACHE/00
own() { command -p "$@" 2>/dev/null; } # the PATH may be the project's
sum() { own cksum | own tr ' ' .; }

case ${tool##*/} in
link) ;;
compile) . "${0%/*}/compile.sh" ;; # which does not return
*) exec "$tool" "$@" ;;
esac

out='' id='' flags='' before=''
for arg; do
	case $before,$arg in
	-o,*) out=$arg ;;
	*,-buildid=*) id=${id:-${arg#*=}} ;; # it begins with a digest of all packages, of the flags and of the linker
	*,-tmpdir* | *,--tmpdir* | *,@*) exec "$tool" "$@" ;;
	*,/*) ;; # files of this run
	*) flags="$flags $arg" ;;
	esac
	before=$arg
done
if [ -z "$id" ] || [ -z "$out" ] || [ ! -w "$cache" ]; then
	exec "$tool" "$@"
fi

package=$cache/labmesh-$(printf %s "$PWD $TOOLEXEC_IMPORTPATH$flags" | sum)
program=$package-${id%%/*}
for kept in "$program"-*-d; do
	if own cp "$kept" "$out" && [ -x "$out" ] && [ "$kept" = "$program-$(sum <"$out")-d" ]; then
		own touch -c "$kept"
		exit 0
	fi
done

own rm -f "$out" "$package"-*-d
own mkdir "$out.tmp" || exec "$tool" "$@"
"$tool" -tmpdir="$out.tmp" "$@" || exit
if ! own rmdir "$out.tmp"; then # the linker of C has run, and Go does not know when its libraries change
	own rm -rf "$out.tmp"
	exit 0
fi

# shellcheck disable=SC2016 # it is for awk
free=$(own df -Pk "$cache" | own awk 'NR == 2 { print $4 }')
[ "${free:-0}" -gt $((2 * most)) ] 2>/dev/null || exit 0
part=$cache/labmesh-part-$$-d
if ! own cp "$out" "$part" || ! own mv "$part" "$program-$(sum <"$out")-d"; then
	own rm -f "$part"
fi
cd "$cache" || exit 0
total=0
own ls -kst labmesh-*-d | while read -r size name; do
	total=$((total + size))
	[ "$total" -le "$most" ] || own rm -f "$name"
done
exit 0
